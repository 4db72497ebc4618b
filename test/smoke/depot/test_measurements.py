"""A subject of numbers: measurements of programs become floats at the client."""

import pytest
from swarm_testing.patience import WAIT_S

from swarm_consensus.client import Status
from swarm_consensus.core.decide.answers.live_estimates import NOISE_ROOM


async def test_measurements_of_three_robots_give_an_interval(robot_1, robot_2, robot_3):
    for client, height in ((robot_1, 1.19), (robot_2, 1.2), (robot_3, 1.21)):
        await client.measure('tank', {'height': height}, 0.02)
    decision = await robot_2.decide('tank', timeout=WAIT_S)
    assert (decision.status, decision.robots) == (Status.DECIDED, 3)
    height = decision.numbers['height']
    assert height.value == pytest.approx(1.2)
    assert height.margin == pytest.approx(NOISE_ROOM * 1.96 * 0.02 / 3**0.5, rel=0.01)
