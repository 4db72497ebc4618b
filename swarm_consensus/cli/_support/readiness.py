"""
The readiness check of `swarm up`, a process that ends when the nodes are ready.

Each robot reports its readiness in `swarm_status`, and each inference node advertises its topic
once its model is loaded.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
import json
from pathlib import Path
import signal
import sys

import msgspec
import rclpy
from rclpy.executors import SingleThreadedExecutor
from rclpy.node import Node
from rclpy.qos import DurabilityPolicy, QoSProfile, ReliabilityPolicy

from swarm_consensus.cli._support.run_plan import STATE_PREFIX, ReadinessState
from swarm_consensus.core.base.reasons import CANNOT_START
from swarm_consensus.core.ros.context import make_context
from swarm_consensus.core.ros.patches.catalog import UnknownPatchError
from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_consensus.core.ros.processes.supervision import EXIT_CONFIGURATION
from swarm_consensus.msg import SwarmStatus

_STEP = 0.1  # s


def watch(topics: Mapping[str, str], answers: Mapping[str, tuple[str, str]]) -> None:
    """
    Print each change of the readiness, until it is complete or a blocked signal is pending.

    The domain and middleware are read from the environment, which must match the swarm's.

    :param topics: full name of each robot's `swarm_status` topic, by robot.
    :param answers: full names of each inference node's output topic and of the node, by node label.
    """
    heard: dict[str, SwarmStatus] = {}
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
        printed = None
        while not signal.sigpending():
            for label in [each for each, names in loading.items() if _offers(node, *names)]:
                del loading[label]
            readiness = readiness_of(topics, heard, tuple(loading))
            if readiness != printed:
                printed = readiness
                sys.stdout.write(f'{STATE_PREFIX}{msgspec.json.encode(readiness).decode()}\n')
            if readiness.complete:
                break
            executor.spin_once(timeout_sec=_STEP)
        executor.shutdown()
        destroy_last_node(node)
    finally:
        rclpy.shutdown(context=context)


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


def readiness_of(
    topics: Mapping[str, str], heard: Mapping[str, SwarmStatus], loading: tuple[str, ...]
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
        astray=tuple(robot for robot in members if parted and not heard[robot].leader)
        if len(heard) == len(topics)
        else (),
        guests=tuple(
            robot
            for robot in topics
            if robot in heard and heard[robot].guest and len(heard[robot].alive) > 1
        ),
    )


def main() -> int:
    """Watch the nodes that the file on the command line names."""
    try:
        watch(**json.loads(Path(sys.argv[1]).read_bytes()))
    except UnknownPatchError as error:
        print(CANNOT_START.format(reason=error), file=sys.stderr)
        return EXIT_CONFIGURATION
    return 0


if __name__ == '__main__':
    sys.exit(main())
