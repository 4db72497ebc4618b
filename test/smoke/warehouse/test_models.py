"""Model exchange: robots contribute parameters, and all of them run the merged model."""

from __future__ import annotations

import numpy as np
from std_msgs.msg import Float32MultiArray
from swarm_testing.node_probe import NodeProbe
from swarm_testing.polling import until

from swarm_consensus.msg import Belief

# The model of swarm.yaml reads this input as `stop`.
INPUT = Float32MultiArray(data=[1.0, 0.0])
SWAPPED = np.array([[0.0, 1.0], [1.0, 0.0]], np.float32)


def wait_for_label(robot: str, label: str) -> None:
    """Feed the inference_node of a robot until it believes in a label."""
    with NodeProbe(f'/{robot}') as probe:
        sensor = probe.publisher(Float32MultiArray, 'tensor')
        beliefs = probe.collect(Belief, 'belief')

        def believes() -> bool:
            sensor.publish(INPUT)
            probe.turn(0.1)
            return any(each.labels[np.argmax(each.log_likelihood)] == label for each in beliefs)

        probe.wait_for(believes)


async def test_every_robot_runs_the_mean_of_the_contributions(robot_1, robot_2):
    wait_for_label('robot_2', 'stop')
    for client, factor in ((robot_1, 1.0), (robot_2, 3.0)):
        contribution = await client.contribute('signs', {'weights': factor * SWAPPED})
        assert contribution.accepted, contribution.reason
    merged = await until(
        lambda: robot_1.merge('signs', contributions_min=2),
        lambda x: 'are needed' not in x.decision.reason,
    )
    assert merged.decision.answered and merged.contributors == ('robot_1', 'robot_2')
    model = await until(lambda: robot_2.read_model('signs'), lambda x: x.revision == 1)
    assert np.allclose(model.arrays['weights'], 2.0 * SWAPPED, atol=0.01)
    for robot in ('robot_1', 'robot_2'):
        wait_for_label(robot, 'go')
