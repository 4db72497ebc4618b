"""The subscriptions and timers of one watch of decisions."""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
import inspect
import math
import time
from typing import Any

from rclpy.callback_groups import CallbackGroup
from rclpy.clock import Clock, ClockType
from rclpy.timer import Timer

from swarm_consensus.core.base.backlog import Backlog
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.client.calls import TICK_S
from swarm_consensus.core.client.connection import RobotConnection
from swarm_consensus.core.client.decision_messages import decision_from
from swarm_consensus.core.client.decision_watch.changes import is_proposed_value
from swarm_consensus.core.client.decision_watch.selectors import DecisionSelector
from swarm_consensus.core.client.decision_watch.watched_answers import WatchedAnswers, WatchStart
from swarm_consensus.core.client.robot_topics import guarded
from swarm_consensus.core.client.values import Decision, with_stamp
from swarm_consensus.core.client.watches import Perishable, Watch, matches
from swarm_consensus.core.decide.answers.held_answers import AnswerSource, HeldAnswer
from swarm_consensus.core.ros.answer_messages import ANSWERS_DEPTH, answers_from_message
from swarm_consensus.msg import Decision as DecisionMessage
from swarm_consensus.msg import PresentAnswers

# Matches the number of decisions that consensus_node keeps for late subscribers by default.
DECISIONS_DEPTH = 100
# After this long without a response, the client checks whether the robot is reachable at all.
DIAGNOSE_AFTER_S = 3.0
EXPIRY_PERIOD_NS = 100 * MILLISECOND

_Receive = Callable[[Perishable[Decision]], Any]


def unless_outdated(callback: Callable[[Decision], Any]) -> _Receive:
    """Wrap a program's function or coroutine function, whose earlier calls may have taken long."""

    async def receive_async(decision: Perishable[Decision]) -> None:
        if not decision.skip_if_outdated():
            await callback(decision.value)

    def receive(decision: Perishable[Decision]) -> None:
        if not decision.skip_if_outdated():
            callback(decision.value)

    return receive_async if inspect.iscoroutinefunction(callback) else receive


def watch_decisions(
    connection: RobotConnection,
    selector: DecisionSelector,
    callback: _Receive,
    group: CallbackGroup,
    *,
    subject: str,
    start: WatchStart,
    answered_only: bool,
) -> Watch:
    """
    Call a function with each decision, expiry and return on a subject.

    :param callback: function or coroutine function; called in `group`.
    """
    watch = _DecisionWatch(connection, selector, subject, start, answered_only)
    return connection.add_watch(watch.begin(callback, group))


class _DecisionWatch:
    """The callbacks of a watch. Each returns what the program is given."""

    def __init__(
        self,
        connection: RobotConnection,
        selector: DecisionSelector,
        subject: str,
        start: WatchStart,
        answered_only: bool,
    ) -> None:
        self._connection = connection
        self._selector = selector
        self._subject = subject
        self._start = start
        self._answered_only = answered_only
        self._answers = WatchedAnswers(start, selector.is_after_start)
        self._known = connection.topics.skip_unknown(decision_from, 'a decision')
        self._diagnose_at_s = time.monotonic() + DIAGNOSE_AFTER_S
        self._backlog = Backlog(time.monotonic_ns())
        self._measured_source: AnswerSource | None = None

    def begin(self, callback: _Receive, group: CallbackGroup) -> Callable[[], None]:
        """Create the entities, and return a function that destroys them."""
        node = self._connection.node
        topics = self._connection.topics

        def timer(period_s: float, select: Callable[[], list[Perishable[Decision]]]) -> Timer:
            # A steady clock also runs while a simulation is paused.
            clock = Clock(clock_type=ClockType.STEADY_TIME)
            forward = guarded(_forward_each(select, callback))
            return node.create_timer(period_s, forward, callback_group=group, clock=clock)

        expiry_timer = timer(EXPIRY_PERIOD_NS / SECOND, self._on_expiry_check)
        # Poll with a timer: responses arrive in the client's group, but `callback` runs in its own.
        self._poll_timer = timer(TICK_S, self._on_poll)
        unsubscribers = [
            topics.subscribe(
                DecisionMessage,
                'decision',
                _forward_each(self._on_decision, callback),
                group,
                depth=DECISIONS_DEPTH,
                past=self._start is not WatchStart.NOTHING,
                moved=self._selector.on_failover,
            ),
            topics.subscribe(
                PresentAnswers,
                'answers',
                _forward_each(self._on_answers, callback),
                group,
                depth=ANSWERS_DEPTH,
                latched=False,
            ),
        ]

        def stop() -> None:
            for unsubscribe in unsubscribers:
                unsubscribe()
            node.destroy_timer(self._poll_timer)
            node.destroy_timer(expiry_timer)
            self._selector.close()

        return stop

    def _on_decision(self, message: DecisionMessage) -> list[Perishable[Decision]]:
        decision = self._convert(message)
        if decision is None or not (self._start is WatchStart.PAST or is_proposed_value(decision)):
            return []
        self._selector.on_decision(decision)
        selected = self._selector.step()
        if self._selector.is_waiting:
            self._poll_timer.reset()
        return self._give(self._answers.on_decisions(selected, time.monotonic_ns()))

    def _on_poll(self) -> list[Perishable[Decision]]:
        selected = self._selector.step()
        if not self._selector.is_waiting:
            # Cancel a timer only from its own callback; see open_calls.py.
            self._poll_timer.cancel()
        elif time.monotonic() > self._diagnose_at_s:
            self._diagnose_at_s = math.inf
            self._warn_of_vendor_mismatch()
        return self._give(self._answers.on_decisions(selected, time.monotonic_ns()))

    def _on_answers(self, message: PresentAnswers) -> list[Perishable[Decision]]:
        now_ns = time.monotonic_ns()
        waited_ns = self._backlog.note_running(now_ns, EXPIRY_PERIOD_NS)
        source = (message.robot, message.incarnation)
        if source == self._measured_source or not waited_ns:
            # A prompt message is the measure for the delay of all later ones.
            self._measured_source = source
            waited_ns = 0
        repeat = answers_from_message(message, self._convert)
        return self._give(self._answers.on_repeat(repeat, now_ns, waited_ns))

    def _on_expiry_check(self) -> list[Perishable[Decision]]:
        now_ns = time.monotonic_ns()
        self._backlog.note_running(now_ns, EXPIRY_PERIOD_NS)
        return self._give(self._answers.take_due(now_ns))

    def _convert(self, message: DecisionMessage) -> Decision | None:
        return self._known(message) if matches(message.subject, self._subject) else None

    def _give(self, answers: list[HeldAnswer]) -> list[Perishable[Decision]]:
        return [
            self._perishable(held)
            for held in answers
            if held.decision.status.answered or held.decision.expired or not self._answered_only
        ]

    def _perishable(self, held: HeldAnswer) -> Perishable[Decision]:
        decision = held.decision
        if not isinstance(decision, Decision):
            # An expiry by the program's own clock.
            decision = with_stamp(decision, self._connection.node.get_clock().now().nanoseconds)
        return Perishable(decision, lambda: held.skip_if_outdated(time.monotonic_ns()))

    def _warn_of_vendor_mismatch(self) -> None:
        if why := self._connection.vendor_mismatch():
            self._connection.node.get_logger().warning(
                f'{self._connection.namespace} cannot be queried for its current decisions: {why}'
            )


def _forward_each(
    select: Callable[..., list[Perishable[Decision]]], callback: _Receive
) -> Callable[..., object]:
    """Return a ROS callback that passes each decision that `select` returns to `callback`."""

    async def forward_async(*arguments: object) -> None:
        for decision in select(*arguments):
            await callback(decision)

    def forward(*arguments: object) -> None:
        for decision in select(*arguments):
            callback(decision)

    # rclpy inspects the function to choose its arguments, and to detect a coroutine.
    return wraps(select)(forward_async if inspect.iscoroutinefunction(callback) else forward)
