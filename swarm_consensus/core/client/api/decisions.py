"""Client methods for subjects: propose values, give measurements, read and watch decisions."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from functools import partial
from typing import TypeVar

from rclpy.callback_groups import CallbackGroup
from rclpy.task import Future

from swarm_consensus.action import Decide
from swarm_consensus.core.base.bounds import TEXT_CHARACTERS_MAX
from swarm_consensus.core.base.reasons import TEXT_TOO_LONG, match_reason
from swarm_consensus.core.client.api.measurements import MEASUREMENTS_DEPTH, measurement_message
from swarm_consensus.core.client.attempts import Resend
from swarm_consensus.core.client.calls import DISCOVERY_TIMEOUT_S, GoalCall, ShortcutGoalCall
from swarm_consensus.core.client.connection import RobotConnection
from swarm_consensus.core.client.decision_messages import decision_from, reading_from
from swarm_consensus.core.client.decision_watch.selectors import (
    DecisionSelector,
    NewDecisionSelector,
    PastDecisionSelector,
)
from swarm_consensus.core.client.given import as_bytes, checked_text, octets
from swarm_consensus.core.client.limits import Measure, measure_request_id, measure_text
from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.twins import Twin, awaited, iterated, service_twin
from swarm_consensus.core.client.values import (
    Decision,
    Progress,
    Reading,
    awaited_decision,
    reading_of,
    with_stamp,
)
from swarm_consensus.core.client.watches import Perishable, Watch, WatchIterator, as_subscription
from swarm_consensus.core.decide.beliefs.messages import DecisionReadRequest, ProposeRequest
from swarm_consensus.core.decide.values.types import ANY_REVISION, Level, Status, no_answer
from swarm_consensus.core.loop.values.events import RobotStatus
from swarm_consensus.core.ros.convert import status_from_message
from swarm_consensus.core.ros.patches.polling_future import PollingFuture
from swarm_consensus.core.ros.same_fields import from_message
from swarm_consensus.core.settings.size_limits import VALUE
from swarm_consensus.msg import SwarmStatus
from swarm_consensus.srv import Propose, Read

T = TypeVar('T')


class _ProposalFailover:
    """
    Allows a proposal to be resent to another robot once its subject is known to be committed.

    At the level AGREED, two robots would both apply it.
    """

    def __init__(self, connection: RobotConnection, subject: str) -> None:
        self._connection = connection
        self._subject = subject
        self._level = 0

    def __call__(self, resend: Callable[[], None]) -> bool:
        def learn(answer: Future) -> None:
            decision = answer.result().decision if answer.done() else None
            # Other refusals, such as that of an inactive node, do not know the subject's level.
            if not self._level and decision and match_reason(TEXT_TOO_LONG, decision.reason):
                self._level = decision.level
                resend()

        # Robots refuse an id of this length, and the refusal names the level.
        probe = Propose.Request(subject=self._subject, request_id='?' * (TEXT_CHARACTERS_MAX + 1))
        for client in () if self._level else self._connection.service_clients(Propose, 'propose'):
            if client.service_is_ready():
                client.call_async(probe).add_done_callback(learn)
        return self._level == Level.COMMITTED


class DecisionMethods(ClientMethods):
    """`SwarmClient` methods for the subjects that the swarm decides."""

    # -- requests ----------------------------------------------------------------------------------

    def propose(
        self,
        subject: str,
        choice: str,
        value: bytes | str = b'',
        *,
        expected_revision: int = ANY_REVISION,
        timeout: float = 2.0,
        request_id: str = '',
    ) -> PollingFuture[Decision]:
        """
        Propose a value for a subject, and wait for the decision.

        :param choice: the proposed value as a short text.
        :param value: additional bytes, opaque to the swarm; a string is sent as UTF-8.
        :param expected_revision: accept the proposal only if the subject has this revision; 0 means
            not yet decided.
        :param timeout: seconds until the status becomes NO_QUORUM or UNKNOWN.
        :param request_id: a proposal is applied once per id, however often it is sent; empty
            generates a new id. After UNKNOWN, retry with the same id.
        :returns: the `Decision`; if REFUSED, the current decision with the reason.
        """
        request_id = self._connection.request_id(request_id)
        return self._connection.ask(
            Propose,
            'propose',
            lambda: Propose.Request(
                subject=subject,
                choice=choice,
                value=octets(value),
                expected_revision=expected_revision,
                request_id=request_id,
            ),
            value=lambda timeout_ns: ProposeRequest(
                key=0,
                subject=subject,
                choice=choice,
                value=as_bytes(value),
                expected_revision=expected_revision,
                request_id=request_id,
                timeout_ns=timeout_ns,
            ),
            result=lambda stamped: with_stamp(stamped.response.decision, stamped.stamp_ns),
            measure=_measure_proposal,
            convert=lambda response: decision_from(response.decision),
            otherwise=lambda why: _unknown(subject, f'{why}; it may yet be decided'),
            timeout=timeout,
            retry=Resend.ANY_ROBOT,
            may_fail_over=self._failover_rule(subject)
            if expected_revision == ANY_REVISION
            else None,
        )

    def _failover_rule(self, subject: str) -> _ProposalFailover | None:
        several = self._connection.robots.can_fail_over
        return _ProposalFailover(self._connection, subject) if several else None

    def measure(
        self,
        subject: str,
        values: Mapping[str, float],
        deviation: float | Mapping[str, float],
        *,
        age: float = 0.0,
    ) -> PollingFuture[None]:
        """
        Give this robot's measurement of a subject of numbers; it replaces the previous one.

        The robot does not acknowledge it. Its log and `swarm top` report a wrong subject or name.

        :param values: the value of each of the subject's `numbers`, by name.
        :param deviation: the standard deviation of the error: one for all values, or one by name.
        :param age: seconds since the sensor took the data.
        :raises ValueError: a value is not finite, a deviation is not positive, or the client has
            several robots.
        :raises RobotNotFoundError: the robot does not run, or has no subject of numbers.
        """
        now_ns = self._connection.node.get_clock().now().nanoseconds
        message = measurement_message(subject, values, deviation, age_s=age, now_ns=now_ns)
        hint = 'does the robot run, and does its swarm.yaml have a subject with `numbers`?'
        return self._connection.deliver('measurement', message, MEASUREMENTS_DEPTH, hint)

    def decide(
        self,
        subject: str,
        *,
        revision_min: int = 1,
        timeout: float = 10.0,
        on_progress: Callable[[Progress], object] | None = None,
    ) -> PollingFuture[Decision]:
        """
        Wait until the swarm has decided a subject, or until an expired decision returns.

        :param revision_min: lowest revision to wait for.
        :param timeout: seconds until the status becomes UNDECIDED, NO_QUORUM or UNKNOWN.
        :param on_progress: called when the evidence on the subject changes.
        :returns: the `Decision`; cancel the call to stop waiting.
        """
        feedback = None
        if on_progress is not None:
            report = on_progress

            def feedback(message: Decide.Feedback) -> None:
                report(from_message(Progress, message))

        def read_locally(left_s: float) -> PollingFuture[Decision | None]:
            return self._read(
                subject,
                1,
                1,
                False,
                left_s,
                lambda reading: awaited_decision(reading, revision_min),
            )

        # A read on the local channel costs a tenth of a goal.
        is_local = bool(subject) and self._connection.has_channel(Read, 'read')
        return self._connection.send_goal(
            Decide,
            'decide',
            Decide.Goal(subject=subject, revision_min=revision_min),
            convert=lambda result: decision_from(result.decision),
            otherwise=lambda why: _unknown(subject, why),
            rejected=lambda why: _no_answer(subject, Status.REFUSED, why),
            feedback=feedback,
            timeout=timeout,
            call=partial(ShortcutGoalCall, read_locally) if is_local else GoalCall,
        )

    def read(
        self, subject: str, *, linearizable: bool = True, timeout: float = 2.0
    ) -> PollingFuture[Reading]:
        """
        Read the current decision on a subject, with the present age of its evidence.

        :param linearizable: True includes every decision acknowledged before the call; False
            returns this robot's local state immediately, even without a quorum.
        :param timeout: seconds until the status becomes NO_QUORUM or UNKNOWN.
        :returns: the `Reading`.
        :raises ValueError: empty subject.
        """
        if not subject:
            raise ValueError('the subject is empty; read_log() reads all subjects')
        return self._read(subject, 1, 1000, linearizable, timeout, lambda reading: reading)

    def read_log(
        self,
        from_index: int = 1,
        count_max: int = 1000,
        *,
        linearizable: bool = True,
        timeout: float = 2.0,
    ) -> PollingFuture[Reading]:
        """
        Read decisions in log order, as they were made; only `read` tells if one has expired.

        :param from_index: first log index to read; for the next page, the last decision's index +
            1.
        :returns: the `Reading`.
        """
        return self._read('', from_index, count_max, linearizable, timeout, lambda reading: reading)

    def _read(
        self,
        subject: str,
        from_index: int,
        count_max: int,
        linearizable: bool,
        timeout: float,
        finish: Callable[[Reading], T],
    ) -> PollingFuture[T]:
        return self._connection.ask(
            Read,
            'read',
            lambda: Read.Request(
                subject=subject,
                from_index=from_index,
                count_max=count_max,
                linearizable=linearizable,
            ),
            value=lambda timeout_ns: DecisionReadRequest(
                key=0,
                subject=subject,
                from_index=from_index,
                count_max=count_max,
                linearizable=linearizable,
                timeout_ns=timeout_ns,
            ),
            measure=lambda _: [measure_text('the subject', subject, TEXT_CHARACTERS_MAX)],
            result=lambda stamped: finish(reading_of(subject, stamped)),
            convert=lambda response: finish(reading_from(subject, response)),
            otherwise=lambda why: finish(
                Reading(
                    subject, Status.UNKNOWN, why, applied_index=0, applied_digest='', decisions=()
                )
            ),
            timeout=timeout,
            retry=Resend.READ,
        )

    def status(self, *, timeout: float = DISCOVERY_TIMEOUT_S) -> PollingFuture[RobotStatus]:
        """
        Read the status of the swarm, as the robot sees it.

        :param timeout: seconds until `RobotNotFoundError` is raised.
        :returns: the `RobotStatus`.
        """
        return self._connection.read_latched(
            SwarmStatus, 'swarm_status', status_from_message, timeout
        )

    # -- watching -----------------------------------------------------------------------------

    def on_decision(
        self,
        subject: str,
        callback: Callable[[Decision], object],
        *,
        past: bool | None = None,
        answered_only: bool = True,
    ) -> Watch:
        """
        Call a function with the current decision on a subject, and with each new one.

        It is also called when the decision expires (`decision.expired`; the status is UNDECIDED and
        the choice is empty), and when it returns. A decision that can expire also does so if the
        robot is silent for 3 s, by this program's own clock.

        :param subject: subject to watch, including instances such as 'sign/7' for 'sign'; empty for
            all.
        :param callback: function or coroutine function; runs in the default callback group of the
            node.
        :param past: True starts with all decisions that the robot still publishes, oldest first;
            False delivers only new ones; None starts with every current decision.
        :param answered_only: skip decisions without an answer, such as NO_QUORUM. An expiry is
            never skipped.
        :returns: the subscription; `close()` ends it.
        """
        group = self._connection.node.default_callback_group
        from swarm_consensus.core.client.decision_watch.subscriptions import unless_outdated

        receive = unless_outdated(callback)
        return self._watch_decisions(receive, group, subject, past, answered_only)

    def decisions(
        self, subject: str = '', *, past: bool | None = None, answered_only: bool = True
    ) -> WatchIterator[Decision]:
        """
        Iterate over decisions as they arrive; see `on_decision` for the parameters.

        :raises OverrunError: during iteration, if the program is too slow; use `read_log` to catch
            up.
        """
        return self._connection.open_stream(
            lambda push, group: self._watch_decisions(push, group, subject, past, answered_only)
        )

    def _watch_decisions(
        self,
        callback: Callable[[Perishable[Decision]], object],
        group: CallbackGroup,
        subject: str,
        past: bool | None,
        answered_only: bool,
    ) -> Watch:
        # A program that watches nothing does not load these.
        from swarm_consensus.core.client.decision_watch.in_force import CurrentDecisionSelector
        from swarm_consensus.core.client.decision_watch.subscriptions import watch_decisions
        from swarm_consensus.core.client.decision_watch.watched_answers import WatchStart

        self._connection.check_open()
        subject = checked_text(subject)
        selector: DecisionSelector
        if past is None:
            selector = CurrentDecisionSelector(self, subject)
            start = WatchStart.PRESENT
        elif past:
            selector = PastDecisionSelector()
            start = WatchStart.PAST
        else:
            selector = NewDecisionSelector(self)
            start = WatchStart.NOTHING
        return watch_decisions(
            self._connection,
            selector,
            callback,
            group,
            subject=subject,
            start=start,
            answered_only=answered_only,
        )

    def on_status(self, callback: Callable[[RobotStatus], object]) -> Watch:
        """Call a function with the status of the swarm whenever it changes."""
        return self._watch_status(callback, self._connection.node.default_callback_group)

    def statuses(self) -> WatchIterator[RobotStatus]:
        """
        Iterate over changes of the swarm status; a slow reader gets only the latest.
        """
        return self._connection.open_stream(self._watch_status, newest_only=True)

    def _watch_status(
        self, callback: Callable[[RobotStatus], object], group: CallbackGroup
    ) -> Watch:
        receive = as_subscription(callback, status_from_message)
        return self._connection.subscribe(SwarmStatus, 'swarm_status', receive, group, depth=1)


class AsyncioDecisionMethods(Twin):
    """`DecisionMethods` for asyncio programs."""

    propose = service_twin(DecisionMethods.propose)
    measure = awaited(DecisionMethods.measure)
    decide = service_twin(DecisionMethods.decide)
    read = service_twin(DecisionMethods.read)
    read_log = service_twin(DecisionMethods.read_log)
    status = awaited(DecisionMethods.status)
    decisions = iterated(DecisionMethods.decisions)
    statuses = iterated(DecisionMethods.statuses)


def _unknown(subject: str, reason: str) -> Decision:
    return _no_answer(subject, Status.UNKNOWN, reason)


def _no_answer(subject: str, status: Status, reason: str) -> Decision:
    return with_stamp(no_answer(subject, Level.COMMITTED, status, reason))


def _measure_proposal(request: Propose.Request) -> Iterator[Measure]:
    yield measure_text('the subject', request.subject, TEXT_CHARACTERS_MAX)
    yield measure_text('the choice', request.choice, TEXT_CHARACTERS_MAX)
    yield 'the value', len(request.value), VALUE
    yield measure_request_id(request)
