"""
Finds the running inference nodes and their sensor topics.

Most topics are read from node parameters, because a node subscribes to a topic only once it has a
publisher.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
import os
import time
from typing import Any

from rcl_interfaces.srv import GetParameters, ListParameters
from rclpy.node import Node, NodeNameNonExistentError
from rclpy.parameter import parameter_value_to_python

from swarm_consensus.cli._feed.routes import FeedTarget, Input, resolved
from swarm_consensus.cli._feed.session import NODE, Session
from swarm_consensus.cli._feed.source import COMPRESSED_IMAGE, IMAGE, FeedError, SensorRole
from swarm_consensus.core.base.graph.name import CONSENSUS_NODE
from swarm_consensus.inference.image_topics import camera_info_topic, places_topic
from swarm_consensus.inference.node.sensors import TOPICS
from swarm_consensus.inference.spec import InputKind

# Only an inference_node that has loaded its model offers this service.
ADOPT_MODEL = 'swarm_consensus/srv/AdoptModel'
DETECTIONS = 'vision_msgs/msg/Detection2DArray'
HEADER = 'std_msgs/msg/Header'
TF_MESSAGE = 'tf2_msgs/msg/TFMessage'
SENSORS = {
    InputKind.IMAGE: (SensorRole.IMAGE, IMAGE),
    InputKind.COMPRESSED_IMAGE: (SensorRole.IMAGE, COMPRESSED_IMAGE),
    InputKind.LASER_SCAN: (SensorRole.SCAN, 'sensor_msgs/msg/LaserScan'),
}
RANGES = {'depth': SensorRole.DEPTH, 'scan': SensorRole.SCAN, 'cloud': SensorRole.CLOUD}
# Discovery counts as complete when no further node has appeared for this long.
QUIET_S = 2.0
LOOK_S = 0.25
# Timeout for finding a service, and for one call of it.
CALL_S = 3.0
# Number of attempts at a call.
CALLS_MAX = 10


class _NodeEndedError(Exception):
    """A node left the graph while it was examined."""


def find_consumers(
    session: Session, robots: Sequence[str], wait_s: float, warn: Callable[[str], None]
) -> list[FeedTarget]:
    """
    Return the inference nodes that process images or scans.

    :param robots: robot names; empty means the whole swarm of each discovered robot.
    :param warn: told of the robots of those swarms that have no such node after `wait_s`.
    :raises FeedError: a named robot has no such node after `wait_s`, or no robot has one.
    """
    found: dict[tuple[str, str], FeedTarget | None] = {}
    members: set[str] = set()
    start_s = time.monotonic()
    changed_s = start_s
    while True:
        nodes = session.node.get_node_names_and_namespaces()
        found = {node: each for node, each in found.items() if node in nodes}
        try:
            for name, namespace in nodes:
                if (name, namespace) not in found and _is_inference(session.node, name, namespace):
                    found[name, namespace] = _consumer(session, name, namespace)
                    changed_s = time.monotonic()
            running = {each.robot: namespace for (_, namespace), each in found.items() if each}
            for robot, namespace in running.items():
                if not robots and robot not in members and (CONSENSUS_NODE, namespace) in nodes:
                    members |= {robot, *_swarm_of(session, namespace)}
        except _NodeEndedError:
            # Look at the graph again; the robot is then reported like one that never ran.
            session.wait(LOOK_S)
            continue
        missing = [robot for robot in robots if robot not in running]
        is_late = time.monotonic() - start_s >= wait_s
        # Discovery can pause for seconds, so silence alone does not show that it is complete.
        is_complete = robots or members == running.keys()
        if running and not missing:
            if time.monotonic() - changed_s >= QUIET_S and (is_complete or is_late):
                break
        elif is_late:
            raise FeedError(_not_found(missing, sorted(running)))
        session.wait(LOOK_S)
    if unfed := sorted(members - running.keys()):
        warn(
            f'not fed: {", ".join(unfed)}. No inference_node for images or scans was found there '
            f'in {wait_s:g} s; raise --wait, or choose with --robots'
        )
    chosen = [each for each in found.values() if each and (not robots or each.robot in robots)]
    for each in chosen:
        if each.sim_time:
            raise FeedError(
                f'{each.node} runs on simulated time, and would reject stamps of the present; '
                'start it without use_sim_time'
            )
    return sorted(chosen, key=lambda each: each.node)


def _swarm_of(session: Session, namespace: str) -> Collection[str]:
    """Return the names of all robots, as the consensus_node in this namespace lists them."""
    node = f'{namespace.rstrip("/")}/{CONSENSUS_NODE}'
    values = _call(session, GetParameters, node, 'get_parameters', names=['robots']).values
    return [name for value in values for name in value.string_array_value]


def publisher_of(node: Node, topic: str) -> str:
    """Return a node that publishes sensor data on a topic, or '' if there is none."""
    for each in node.get_publishers_info_by_topic(topic):
        # Ignore killed feeds, which linger in the graph, and consensus_node, which publishes frame
        # corrections.
        if each.node_name not in (NODE, CONSENSUS_NODE):
            return resolved(each.node_name, each.node_namespace.rstrip('/'))
    return ''


def _not_found(missing: Sequence[str], running: Sequence[str]) -> str:
    who = f'no inference_node of {", ".join(missing)}' if missing else 'no robot'
    domain = os.environ.get('ROS_DOMAIN_ID') or '0'
    advice = (
        'start the robots with `swarm up`, or run a detector here with --model; robots on other '
        'machines need ROS_AUTOMATIC_DISCOVERY_RANGE=SUBNET, and `swarm doctor` looks for the cause'
    )
    if running:
        advice = f'these robots do: {", ".join(running)}'
    return f'{who} listens to images or scans on ROS_DOMAIN_ID {domain}; {advice}'


def _is_inference(node: Node, name: str, namespace: str) -> bool:
    try:
        services = node.get_service_names_and_types_by_node(name, namespace)
    except NodeNameNonExistentError:
        return False
    return any(ADOPT_MODEL in types for _, types in services)


def _consumer(session: Session, name: str, namespace: str) -> FeedTarget | None:
    """Describe an inference_node; return None if its input is a tensor."""
    base = namespace.rstrip('/')
    values = _parameters(session, f'{base}/{name}')
    kind = InputKind(values['input'])
    if kind not in SENSORS:
        return None
    try:
        taken = session.node.get_subscriber_names_and_types_by_node(name, namespace)
        published = session.node.get_publisher_names_and_types_by_node(name, namespace)
    except NodeNameNonExistentError:
        raise _NodeEndedError from None

    def in_graph(topics: Sequence[tuple[str, Sequence[str]]], kind: str, usual: str) -> str:
        """Return the default name of a topic, or its remapped name."""
        names = [topic for topic, types in topics if kind in types]
        usual = resolved(usual, base)
        return usual if usual in names or not names else names[0]

    role, message_type = SENSORS[kind]
    topic = values['topic'] or TOPICS[kind]
    others = [Input(SensorRole.ODOMETRY, f'{base}/odom', needed=False)]
    if values.get('places', 'none') != 'none':
        # The node's subscriptions show whether the transform topics are remapped.
        static = [each for each in taken if each[0].endswith('static')]
        moving = [each for each in taken if each not in static]
        others += [
            Input(SensorRole.CAMERA_INFO, resolved(camera_info_topic(values), base)),
            Input(SensorRole.TF, in_graph(moving, TF_MESSAGE, 'tf'), needed=False),
            Input(SensorRole.TF_STATIC, in_graph(static, TF_MESSAGE, 'tf_static'), needed=False),
        ]
        if values['places'] in RANGES:
            others.append(Input(RANGES[values['places']], resolved(places_topic(values), base)))
    detects = values.get('task') == 'detection'
    drops = detects and values.get('blind_camera') == 'drop'
    return FeedTarget(
        robot=values['robot'] or base.rpartition('/')[2],
        node=f'{base}/{name}',
        sensor=Input(role, in_graph(taken, message_type, topic), message_type),
        others=tuple(others),
        detections=in_graph(published, DETECTIONS, 'detections') if detects else '',
        dropped=in_graph(published, HEADER, 'blind_images') if drops else '',
        sim_time=values['use_sim_time'],
    )


def _parameters(session: Session, node: str) -> dict[str, Any]:
    names = _call(session, ListParameters, node, 'list_parameters').result.names
    values = _call(session, GetParameters, node, 'get_parameters', names=names).values
    return dict(zip(names, map(parameter_value_to_python, values), strict=True))


def _call(session: Session, kind: Any, node: str, name: str, **fields: Any) -> Any:
    service = f'{node}/{name}'
    # The client lives as long as the node. A first response may be lost during discovery.
    client = session.node.create_client(kind, service)
    for _ in range(CALLS_MAX):
        if session.wait(CALL_S, client.service_is_ready):
            future = client.call_async(kind.Request(**fields))
            if session.wait(CALL_S, future.done):
                return future.result()
        if not session.has_node(node):
            raise _NodeEndedError
    raise FeedError(f'no response from {service}')
