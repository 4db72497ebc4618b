"""Derives the settings of swarm.yaml from the snapshot of a robot."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

from swarm_consensus.features.fleet.routes.nav2_check.sections import (
    CONTROLLER_SERVER,
    UnreadParameterError,
)
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.features.fleet.site.shape import RobotShape
from swarm_consensus.features.fleet.tasks.worker.settings import NavWorkerSettings
from swarm_consensus.operations.setup.from_robot import nav2_values
from swarm_consensus.operations.setup.from_robot.map_files import map_files
from swarm_consensus.operations.setup.from_robot.network import network_values
from swarm_consensus.operations.setup.from_robot.report import SurveyReport
from swarm_consensus.operations.setup.from_robot.robot_graph import LASER_SCAN, ODOMETRY, RobotGraph
from swarm_consensus.operations.setup.from_robot.snapshot import VELOCITY_TYPES, RobotSnapshot
from swarm_consensus.operations.setup.new_swarm import NewSwarm, RobotValues

_SENSORS = {'odom': ODOMETRY, 'scan': LASER_SCAN, 'battery_state': 'sensor_msgs/msg/BatteryState'}
_JOYSTICK_INPUT = 'cmd_vel_in_aux'
# The nodes find these frames by themselves, also with the robot's name as a prefix.
_BASE_FRAMES = ('base_link', 'base_footprint')


def with_robot(
    new: NewSwarm, robot: RobotSnapshot, file: Path, environ: Mapping[str, str]
) -> tuple[NewSwarm, SurveyReport]:
    """
    Complete the user's choices, which take precedence, with the values of a robot.

    :param file: the future swarm.yaml.
    """
    survey = _Survey(robot)
    if not robot.is_settled:
        survey.report.warnings.append(
            'discovery had not finished, so nodes and topics may be missing. If the values look '
            'wrong, repeat this command with a longer --timeout'
        )
    name, names = _names(new.robots, robot.namespace)
    survey.report_namespace(name, names)
    network = network_values(robot, environ, survey.report)
    files = survey.saved_map(new.map, file)
    shape = survey.shape(new.shape)
    worker = {'speed': survey.speed_mps(), **survey.frames(name), **survey.docking()}
    values = RobotValues(
        name=name,
        namespace=robot.namespace,
        network=network,
        worker=worker,
        topics=survey.topics(),
        velocity_message=survey.velocity_message(),
        map_files=files,
    )
    new = replace(new, robots=names, map=next(iter(files), new.map), shape=shape, robot=values)
    return new, survey.report


def _names(robots: int | tuple[str, ...], namespace: str) -> tuple[str, tuple[str, ...]]:
    """Return the name of the robot that was read, and the names of all robots."""
    own = namespace.lstrip('/').replace('/', '_')
    if isinstance(robots, int):
        robots = tuple(f'robot_{number}' for number in range(1, robots + 1))
        if own and own not in robots:
            robots = (own, *robots[1:])
    return own if own in robots else robots[0], robots


class _Survey:
    """Each method derives some settings, and adds their sources to `report`."""

    def __init__(self, robot: RobotSnapshot) -> None:
        self.report = SurveyReport()
        self._robot = robot
        self._namespace = robot.namespace
        self._graph = RobotGraph(robot.graph, robot.namespace)

    def report_namespace(self, name: str, names: tuple[str, ...]) -> None:
        namespace = self._namespace
        navigators = self._robot.graph.nodes.count(f'{namespace}/{CONTROLLER_SERVER}')
        source = CONTROLLER_SERVER if navigators else 'cmd_vel'
        self.report.found('namespace', namespace or 'none', f'of {source}; the robot is {name}')
        if others := ', '.join(other for other in names if other != name):
            where = 'in the namespace of its name' if namespace else 'without a namespace'
            self.report.assumed('other robots', others, f'each is like {name}, {where}')
        if navigators > 1:
            self.report.warnings.append(
                f'{navigators} nodes are named {namespace}/{CONTROLLER_SERVER}, so the values may '
                'be those of different robots. Give each robot its own namespace'
            )
        if others and not namespace:
            self.report.warnings.append(
                "robots without namespaces in one domain receive each other's /cmd_vel, /scan and "
                '/tf. Give each a namespace and repeat this command, or keep all their nodes off '
                'the network (docs/network.md)'
            )

    def saved_map(self, given: str, file: Path) -> dict[str, bytes]:
        grid = self._robot.map
        if given:
            self.report.found('map', given, '--map')
            return {}
        if isinstance(grid, str):
            self.report.assumed('map', 'none', f'{grid}; the file has no `site`, and so no size')
            return {}
        files = map_files(grid, file)
        self.report.found('map', next(iter(files)), f'saved from {grid.topic}')
        return files

    def shape(self, given: RobotShape | None) -> RobotShape:
        try:
            shape, source = (
                (given, 'the command line') if given else nav2_values.robot_shape(self._robot)
            )
        except UnreadParameterError as error:
            shape = RobotShape(SiteSettings().robot_radius)
            self.report.assumed('size', shape, str(error))
        else:
            self.report.found('size', shape, source)
        return shape

    def speed_mps(self) -> float:
        limits = []
        reasons = []
        for read in (nav2_values.controller_speed, nav2_values.smoother_speed):
            try:
                limits.append(read(self._robot))
            except UnreadParameterError as error:
                reasons.append(str(error))
        if not limits:
            default_mps = NavWorkerSettings().speed
            self.report.assumed('speed', f'{default_mps:g} m/s', '; '.join(reasons))
            return default_mps
        (speed_mps, source), *higher = sorted(limits)
        source += ''.join(f'; {name} is {limit_mps:g}' for limit_mps, name in higher)
        self.report.found('speed', f'{speed_mps:g} m/s', source)
        for reason in reasons:
            self.report.assumed('lower speed', 'none', reason)
        return speed_mps

    def frames(self, name: str) -> dict[str, str]:
        frames = {}
        grid = self._robot.map
        if not isinstance(grid, str) and grid.frame not in ('', 'map'):
            frames['map_frame'] = grid.frame
            self.report.found('map frame', grid.frame, f'the header of {grid.topic}')
        try:
            frame, source = nav2_values.base_frame(self._robot)
        except UnreadParameterError as error:
            self.report.assumed('base frame', ', '.join(_BASE_FRAMES), str(error))
            return frames
        self.report.found('base frame', frame, source)
        if frame.removeprefix(f'{name}/') not in _BASE_FRAMES:
            frames['base_frame'] = frame
        return frames

    def docking(self) -> dict[str, str | tuple[str, ...]]:
        graph = self._graph
        # The Create 3 comes first, because Nav2 starts its docking server on every robot.
        if graph.is_create3():
            self.report.found('docking', 'works', "the Create 3's actions dock and undock")
            prefix = '' if self._namespace else '/'
            works = (f'{x}=action:{prefix}{x}:{graph.action_type(x)}' for x in ('dock', 'undock'))
            return {'docking': 'works', 'works': tuple(works)}
        if graph.action_type('dock_robot') and graph.action_type('undock_robot'):
            self.report.found('docking', 'nav2', "Nav2's actions dock_robot and undock_robot")
            return {'docking': 'nav2'}
        self.report.assumed('docking', 'none', "neither Nav2's nor a Create 3's dock actions")
        return {}

    def topics(self) -> dict[str, str]:
        """Return the names that differ from the defaults."""
        names = {key: self._sensor(key, ros_type) for key, ros_type in _SENSORS.items()}
        names['cmd_vel'] = self._velocity_topic()
        names['tf'] = self._transform_topic()
        names['tf_static'] = f'{names["tf"]}_static'
        # A joystick that is remapped to this input stays in the namespace of the drivers.
        names[_JOYSTICK_INPUT] = f'{self._namespace}/{_JOYSTICK_INPUT}'
        # The swarm and its Nav2 always get a namespace, so drivers without one need absolute names.
        if self._namespace:
            names = {key: name.removeprefix(f'{self._namespace}/') for key, name in names.items()}
        return {key: name for key, name in names.items() if name != key}

    def velocity_message(self) -> str:
        inputs = self._graph.base_inputs()
        types = {end.type for end in inputs}
        if len(types) != 1:
            reason = 'subscribers of both types' if types else 'no subscriber'
            self.report.assumed('velocity type', 'auto', f'cmd_vel has {reason}')
            return 'auto'
        message = VELOCITY_TYPES[types.pop()]
        self.report.found('velocity type', message, f'the subscription of {inputs[0].node}')
        return message

    def _sensor(self, key: str, ros_type: str) -> str:
        sources = self._graph.sources(ros_type, key)
        if not sources:
            usual = f'{self._namespace}/{key}'
            self.report.assumed(key, usual, f'no publisher of {ros_type}')
            return usual
        chosen, *others = sources
        also = ''.join(f'; preferred to {end.topic}' for end in others)
        self.report.found(key, chosen.topic, f'published by {chosen.node}{also}')
        return chosen.topic

    def _transform_topic(self) -> str:
        own = f'{self._namespace}/tf'
        for topic in (own, '/tf'):
            for end in self._robot.graph.publishers:
                if end.topic == topic and self._graph.owns(end.node):
                    self.report.found('tf', topic, f'published by {end.node}')
                    return topic
        self.report.assumed('tf', own, 'no publisher')
        return own

    def _velocity_topic(self) -> str:
        inputs = self._graph.base_inputs()
        if inputs:
            topic = inputs[0].topic
            nodes = ', '.join(sorted({end.node for end in inputs}))
            self.report.found('cmd_vel', topic, f'received by {nodes}')
        else:
            topic = f'{self._namespace}/cmd_vel'
            self.report.assumed('cmd_vel', topic, 'no base subscribes to velocities')
        self.report.warnings += [
            f'{node} also publishes on {topic}, so the gate will hold the robot. Remap it to '
            f'{_JOYSTICK_INPUT} (docs/stop.md#with-a-joystick)'
            for node in self._graph.other_publishers(topic)
        ]
        self.report.warnings += [
            f'{base.node} also takes velocities from {other}, which the gate cannot block'
            for base in inputs
            for other in self._graph.other_inputs(base)
        ]
        return topic
