"""Nodes for the embedded simulation: the world, and robots that use its clock and radio."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from swarm_consensus.core.base.graph.name import CONSENSUS_NODE
from swarm_consensus.core.base.node_spec import NodeSpec
from swarm_consensus.core.base.parameter import Value
from swarm_consensus.core.ros.processes.compose import compose, swarm_node
from swarm_consensus.core.settings.schema import ParameterTable, Section, YamlSchema
from swarm_consensus.core.settings.swarm import ListedNode, Robot, Swarm
from swarm_consensus.core.settings.swarm_paths import resolve
from swarm_consensus.features.fleet.routes.manifest import ROUTE_DRIVER
from swarm_consensus.features.fleet.site.checks import site_parameters
from swarm_consensus.features.stop.manifest import VELOCITY_GATE
from swarm_consensus.simulation.manifest import SIM_NODE
from swarm_consensus.simulation.node.parameters import SIMULATION_PARAMETERS, SimulationSettings

RADIO_TOPIC = '/radio_links'
# Settings for robots that find objects in this world and drive to them. With a lower score, the
# detector mistakes wall ends for objects.
SCORE_MIN = 0.6
DETECTOR: Mapping[str, Value] = {
    'task': 'detection',
    'model': 'package://swarm_consensus/models/object_detector.onnx',
    'topic': 'camera/image_raw',
    'places': 'depth',
    'score_min': SCORE_MIN,
}
CAMERA: Mapping[str, Value] = {'image_width': 320, 'image_height': 240, 'camera_rate': 4.0}
# Objects would block routes, and the default radio range would split the swarm on a large site.
ON_SITE: Mapping[str, Value] = {'objects': 0, 'radio_range': 1000.0}

SIMULATION = Section(
    'simulation',
    'The simulated world, in MuJoCo (`swarm sim FILE --ros`) and in Gazebo (`--gazebo`).',
    SIMULATION_PARAMETERS,
    {'robots': 'robots', 'namespaces': 'robots', 'ungated': 'velocity_gate'},
    SIM_NODE,
    rank=50,
)
_TABLE = ParameterTable(
    '`sim_node` (section `simulation`)', SIMULATION, 'It needs the extra `sim`.', rank=90
)
SCHEMA = YamlSchema(sections=(SIMULATION,), tables=(_TABLE,))


def simulated(
    swarm: Swarm, changes: Mapping[str, Value] | None = None, *, twist: bool = True
) -> list[NodeSpec]:
    """
    Return the node specifications, starting with the world node.

    :param changes: sim_node parameters that override those in the file.
    :param twist: whether the simulated wheels are known to accept `Twist`.
    """
    all_robots = (*swarm.robots, *swarm.guests)
    specs = compose(swarm, use_sim_time=True)
    # Robots with a worker or a route driver need localisation in a map frame.
    drivers = [robot.worker for robot in all_robots if robot.worker is not None]
    frames = [
        str(each.get('map_frame', 'map'))
        for each in (*drivers, *(x.parameters for x in specs if x.executable == ROUTE_DRIVER))
    ]
    driven: dict[str, Value] = {}
    if frames:
        # The navigator must not bypass a velocity gate.
        gated = any(robot.gate is not None for robot in all_robots)
        driven = {'map_frame': frames[0], 'navigator': 'cmd_vel_in' if gated else 'cmd_vel'}
        if gated and (ungated := [robot.name for robot in all_robots if robot.gate is None]):
            driven['ungated'] = ungated
    site = site_parameters(swarm)
    parameters = {
        'robots': [robot.name for robot in all_robots],
        'namespaces': [robot.namespace for robot in all_robots],
        **driven,
        **({**site, **ON_SITE} if site else {}),
        **swarm.simulation,
        **(changes or {}),
    }
    world = swarm_node(swarm, SIM_NODE, parameters)
    return [world, *(_in_world(spec, twist) for spec in specs)]


def with_tasks_at_objects(swarm: Swarm) -> Swarm:
    """
    Return a swarm whose robots detect objects, share a map, and drive to their tasks.

    The file's own detector, worker and camera settings are kept.
    """
    model = str(resolve(str(DETECTOR['model']), swarm.file.parent))
    detector = ListedNode('object_detector', {**DETECTOR, 'model': model})

    def complete(robot: Robot) -> Robot:
        detects = any(each.parameters.get('task') == 'detection' for each in robot.inference)
        return replace(robot, consensus={**robot.consensus, 'objects': True}).with_sections(
            inference=robot.inference if detects else (*robot.inference, detector),
            worker={} if robot.worker is None else robot.worker,
            gate={} if robot.worker is None and robot.gate is None else robot.gate,
        )

    robots, guests = (tuple(map(complete, each)) for each in (swarm.robots, swarm.guests))
    swarm = replace(swarm, robots=robots, guests=guests)
    objects = {'objects': SimulationSettings().objects} if site_parameters(swarm) else {}
    return swarm.with_sections(simulation={**CAMERA, **objects, **swarm.simulation})


def _in_world(spec: NodeSpec, twist: bool) -> NodeSpec:
    if spec.executable == VELOCITY_GATE and twist:
        # ros_gz_bridge accepts only `Twist`, regardless of the real robots.
        return replace(spec, parameters={**spec.parameters, 'message': 'twist'})
    if spec.executable != CONSENSUS_NODE:
        return spec
    # A `radio` setting in the file takes precedence.
    return replace(spec, parameters={'radio': RADIO_TOPIC, **spec.parameters})
