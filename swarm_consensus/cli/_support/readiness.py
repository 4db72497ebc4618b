"""
Waits until a swarm's nodes are ready: each robot reports this in `swarm_status`, and each inference
node advertises its topic once its model is loaded.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
import time

import rclpy
from rclpy.executors import SingleThreadedExecutor
from rclpy.node import Node
from rclpy.qos import DurabilityPolicy, QoSProfile, ReliabilityPolicy

from swarm_consensus.core.base.values import value
from swarm_consensus.core.ros.context import make_context
from swarm_consensus.core.ros.participant import destroy_last_node
from swarm_consensus.msg import SwarmStatus

_STEP = 0.1  # s


@value
class ReadinessState:
    """
    Readiness of the swarm according to the statuses received so far.

    :param heard: robots that sent a status.
    :param silent: robots that sent no status.
    :param loading: inference nodes that do not advertise their topic yet.
    :param leader: leader of all robots that reported; empty if there is none or they disagree.
    :param elapsed: time spent waiting, s.
    :param astray: robots without a leader while all others follow the same one.
    :param guests: guest robots, which follow no leader, that are in contact with other robots.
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
        """Whether all nodes are ready and all robots follow the same leader."""
        guests_alone = bool(self.guests) and self.guests == self.heard
        return not self.silent and not self.loading and (bool(self.leader) or guests_alone)


def wait_until_ready(
    topics: Mapping[str, str],
    answers: Mapping[str, tuple[str, str]],
    patience: float,
    late: Callable[[ReadinessState], None],
    give_up: Callable[[ReadinessState], bool],
) -> ReadinessState:
    """
    Wait until all robots follow the same leader and every model is loaded.

    The domain and middleware are read from the environment, which must match the swarm's.

    :param topics: full name of each robot's `swarm_status` topic, by robot.
    :param answers: full names of each inference node's output topic and of the node, by node label.
    :param patience: interval at which `late` is called with the current state, s.
    :param give_up: polled periodically; returning True aborts the wait.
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
        # Best effort and volatile are compatible with any publisher QoS set in swarm.yaml.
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
    """Return whether the node with the given full name publishes on a topic."""
    return any(
        f'{info.node_namespace.rstrip("/")}/{info.node_name}' == name
        for info in node.get_publishers_info_by_topic(topic)
    )


def standing_of(
    topics: Mapping[str, str],
    heard: Mapping[str, SwarmStatus],
    loading: tuple[str, ...],
    elapsed: float,
) -> ReadinessState:
    """Return the swarm's readiness from the latest status of each robot."""
    members = {robot: status for robot, status in heard.items() if not status.guest}
    leaders = {status.leader for status in members.values()}
    parted = '' in leaders and len(leaders) == 2
    return ReadinessState(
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
