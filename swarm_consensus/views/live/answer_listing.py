"""
Lists the answers that are in force, by a short subscription to one robot's topic `answers`.

The topic `decision` keeps only its last messages, so a new observer misses a steady answer there.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
import time
from typing import Any

from rclpy.node import Node

from swarm_consensus.core.ros.qos import reliable_qos
from swarm_consensus.msg import Decision, PresentAnswers
from swarm_consensus.views.live.graph import MESSAGES, topics_of
from swarm_consensus.views.live.robot_nodes import RobotNode
from swarm_consensus.views.subjects import SUBJECTS_MAX

# A robot sends a new subscriber all its answers at once, or after a boot when it has caught up.
LISTENING_S = 4.0
DEPTH = 10


class AnswerListing:
    """
    Asks each robot that becomes the followed one; use it in the node's default callback group.

    :param receive: called with each answer.
    """

    def __init__(self, node: Node, receive: Callable[[RobotNode, Decision], None]) -> None:
        self._node = node
        self._receive = receive
        self._listed: tuple[RobotNode, int] | None = None
        self._subscription: Any = None
        self._subjects: set[str] = set()
        self._first_s: float | None = None

    def follow(self, robot: RobotNode, incarnation: int) -> None:
        """List the answers of a boot, unless that was just done. Call this periodically."""
        if self._listed is not None and self._listed[0] is robot and self._listed[1] == incarnation:
            return
        topics = topics_of(self._node, robot.name, robot.namespace)
        kind = MESSAGES + PresentAnswers.__name__
        topic = next((name for name in topics if topics[name] == kind), None)
        if topic is None:
            return
        self.close()
        self._listed = robot, incarnation
        self._subscription = self._node.create_subscription(
            PresentAnswers, topic, partial(self._on_answers, robot), reliable_qos(DEPTH)
        )

    def end_if_complete(self) -> None:
        """End the subscription once the view is full, or the robot has had time for a round."""
        is_over = self._first_s is not None and time.monotonic() - self._first_s > LISTENING_S
        if is_over or len(self._subjects) >= SUBJECTS_MAX:
            self.close()

    def close(self) -> None:
        """End the subscription."""
        if self._subscription is not None:
            self._node.destroy_subscription(self._subscription)
        self._subscription = None
        self._subjects.clear()
        self._first_s = None

    def _on_answers(self, robot: RobotNode, message: PresentAnswers) -> None:
        self._first_s = self._first_s or time.monotonic()
        for answer in message.answers:
            subject = answer.decision.subject
            if subject not in self._subjects and len(self._subjects) < SUBJECTS_MAX:
                self._subjects.add(subject)
                self._receive(robot, answer.decision)
