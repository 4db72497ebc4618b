"""
Filter that starts a watch with the current proposed value of each subject, followed by new ones.

A robot also publishes past decisions: those still held by its topic and, after a reboot, all in its
log. The topic alone does not show which are still current. The client therefore queries the robot's
log index and clock at the start of the watch, and the current decision on each subject. A newly
started robot does not know its log yet, so a linearizable read is used there.

The revisions of a forgotten instance restart. If such a message may be a past one, the subject is
read instead.
"""

from __future__ import annotations

from collections import OrderedDict, deque
from itertools import islice
from typing import Protocol

from rclpy.task import Future

from swarm_consensus.core.client.decision_watch.changes import (
    TRACKED_SUBJECTS_MAX,
    is_fresh_first,
    is_proposed_value,
    may_be_forgotten,
)
from swarm_consensus.core.client.decision_watch.forwarded_answer import ForwardedAnswer
from swarm_consensus.core.client.values import Decision, Reading
from swarm_consensus.core.client.watches import BACKLOG_MAX
from swarm_consensus.core.decide.values import types
from swarm_consensus.core.decide.values.revisions import position
from swarm_consensus.core.decide.values.types import Level, Status
from swarm_consensus.core.loop.values.client_errors import RobotNotFoundError
from swarm_consensus.core.loop.values.events import RobotStatus

# A linearizable read needs a quorum; after this timeout, the robot's local state is used.
QUORUM_TIMEOUT_S = 1.0
PENDING_READS_MAX = 100


class Reader(Protocol):
    """The client methods that a watch needs."""

    def status(self) -> Future[RobotStatus]:
        """Read the status of the swarm, as the robot sees it."""

    def read(self, subject: str, *, linearizable: bool = True) -> Future[Reading]:
        """Read the current decision on a subject."""

    def read_log(
        self,
        from_index: int = 1,
        count_max: int = 1000,
        *,
        linearizable: bool = True,
        timeout: float = 2.0,
    ) -> Future[Reading]:
        """Read decisions in log order."""


class CurrentDecisionSelector:
    """
    Selects the proposed values for one watch, dropping past ones that have been superseded.

    All methods are called in one callback group. `step` processes the robot's responses.

    :param subject: subject to watch; its decision is read even if the robot no longer publishes it.
        Empty watches all subjects.
    """

    def __init__(self, reader: Reader, subject: str) -> None:
        self._reader = reader
        self._subject = subject
        # Start time of the watch on the robot's clock; None until known.
        self._started_ns: int | None = None
        # Decisions up to this log index count as past; None until known.
        self._past_index: int | None = None
        self._log_read: Future[Reading] | None = None
        self._linearizable = False
        # Status request that shows whether the robot knows the log; None once handled.
        self._status_read: Future[RobotStatus] | None = reader.status()
        # Subjects to read and pending reads, each with whether the read is linearizable.
        self._due_reads: dict[str, bool] = {}
        self._pending_reads: dict[str, tuple[Future[Reading], bool]] = {}
        self._forwarded: OrderedDict[str, ForwardedAnswer] = OrderedDict()
        # Highest log index among the subjects that were evicted from `_forwarded`.
        self._evicted_index = 0
        self._has_failed_over = False
        self._queued: deque[Decision] = deque(maxlen=BACKLOG_MAX)
        if subject:
            # A single read returns both the log index and the decision atomically.
            self._log_read = reader.read(subject, linearizable=False)
        else:
            self._request_log_index(linearizable=False)

    @property
    def is_waiting(self) -> bool:
        """Whether a request is pending, so `step` must be called again."""
        return self._log_read is not None or bool(self._pending_reads or self._due_reads)

    def close(self) -> None:
        """Cancel the pending requests."""
        reads = [request for request, _ in self._pending_reads.values()]
        for request in (self._log_read, self._status_read, *reads):
            if request is not None:
                request.cancel()

    def is_after_start(self, decision: types.Decision) -> bool:
        """Return whether a decision is known to be newer than the watch."""
        return self._past_index is not None and decision.index > self._past_index

    def on_failover(self) -> None:
        """Note a failover; any thread may call this."""
        self._has_failed_over = True

    def on_decision(self, decision: Decision) -> None:
        """Queue a proposed value that the robot has published."""
        self._queued.append(decision)
        if self._past_index is None and self._log_read is None:
            # The robot was unreachable at the last request but is back, so retry.
            self._request_log_index()

    def step(self) -> list[Decision]:
        """Return the decisions that are ready to forward, in order."""
        selected: list[Decision] = []
        self._follow_failover()
        self._poll_log_index(selected)
        for subject, (request, linearizable) in list(self._pending_reads.items()):
            if request.done():
                self._pending_reads.pop(subject)
                self._on_reading(
                    subject, self._reading_of(request), selected, linearizable=linearizable
                )
        held = list(self._queued)
        self._queued.clear()
        behind: set[str] = set()
        for decision in held:
            passes = None if decision.subject in behind else self._should_forward(decision)
            if passes is None:
                behind.add(decision.subject)
                self._queued.append(decision)
            elif passes:
                selected.append(decision)
        self._send_reads()
        return selected

    def _follow_failover(self) -> None:
        """Drop the read timestamps, because they come from another robot's clock."""
        if self._has_failed_over:
            self._has_failed_over = False
            for forwarded in self._forwarded.values():
                forwarded.has_failed_over = True
                forwarded.read_ns = None

    def _should_forward(self, decision: Decision) -> bool | None:
        """Return whether to forward a decision, or None if that is not known yet."""
        subject = decision.subject
        past = self._started_ns is None or decision.stamp_ns <= self._started_ns
        if decision.level is Level.COMMITTED:
            if self._past_index is None:
                return None
            past = decision.index <= self._past_index
        forwarded = self._forwarded.get(subject)
        if forwarded is None:
            if 0 < decision.index <= self._evicted_index:
                return False
            if past:
                if subject not in self._pending_reads:
                    self._schedule_read(subject)
                return None
            forwarded = self._track_subject(subject)
        if not self._is_new(decision, forwarded):
            return False
        self._record_forwarded(decision, forwarded)
        if subject in self._pending_reads:
            # The response may be older than this message.
            request, _ = self._pending_reads.pop(subject)
            request.cancel()
            self._schedule_read(subject)
        return True

    def _is_new(self, decision: Decision, forwarded: ForwardedAnswer) -> bool:
        """Return whether a message is certainly news; read its subject if that is uncertain."""
        if 0 < decision.index <= forwarded.skipped_index:
            return False
        is_live = forwarded.read_ns is not None and decision.stamp_ns > forwarded.read_ns
        may_restart = _may_restart(decision)
        is_change = position(decision) > forwarded.position
        if is_change and (forwarded.has_failed_over or not may_restart):
            return True
        is_first_again = may_restart and forwarded.position == 1 and is_fresh_first(decision)
        if is_live and (is_change or is_first_again):
            return True
        if is_change or (may_restart and not forwarded.equals(decision)):
            self._schedule_read(decision.subject)
        return False

    def _track_subject(self, subject: str) -> ForwardedAnswer:
        forwarded = ForwardedAnswer(read_ns=self._started_ns)
        self._forwarded[subject] = forwarded
        if len(self._forwarded) > TRACKED_SUBJECTS_MAX:
            name, evicted = self._forwarded.popitem(last=False)
            self._due_reads.pop(name, None)
            self._evicted_index = max(self._evicted_index, evicted.index)
        return forwarded

    def _record_forwarded(self, decision: Decision, forwarded: ForwardedAnswer) -> None:
        forwarded.record(decision)
        self._forwarded.move_to_end(decision.subject)

    # -- responses from the robot ------------------------------------------------------------------

    def _request_log_index(self, *, linearizable: bool = True) -> None:
        self._linearizable = linearizable
        self._log_read = self._reader.read_log(
            count_max=1, linearizable=linearizable, timeout=QUORUM_TIMEOUT_S
        )

    def _poll_log_index(self, selected: list[Decision]) -> None:
        if self._log_read is None or not self._log_read.done():
            return
        if self._status_read is not None and not self._status_read.done():
            return
        request = self._log_read
        self._log_read = None
        status = self._status_read
        self._status_read = None
        behind = status is not None and not _has_caught_up(status)
        reading = self._reading_of(request)
        if behind or isinstance(request.exception(), RobotNotFoundError):
            # The robot may still appear, and must then catch up with the log.
            self._request_log_index()
        elif reading is None:
            return
        elif reading.status is Status.DECIDED:
            self._past_index = reading.applied_index
            if reading.subject:
                self._on_reading(reading.subject, reading, selected)
            elif self._subject and self._subject not in self._forwarded:
                self._schedule_read(self._subject)
        elif self._linearizable:
            # A newly started robot publishes nothing from its log until there is a quorum. A robot
            # that was cut off later does.
            cut_off = any(queued.level is Level.COMMITTED for queued in self._queued)
            self._request_log_index(
                linearizable=not cut_off and reading.status is not Status.REFUSED
            )

    def _schedule_read(self, subject: str) -> None:
        if subject in self._forwarded or len(self._due_reads) < BACKLOG_MAX:
            self._due_reads.setdefault(subject, False)

    def _send_reads(self) -> None:
        ready = (subject for subject in self._due_reads if subject not in self._pending_reads)
        for subject in list(islice(ready, PENDING_READS_MAX - len(self._pending_reads))):
            linearizable = self._due_reads.pop(subject)
            request = self._reader.read(subject, linearizable=linearizable)
            self._pending_reads[subject] = request, linearizable

    def _reading_of(self, request: Future[Reading]) -> Reading | None:
        """Return the result of a read, or None if no robot responded."""
        if request.exception() is not None:
            return None
        reading: Reading = request.result()
        if self._started_ns is None and reading and reading.decisions:
            # Decisions in a reading are stamped with the time of the read.
            self._started_ns = reading.decisions[0].stamp_ns
        return reading

    def _on_reading(
        self,
        subject: str,
        reading: Reading | None,
        selected: list[Decision],
        *,
        linearizable: bool = False,
    ) -> None:
        """Record the current decision on a subject, and forward it unless the topic does."""
        forwarded = self._forwarded.get(subject)
        if reading is None or reading.status is not Status.DECIDED:
            # The read of a new subject is retried as long as its decisions are queued.
            if forwarded is not None:
                self._schedule_read(subject)
            return
        current = reading.decision
        past_index = self._past_index or 0
        if forwarded is None:
            forwarded = self._track_subject(subject)
            if current is None or current.index > past_index:
                # Past decisions are superseded or forgotten, and later ones arrive on the topic.
                forwarded.skipped_index = past_index
                return
        forwarded.has_failed_over = False
        if current is None:
            return
        forwarded.read_ns = current.stamp_ns
        if not is_proposed_value(current):
            # The topic `answers` brings it, and the values before it are superseded.
            forwarded.record(current)
            return
        has_restarted = _may_restart(current) and not forwarded.equals(current)
        if position(current) > forwarded.position or (has_restarted and linearizable):
            self._record_forwarded(current, forwarded)
            selected.append(current)
        elif has_restarted:
            # The instance was forgotten, unless this robot only lags behind.
            self._due_reads[subject] = True


def _may_restart(decision: Decision) -> bool:
    """Return whether all robots may use the revision of a decision for a later one."""
    return decision.level is Level.AGREED and may_be_forgotten(decision.subject)


def _has_caught_up(request: Future[RobotStatus]) -> bool:
    """
    Return whether a robot has caught up with the log; always true for a guest, which has none.
    """
    if request.exception() is not None:
        return False
    status = request.result()
    return status.guest or (status.has_quorum and bool(status.leader))
