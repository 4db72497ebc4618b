"""
Waits until the nodes of a swarm work: robots say so by their `swarm_status`, and an inference node
offers its topic once its model has been loaded.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
import time

import rclpy
from rclpy.executors import SingleThreadedExecutor
from rclpy.node import Node
from rclpy.qos import DurabilityPolicy, QoSProfile, ReliabilityPolicy

from swarm_consensus.msg import SwarmStatus
from swarm_consensus.nodes.executor import make_context
from swarm_consensus.nodes.participant import destroy_last_node
from swarm_consensus.protocols.values import value

_STEP = 0.1  # s


@value
class Standing:
    """
    What has been heard.

    :param heard: robots that sent a status.
    :param silent: robots that did not.
    :param loading: inference nodes that do not offer their topic yet.
    :param leader: that all who were heard follow; empty: none, or not the same.
    :param elapsed: s.
    :param astray: robots that follow nobody while all others follow one leader.
    :param guests: robots that follow nobody as they are guests, and hear others.
    """

    heard: tuple[str, ...]
    silent: tuple[str, ...]
    loading: tuple[str, ...]
    leader: str
    elapsed: float
    astray: tuple[str, ...] = ()
    guests: tuple[str, ...] = ()

    @property
    def complete(self) -> bool:
        """Whether everybody works and follows one leader."""
        guests_alone = bool(self.guests) and self.guests == self.heard
        return not self.silent and not self.loading and (bool(self.leader) or guests_alone)


def wait_until_ready(
    topics: Mapping[str, str],
    answers: Mapping[str, tuple[str, str]],
    patience: float,
    late: Callable[[Standing], None],
    give_up: Callable[[Standing], bool],
) -> Standing:
    """
    Listen until every robot follows one leader and every model is loaded.

    The environment must be that of the swarm: the domain and the middleware are read from it.

    :param topics: full name of the `swarm_status` of each robot, by robot.
    :param answers: full name of the topic on which each inference node publishes what its model
        answers, and that of the node, by its label.
    :param patience: s; `late` is told how all stands whenever they have passed.
    :param give_up: asked now and then; True ends the wait.
    """
    heard: dict[str, SwarmStatus] = {}
    begin = time.monotonic()
    context = make_context()
    try:
        node = Node(
            'swarm_up',
            context=context,
            enable_rosout=False,
            start_parameter_services=False,
            use_global_arguments=False,
        )
        # Best effort and volatile match whatever swarm.yaml makes of the publisher's QoS.
        qos = QoSProfile(
            depth=1, reliability=ReliabilityPolicy.BEST_EFFORT, durability=DurabilityPolicy.VOLATILE
        )
        for robot, topic in topics.items():
            node.create_subscription(SwarmStatus, topic, _keep(heard, robot), qos)
        executor = SingleThreadedExecutor(context=context)
        executor.add_node(node)
        loading = dict(answers)
        late_at = patience
        while True:
            for label in [each for each, names in loading.items() if _offers(node, *names)]:
                del loading[label]
            standing = standing_of(topics, heard, tuple(loading), time.monotonic() - begin)
            if standing.complete or give_up(standing):
                break
            if standing.elapsed > late_at:
                late_at += patience
                late(standing)
            executor.spin_once(timeout_sec=_STEP)
        executor.shutdown()
        destroy_last_node(node)
    finally:
        rclpy.shutdown(context=context)
    return standing


def _keep(heard: dict[str, SwarmStatus], robot: str) -> Callable[[SwarmStatus], None]:
    def keep(status: SwarmStatus) -> None:
        heard[robot] = status

    return keep


def _offers(node: Node, topic: str, name: str) -> bool:
    """Return whether a node, by its full name, publishes on a topic."""
    return any(
        f'{info.node_namespace.rstrip("/")}/{info.node_name}' == name
        for info in node.get_publishers_info_by_topic(topic)
    )


def standing_of(
    topics: Mapping[str, str],
    heard: Mapping[str, SwarmStatus],
    loading: tuple[str, ...],
    elapsed: float,
) -> Standing:
    """Return how the swarm stands by the newest status of each robot that was heard."""
    members = {robot: status for robot, status in heard.items() if not status.guest}
    leaders = {status.leader for status in members.values()}
    parted = '' in leaders and len(leaders) == 2
    return Standing(
        heard=tuple(robot for robot in topics if robot in heard),
        silent=tuple(robot for robot in topics if robot not in heard),
        loading=loading,
        leader=leaders.pop() if len(leaders) == 1 else '',
        elapsed=elapsed,
        astray=tuple(robot for robot in members if parted and not heard[robot].leader)
        if len(heard) == len(topics)
        else (),
        guests=tuple(
            robot
            for robot in topics
            if robot in heard and heard[robot].guest and len(heard[robot].alive) > 1
        ),
    )
