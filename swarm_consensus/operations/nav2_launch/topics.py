"""
Corrects the input topics in Nav2's parameters.

Jazzy's files have absolute names, which a namespace does not change. Jazzy also resolves a
costmap's relative names below the costmap, and Kilted in the robot's namespace. So every correction
is an absolute name, which means the same to both.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from swarm_consensus.operations.nav2_launch.command import LaunchedNode
from swarm_consensus.operations.nav2_launch.parameter_files import parameters_for

_KEYS = ('topic', 'scan_topic', 'odom_topic', 'map_topic', 'filter_info_topic', 'speed_limit_topic')
_DEFAULTS = {
    'amcl': {'scan_topic': 'scan'},
    'controller_server': {'odom_topic': 'odom', 'speed_limit_topic': 'speed_limit'},
    'bt_navigator': {'odom_topic': 'odom'},
    'velocity_smoother': {'odom_topic': 'odom'},
}
_OF_COSTMAPS = ('/local_costmap/', '/global_costmap/')


def is_nav2(node: LaunchedNode) -> bool:
    """Return whether a node belongs to Nav2. A launch file may also start drivers."""
    return node.is_costmap or node.command.package.startswith(('nav2_', 'opennav_'))


def correct_topics(
    nodes: Sequence[LaunchedNode], namespace: str, inputs: Mapping[str, str]
) -> None:
    """
    Correct the topics of Nav2's nodes. Other absolute names, and remapped ones, stay.

    :param inputs: the absolute names of the robot's topics by their usual names, such as 'scan'.
    """
    targets = {
        f'{prefix}/{name}': topic for name, topic in inputs.items() for prefix in ('', namespace)
    }
    for node in nodes:
        if (node.kind, node.name) == ('map_server', 'map_server'):
            targets['/map'] = node.resolve(node.parameters.get('topic_name', 'map'))
    for node in filter(is_nav2, nodes):
        for name, topic in _topic_parameters(node).items():
            target = _corrected(node, topic, namespace, targets)
            if node.resolve(target) != node.resolve(topic):
                node.set(name, target)


def correct_inferred_topics(nodes: Sequence[LaunchedNode]) -> None:
    """
    Correct the topics without a swarm.yaml, in the namespace of each process.

    A robot that works has the right topics in AMCL and in the controller. So `/scan` and `/odom`
    stay if these read them, or if a remapping leads to them.
    """
    for namespace in {node.command.nodes[0].namespace for node in nodes}:
        own = [node for node in nodes if node.command.nodes[0].namespace == namespace]
        inputs = {}
        for name, reader in (('scan', 'amcl'), ('odom', 'controller_server')):
            files = (parameters_for(f'{namespace}/{reader}', node.command.sections) for node in own)
            read = {parameters.get(f'{name}_topic') for parameters in files}
            read |= {node.resolve(name) for node in own}
            if f'/{name}' not in read:
                inputs[name] = f'{namespace}/{name}'
        correct_topics(own, namespace, inputs)


def _topic_parameters(node: LaunchedNode) -> dict[str, str]:
    parameters = _DEFAULTS.get(node.kind, {}) | node.parameters
    if node.kind == 'collision_monitor':
        for source in parameters.get('observation_sources', ()):
            parameters.setdefault(f'{source}.topic', 'scan')
    return {
        name: topic
        for name, topic in parameters.items()
        if topic and isinstance(topic, str)
        if name.rpartition('.')[2] in _KEYS or topic.startswith(_OF_COSTMAPS)
        if not node.is_costmap or name.partition('.')[0] in (name, *node.layers())
    }


def _corrected(node: LaunchedNode, topic: str, namespace: str, targets: Mapping[str, str]) -> str:
    resolved = node.resolve(topic)
    if resolved != node.expand(topic):
        # A remapping into the namespace still follows a topic that swarm.yaml renames.
        return targets.get(resolved, topic) if resolved.startswith(f'{namespace}/') else topic
    if topic.startswith(_OF_COSTMAPS):
        return namespace + topic
    if node.is_costmap and not topic.startswith(('/', '~')):
        resolved = f'{namespace}/{topic}'
    return targets.get(resolved, resolved)
