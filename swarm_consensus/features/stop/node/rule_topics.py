"""
rule_topics: publishes the `topic` of each rule of swarm.yaml as a std_msgs/Bool.

The value is true unless the subject has the rule's answer, as a lock of twist_mux expects. This is
a process of its own, so that it publishes true when consensus_node dies or hangs.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
import sys
import time
from typing import Any

from rclpy.clock import Clock, ClockType
from rclpy.node import Node
from std_msgs.msg import Bool

from swarm_consensus.core.ros.answer_messages import ANSWERS_DEPTH, answers_from_message
from swarm_consensus.core.ros.convert import decision_from_message
from swarm_consensus.core.ros.executor import node_main
from swarm_consensus.core.ros.managed import ManagedNode, StartError
from swarm_consensus.core.ros.parameters import NodeParameters
from swarm_consensus.core.ros.qos import reliable_qos
from swarm_consensus.features.stop.manifest import RULE_TOPICS
from swarm_consensus.features.stop.protocol.rule import AnswerRule
from swarm_consensus.features.stop.protocol.rule_answers import RuleAnswers
from swarm_consensus.features.stop.settings import (
    RULE_TOPICS_PARAMETERS,
    decode_rules,
    validate_rule_topics,
)
from swarm_consensus.msg import PresentAnswers

PERIOD_S = 0.1


def subscribe_to_answers(node: Node, answers: RuleAnswers) -> Any:
    """Return a subscription that keeps `answers` up to date."""

    def on_answers(message: PresentAnswers) -> None:
        try:
            repeat = answers_from_message(message, decision_from_message)
        except ValueError as error:
            node.get_logger().warning(f'invalid answers: {error}', throttle_duration_sec=10.0)
            return
        answers.on_repeat(repeat, time.monotonic_ns())

    qos = reliable_qos(ANSWERS_DEPTH)
    return node.create_subscription(PresentAnswers, 'answers', on_answers, qos)


class RuleTopicsNode(ManagedNode):
    """
    The lifecycle node; docs/acting.md describes it.

    :param arguments: passed to the rclpy node.
    """

    def __init__(self, **arguments: Any) -> None:
        super().__init__(RULE_TOPICS, **arguments)
        self._entities: list[Callable[[], object]] = []
        self._settings = NodeParameters(self, frozen=lambda: bool(self._entities))
        values = self._settings.declare(RULE_TOPICS_PARAMETERS)
        self._settings.warn_of_unknown()
        self.autostart = bool(values['autostart'])
        self._locks: dict[AnswerRule, Any] = {}
        self._active = False

    def configure(self) -> None:
        values: Mapping[str, Any] = self._settings.values
        try:
            validate_rule_topics(values)
        except ValueError as error:
            raise StartError(str(error)) from None
        rules = decode_rules(values['rules'])
        self._answers = RuleAnswers(rules)
        subscription = subscribe_to_answers(self, self._answers)
        self._entities.append(lambda: self.destroy_subscription(subscription))
        # A latched false would outlast this node.
        qos = reliable_qos(1)
        self._locks = {rule: self.create_publisher(Bool, rule.topic, qos) for rule in rules}
        clock = Clock(clock_type=ClockType.STEADY_TIME)
        timer = self.create_timer(PERIOD_S, self._on_timer, clock=clock)
        self._entities.append(lambda: self.destroy_timer(timer))

    def activate(self) -> None:
        self._active = True

    def deactivate(self) -> None:
        self._active = False
        for publisher in self._locks.values():
            publisher.publish(Bool(data=True))

    def release(self) -> None:
        while self._entities:
            self._entities.pop()()
        while self._locks:
            self.destroy_publisher(self._locks.popitem()[1])

    def _on_timer(self) -> None:
        if not self._active:
            return
        for rule, publisher in self._locks.items():
            cause = self._answers.cause(rule, time.monotonic_ns())
            publisher.publish(Bool(data=cause is not None))


def main(arguments: Sequence[str] | None = None) -> int:
    """Run rule_topics; returns the exit code."""
    return node_main(RuleTopicsNode, RULE_TOPICS, __doc__, RULE_TOPICS_PARAMETERS, arguments)


if __name__ == '__main__':
    sys.exit(main())
