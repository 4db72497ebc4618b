"""Puts the gate between the base and the nodes that publish velocities to it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from fnmatch import fnmatch

from swarm_consensus.operations.nav2_launch.command import LaunchedNode

_SOURCES = ('controller_server', 'behavior_server', 'docking_server', 'following_server')


def insert_gate(
    nodes: Sequence[LaunchedNode],
    *,
    namespace: str,
    gate_input: str,
    teleop_input: str,
    gate_output: str,
) -> list[str]:
    """
    Remap the last node of each chain to the gate. Return a warning for each that ends elsewhere.

    :param teleop_input: the gate's second input; a joystick may have another type than Nav2.
    :raises ValueError: the gate's output is a topic inside Nav2's chain.
    """
    readers = {node.resolve(topic): node for node in nodes for topic in _inputs(node)}
    behind_gate = readers.pop(gate_output, None)
    if behind_gate and behind_gate.kind != 'twist_mux':
        raise ValueError(
            f'{behind_gate.name} reads {gate_output}, which is the output of the gate. Set '
            'topics.cmd_vel in swarm.yaml to the topic that the base reads.'
        )
    base_topics = {gate_output, f'{namespace}/cmd_vel', '/cmd_vel'} - readers.keys()
    for node in nodes:
        for topic in _outputs(node):
            if node is not behind_gate and node.resolve(topic) in base_topics:
                node.remap(topic, teleop_input if _is_teleop(node) else gate_input)
    return [
        f'the velocities of {node.name} end at {end}, not at the gate. Unless another node passes '
        f'them to {gate_input}, `swarm stop` DOES NOT HOLD them. If the base reads {end}, set '
        'topics.cmd_vel in swarm.yaml to that.'
        for node in nodes
        if not _inputs(node)
        for topic in _outputs(node)
        if (end := _end_of_chain(node.resolve(topic), readers)) not in (gate_input, teleop_input)
    ]


def _is_teleop(node: LaunchedNode) -> bool:
    return 'teleop' in node.kind


def _end_of_chain(topic: str, readers: Mapping[str, LaunchedNode]) -> str:
    unvisited = dict(readers)
    while reader := unvisited.pop(topic, None):
        (output,) = _outputs(reader)
        topic = reader.resolve(output)
    return topic


def _inputs(node: LaunchedNode) -> list[str]:
    match node.kind:
        case 'velocity_smoother':
            return ['cmd_vel']
        case 'collision_monitor':
            return [node.parameters.get('cmd_vel_in_topic', 'cmd_vel_smoothed')]
        case 'twist_mux':
            parameters = node.parameters.items()
            return [topic for name, topic in parameters if fnmatch(name, 'topics.*.topic')]
    return []


def _outputs(node: LaunchedNode) -> list[str]:
    parameters = node.parameters
    match node.kind:
        case 'velocity_smoother':
            return ['cmd_vel_smoothed']
        case 'collision_monitor':
            return [parameters.get('cmd_vel_out_topic', 'cmd_vel')]
        case 'twist_mux':
            return ['cmd_vel_out']
        case 'joy_teleop':
            return [
                topic
                for name, topic in parameters.items()
                if name.endswith('.topic_name')
                if 'Twist' in parameters.get(name.replace('.topic_name', '.interface_type'), '')
            ]
    return ['cmd_vel'] if node.kind in _SOURCES or _is_teleop(node) else []
