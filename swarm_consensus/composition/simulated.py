"""A swarm in the embedded world: the node of the world, and the swarm on its time and radio."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from swarm_consensus.composition import middleware
from swarm_consensus.composition.compose import PACKAGE, compose
from swarm_consensus.composition.node_names import CONSENSUS_NODE, SIM_NODE, VELOCITY_GATE
from swarm_consensus.composition.node_spec import NodeSpec
from swarm_consensus.composition.parameter import Value
from swarm_consensus.composition.renaming import remappings_of_all
from swarm_consensus.composition.swarm import Inference, Robot, Swarm
from swarm_consensus.composition.swarm_paths import resolve

SIM_ROOM = 'sim'
RADIO_TOPIC = '/radio_links'
# What robots need that are to find objects in this world and drive to them.
# With a lower score it takes ends of walls for objects.
SCORE_MIN = 0.6
DETECTOR: Mapping[str, Value] = {
    'task': 'detection',
    'model': 'package://swarm_consensus/models/object_detector.onnx',
    'topic': 'camera/image_raw',
    'places': 'depth',
    'score_min': SCORE_MIN,
}
CAMERA: Mapping[str, Value] = {'image_width': 320, 'image_height': 240, 'camera_rate': 4.0}


def simulated(
    swarm: Swarm, changes: Mapping[str, Value] | None = None, *, twist: bool = True
) -> list[NodeSpec]:
    """
    Return the nodes, that of the world first.

    :param changes: parameters of sim_node beyond what the file says of it.
    :param twist: whether the simulated wheels are known to take `Twist`.
    """
    everybody = (*swarm.robots, *swarm.guests)
    namespaces = [robot.namespace for robot in everybody]
    # Who drives to places has to know where it is.
    frames = [
        str(robot.worker.get('map_frame', 'map')) for robot in everybody if robot.worker is not None
    ]
    driven: dict[str, Value] = {}
    if frames:
        # No navigator drives past a gate.
        gated = any(robot.gate is not None for robot in everybody)
        driven = {'map_frame': frames[0], 'navigator': 'cmd_vel_in' if gated else 'cmd_vel'}
    world = NodeSpec(
        robot='',
        package=PACKAGE,
        executable=SIM_NODE,
        name=SIM_NODE,
        namespace='/',
        parameters={
            'robots': [robot.name for robot in everybody],
            'namespaces': list(namespaces),
            **driven,
            **swarm.simulation,
            **(changes or {}),
        },
        remappings=remappings_of_all(SIM_NODE, namespaces, swarm.topics),
        environment=middleware.environment(swarm.network),
        files=middleware.files(swarm.network),
        room=SIM_ROOM,
    )
    return [world, *(_in_world(spec, twist) for spec in compose(swarm, use_sim_time=True))]


def with_tasks_at_objects(swarm: Swarm) -> Swarm:
    """
    Return a swarm whose robots find objects, have one map of them, and drive to their tasks.

    What the file says of detectors, workers and cameras stays.
    """
    model = str(resolve(str(DETECTOR['model']), swarm.file.parent))
    detector = Inference('object_detector', {**DETECTOR, 'model': model})

    def complete(robot: Robot) -> Robot:
        detects = any(each.parameters.get('task') == 'detection' for each in robot.inference)
        return replace(
            robot,
            consensus={**robot.consensus, 'objects': True},
            inference=robot.inference if detects else (*robot.inference, detector),
            worker={} if robot.worker is None else robot.worker,
        )

    return replace(
        swarm,
        robots=tuple(map(complete, swarm.robots)),
        guests=tuple(map(complete, swarm.guests)),
        simulation={**CAMERA, **swarm.simulation},
    )


def _in_world(spec: NodeSpec, twist: bool) -> NodeSpec:
    if spec.executable == VELOCITY_GATE and twist:
        # The wheels of this world take nothing else, whatever those of the real robots take.
        return replace(spec, parameters={**spec.parameters, 'message': 'twist'})
    if spec.executable != CONSENSUS_NODE:
        return spec
    # What the file says of it counts more.
    return replace(spec, parameters={'radio': RADIO_TOPIC, **spec.parameters})
