"""
The topic `answers`, by which consensus_node says that its answers are still valid.

While it has a subscriber, a steady timer asks the runtime for repeats. Only the runtime's own
thread answers, so a loop that hangs or waits for its disk says nothing.
"""

from __future__ import annotations

import time
from typing import ClassVar

from rclpy.clock import Clock, ClockType
from rclpy.event_handler import PublisherEventCallbacks, QoSPublisherMatchedInfo

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.answers.present_answers import (
    REPEAT_PERIOD_NS,
    AnswersRepeated,
    RepeatAnswers,
)
from swarm_consensus.core.decide.policy.policy import Policies
from swarm_consensus.core.loop.driver import Driver
from swarm_consensus.core.ros.answer_messages import ANSWERS_DEPTH, answers_to_message
from swarm_consensus.core.ros.node.belief_topics import INPUTS_WAITING_MAX
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.core.ros.qos import reliable_qos
from swarm_consensus.msg import PresentAnswers


class AnswerTopic(NodePart):
    """Node part that publishes the present answers."""

    outputs: ClassVar[tuple[type, ...]] = (AnswersRepeated,)

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._name_conflicts = context.name_conflicts
        self._policies = Policies(context.config.policies)
        self._has_subscriber = False
        self._has_new_subscriber = False
        self._timer = self._node.create_timer(
            REPEAT_PERIOD_NS / SECOND,
            self._on_timer,
            clock=Clock(clock_type=ClockType.STEADY_TIME),
            autostart=False,
        )
        self._destroyers.append(lambda: self._node.destroy_timer(self._timer))
        self._publisher = self._advertise(
            PresentAnswers,
            'answers',
            reliable_qos(ANSWERS_DEPTH),
            event_callbacks=PublisherEventCallbacks(matched=self._on_matched),
        )

    def begin(self, driver: Driver) -> None:
        """Serve the subscribers that are already there, such as those from before a restart."""
        super().begin(driver)
        self._on_subscribers_changed(self._publisher.get_subscription_count())

    def deliver(self, output: AnswersRepeated) -> None:
        """Publish answers, if anybody still listens."""
        if self._has_subscriber:
            stamp = self._node.get_clock().now().to_msg()
            # The runtime's clock may be that of a simulation.
            message = answers_to_message(output, self._policies, stamp, time.monotonic_ns())
            self._publisher.publish(message)

    def _on_matched(self, info: QoSPublisherMatchedInfo) -> None:
        # The changes in `info` leave out a subscriber that was there before the publisher.
        self._on_subscribers_changed(info.current_count)

    def _on_subscribers_changed(self, count: int) -> None:
        self._has_subscriber = count > 0
        if self._has_subscriber:
            self._has_new_subscriber = True
            self._timer.reset()
            self._request_repeat()

    def _on_timer(self) -> None:
        if self._has_subscriber:
            self._request_repeat()
        else:
            self._timer.cancel()

    def _request_repeat(self) -> None:
        driver = self._driver
        if driver is None or driver.waiting >= INPUTS_WAITING_MAX or self._name_conflicts.fenced:
            return
        driver.put(RepeatAnswers(self._has_new_subscriber))
        self._has_new_subscriber = False
