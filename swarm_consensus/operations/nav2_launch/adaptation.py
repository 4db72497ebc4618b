"""Takes a robot's settings from swarm.yaml, and applies all changes to its Nav2."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from swarm_consensus.core.base.graph.name import CONSENSUS_NODE
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.names.renaming import resolve_name
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.features.fleet.routes.manifest import ROUTE_DRIVER
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.features.stop.manifest import VELOCITY_GATE
from swarm_consensus.operations.nav2_launch.command import LaunchedNode, NodeCommandLine
from swarm_consensus.operations.nav2_launch.fleet_values import lay_over
from swarm_consensus.operations.nav2_launch.initial_pose import initial_pose_from
from swarm_consensus.operations.nav2_launch.parameter_files import (
    FlatParameters,
    parameters_for,
    read_sections,
)
from swarm_consensus.operations.nav2_launch.topics import correct_topics, is_nav2
from swarm_consensus.operations.nav2_launch.velocities import insert_gate

_UNSEEN = 'A node that is a component, or that a timer or an event starts, cannot be adapted.'


class Nav2Adaptation:
    """
    The changes that one robot needs.

    :ivar namespace: that of Nav2; absolute, and '' for the root.
    :param map_file: replaces the map of the site.
    :param initial_pose: the launch argument; '' if the user sets the pose in another way.
    :raises ValueError: the robot has no gate, or the pose is invalid.
    """

    def __init__(
        self, swarm: Swarm, robot: str, *, map_file: str = '', initial_pose: str = ''
    ) -> None:
        parameters = {spec.executable: spec.parameters for spec in compose(swarm, robot)}
        if VELOCITY_GATE not in parameters:
            raise ValueError(
                f'{robot} has no velocity gate, so Nav2 could not move it. '
                f'Add `velocity_gate: {{enabled: true}}` to {swarm.file}.'
            )
        site = SiteSettings.from_values(parameters[CONSENSUS_NODE])
        self._topics = swarm.topics
        self._robot_namespace = swarm.robot(robot).namespace
        # For drivers without a namespace, swarm.yaml has absolute names, such as /follow_path.
        self.namespace = self._topic('follow_path').rpartition('/')[0]
        self.map_file = map_file or site.map
        self.pose = initial_pose_from(initial_pose, site.named()) if initial_pose else None
        self._driver = parameters.get(ROUTE_DRIVER, {})

    def in_namespace(self, commands: Sequence[NodeCommandLine]) -> list[NodeCommandLine]:
        """
        Return the commands of one launch file, moved into the namespace if they expect that.

        Jazzy's navigation_launch.py puts only its parameters there; a parent must push it.
        """
        patterns = [pattern for command in commands for pattern in command.sections]
        expects_push = any(pattern.startswith(f'{self.namespace}/') for pattern in patterns)
        is_pushed = any(command.nodes[0].namespace for command in commands)
        if self.namespace and expects_push and not is_pushed:
            return [command.moved_to(self.namespace) for command in commands]
        return list(commands)

    def apply(
        self, nodes: Sequence[LaunchedNode], fleet: Mapping[str, FlatParameters]
    ) -> list[str]:
        """
        Change the nodes, and return warnings.

        :param fleet: the sections of fleet.yaml.
        :raises ValueError: this Nav2 cannot work for the robot.
        """
        # A container may hold drivers; its costmaps are only presumed.
        nodes = [node for node in nodes if not node.command.is_container]
        self._check_servers(nodes)
        for node in filter(is_nav2, nodes):
            lay_over(node, fleet, self._driver)
            self._remap_renamed(node)
            if node.name == 'map_server' and self.map_file:
                node.set('yaml_filename', self.map_file)
        correct_topics(nodes, self.namespace, self._inputs())
        warnings = insert_gate(
            nodes,
            namespace=self.namespace,
            gate_input=self._topic('cmd_vel_in'),
            teleop_input=self._topic('cmd_vel_in_aux'),
            gate_output=self._topic('cmd_vel'),
        )
        return [*warnings, *self._prepare_amcl(find_amcl(nodes))]

    def _topic(self, key: str) -> str:
        return resolve_name(key, self._robot_namespace, self._topics)

    def _inputs(self) -> dict[str, str]:
        inputs = {key: self._topic(key) for key in ('scan', 'odom', 'speed_limit')}
        scan = str(self._driver.get('scan_topic') or 'scan')
        if scan != 'scan':
            inputs['scan'] = scan if scan.startswith('/') else f'{self._robot_namespace}/{scan}'
        return inputs

    def _remap_renamed(self, node: LaunchedNode) -> None:
        """Follow the renamed topics for which Nav2 has no parameter."""
        topics = [] if node.is_costmap else ['/tf', '/tf_static']
        if node.kind == 'docking_server':
            topics.append('battery_state')
        for topic in topics:
            key = topic.lstrip('/')
            if self._topics.get(key, {}).get('name'):
                node.remap(topic, self._topic(key))

    def _check_servers(self, nodes: Sequence[LaunchedNode]) -> None:
        if not any(node.kind == 'controller_server' for node in nodes):
            raise ValueError(f'the file given as `bringup` starts no controller_server. {_UNSEEN}')
        for kind in ('controller_server', 'amcl'):
            servers = [node for node in nodes if node.kind == kind]
            if len(servers) > 1:
                raise ValueError(f'the launch files start {kind} {len(servers)} times')
            if servers and servers[0].namespace != self.namespace:
                raise ValueError(
                    f'the launch file starts {servers[0].full_name}, but the robot has the '
                    f'namespace {self.namespace or "/"}. Change its `namespace` in swarm.yaml, or '
                    'make the launch file obey the argument `namespace`.'
                )

    def _prepare_amcl(self, amcl: LaunchedNode | None) -> Iterator[str]:
        if amcl is None:
            missing = f'no AMCL starts; give its launch file as `localization_bringup`. {_UNSEEN}'
            if self.pose:
                raise ValueError(f'initial_pose cannot be set, since {missing}')
            yield f'the localization is not adapted, since {missing}'
        elif amcl.parameters.get('set_initial_pose'):
            if self.pose:
                amcl.set('set_initial_pose', False)
            else:
                yield (
                    'amcl has set_initial_pose = true, so after each restart it reports that pose, '
                    'wherever the robot is. Prefer the launch argument initial_pose.'
                )


def find_amcl(nodes: Sequence[LaunchedNode]) -> LaunchedNode | None:
    """Return AMCL, if it is among the nodes."""
    return next((node for node in nodes if node.kind == 'amcl'), None)


def ignored_file_warnings(file: str, nodes: Sequence[LaunchedNode], namespace: str) -> list[str]:
    """Return a warning if the unchanged nodes lack values of the file that the user has given."""
    sections = read_sections(file)
    missing = [
        f'{name} of {node.name}'
        for node in filter(is_nav2, nodes)
        for full_name in (node.full_name, node.full_name.removeprefix(namespace))
        for name, given in parameters_for(full_name, sections).items()
        if node.parameters.get(name) != given
        # Nav2's launch files replace these, and fill in placeholders.
        if name not in ('use_sim_time', 'autostart', 'yaml_filename')
        if '$(' not in str(given) and '<robot_namespace>' not in str(given)
    ]
    if not missing:
        return []
    return [
        f'the launch file ignores or overrides values of {file}, such as {missing[0]}. '
        'If it takes no parameter file, edit the one that it reads.'
    ]
