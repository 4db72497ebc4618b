"""
Filter that starts a watch with the current decision on each subject, followed by new ones.

A robot also publishes past decisions: those still held by its topic and, after a reboot, all in its
log. The topic alone does not show which are still current. The client therefore queries the robot's
log index and clock at the start of the watch, and the current decision on each subject. A newly
started robot does not know its log yet, so a linearizable read is used there.

A decision keeps its revision and index when it expires or returns, and the revisions of a forgotten
instance restart. If such a message may be a past one, the subject is read instead.
"""

from __future__ import annotations

from collections import OrderedDict, deque
from collections.abc import Callable
import inspect
from itertools import islice
import math
import time
from typing import Protocol

from rclpy.callback_groups import CallbackGroup
from rclpy.clock import Clock, ClockType
from rclpy.task import Future

from swarm_consensus.core.client.calls import TICK_S
from swarm_consensus.core.client.connection import RobotConnection
from swarm_consensus.core.client.decision_watch.changes import (
    TRACKED_SUBJECTS_MAX,
    has_support_age,
    is_fresh_first,
    may_be_forgotten,
    position,
)
from swarm_consensus.core.client.decision_watch.forwarded_answer import ForwardedAnswer
from swarm_consensus.core.client.errors import RobotNotFoundError
from swarm_consensus.core.client.robot_topics import guarded
from swarm_consensus.core.client.values import Decision, Reading
from swarm_consensus.core.client.watches import BACKLOG_MAX, Watch
from swarm_consensus.core.decisions.types import Level, Status
from swarm_consensus.core.runtime_types.events import RobotStatus
from swarm_consensus.msg import Decision as DecisionMessage

# A linearizable read needs a quorum; after this timeout, the robot's local state is used.
QUORUM_TIMEOUT_S = 1.0
# After this long without a response, the client checks whether the robot is reachable at all.
PATIENCE_S = 3.0
# Time for the past messages of the new robot to arrive after a failover.
CATCH_UP_S = 1.0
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


class InForce:
    """
    Selects the decisions for one watch, dropping past ones that have been superseded.

    All methods are called in one callback group. `step` processes the robot's responses.

    :param subject: subject to watch; its decision is read even if the robot no longer publishes it.
        Empty watches all subjects.
    """

    def __init__(self, reader: Reader, subject: str) -> None:
        self._reader = reader
        self._subject = subject
        # Start time of the watch on the robot's clock; None until known.
        self._begun_ns: int | None = None
        # Decisions up to this log index count as past; None until known.
        self._past_index: int | None = None
        self._log: Future[Reading] | None = None
        self._linearizable = False
        # Status request that shows whether the robot knows the log; None once handled.
        self._status: Future[RobotStatus] | None = reader.status()
        # Subjects to read and pending reads, each with whether the read is linearizable.
        self._due: dict[str, bool] = {}
        self._asked: dict[str, tuple[Future[Reading], bool]] = {}
        self._told: OrderedDict[str, ForwardedAnswer] = OrderedDict()
        # Highest log index among the subjects that were evicted from `_told`.
        self._evicted_index = 0
        self._has_moved = False
        self._caught_up_at_s: float | None = None
        self._held: deque[Decision] = deque(maxlen=BACKLOG_MAX)
        if subject:
            # A single read returns both the log index and the decision atomically.
            self._log = reader.read(subject, linearizable=False)
        else:
            self._ask_log(linearizable=False)

    @property
    def waiting(self) -> bool:
        """Whether a request is pending, so `step` must be called again."""
        is_catching_up = self._has_moved or self._caught_up_at_s is not None
        return self._log is not None or bool(self._asked or self._due) or is_catching_up

    def close(self) -> None:
        """Cancel the pending requests."""
        reads = [request for request, _ in self._asked.values()]
        for request in (self._log, self._status, *reads):
            if request is not None:
                request.cancel()

    def moved(self) -> None:
        """Note a failover; any thread may call this."""
        self._has_moved = True

    def take(self, decision: Decision) -> None:
        """Queue a decision that the robot has published."""
        self._held.append(decision)
        if self._past_index is None and self._log is None:
            # The robot was unreachable at the last request but is back, so retry.
            self._ask_log()

    def step(self) -> list[Decision]:
        """Return the decisions that are ready to forward, in order."""
        passed: list[Decision] = []
        self._follow_failover()
        self._look_at_log(passed)
        for subject, (request, linearizable) in list(self._asked.items()):
            if request.done():
                self._asked.pop(subject)
                self._look_at(subject, self._read(request), passed, linearizable=linearizable)
        held = list(self._held)
        self._held.clear()
        behind: set[str] = set()
        for decision in held:
            passes = None if decision.subject in behind else self._passes(decision)
            if passes is None:
                behind.add(decision.subject)
                self._held.append(decision)
            elif passes:
                passed.append(decision)
        self._send_reads()
        return passed

    def _follow_failover(self) -> None:
        """Read the answers that can expire again: each robot judges their support by itself."""
        if self._has_moved:
            self._has_moved = False
            self._caught_up_at_s = time.monotonic() + CATCH_UP_S
            for told in self._told.values():
                told.moved = True
                told.read_ns = None
        if self._caught_up_at_s is not None and time.monotonic() >= self._caught_up_at_s:
            self._caught_up_at_s = None
            for subject, told in self._told.items():
                if told.moved and told.may_expire:
                    self._ask(subject)

    def _passes(self, decision: Decision) -> bool | None:
        """Return whether to forward a decision, or None if that is not known yet."""
        subject = decision.subject
        past = self._begun_ns is None or decision.stamp_ns <= self._begun_ns
        if not decision.answered and not decision.expired:
            # Statuses such as NO_QUORUM are transient, so forward only new ones.
            if self._begun_ns is not None:
                return not past
            # The pending log read will provide the start time.
            return None if self._log and decision.level is Level.COMMITTED else True
        if decision.level is Level.COMMITTED:
            if self._past_index is None:
                return None
            past = decision.index <= self._past_index
        told = self._told.get(subject)
        if told is None:
            if self._is_evicted_repeat(decision):
                return False
            if past:
                if subject not in self._asked:
                    self._ask(subject)
                return None
            told = self._track(subject)
        if not self._is_news(decision, told):
            return False
        self._record(decision, told)
        if subject in self._asked:
            # The response may be older than this message.
            request, _ = self._asked.pop(subject)
            request.cancel()
            self._ask(subject)
        return True

    def _is_evicted_repeat(self, decision: Decision) -> bool:
        if decision.expired or has_support_age(decision):
            return False
        return 0 < decision.index <= self._evicted_index

    def _is_news(self, decision: Decision, told: ForwardedAnswer) -> bool:
        """Return whether a message is certainly news; read its subject if that is uncertain."""
        if 0 < decision.index <= told.skipped_index:
            if not told.position and has_support_age(decision):
                # The robot may have held this decision back when it was read.
                self._ask(decision.subject)
            return False
        is_live = told.read_ns is not None and decision.stamp_ns > told.read_ns
        may_restart = _may_restart(decision)
        is_ordered = decision.level is not Level.FUSED and (told.moved or not may_restart)
        if is_ordered and position(decision) > told.position:
            return True
        is_change = told.is_changed_by(decision)
        is_first_again = may_restart and told.position == 1 and is_fresh_first(decision)
        if is_live and (is_change or is_first_again or decision.level is Level.FUSED):
            return True
        if is_change or (may_restart and not told.equals(decision)):
            self._ask(decision.subject)
        return False

    def _track(self, subject: str) -> ForwardedAnswer:
        told = self._told[subject] = ForwardedAnswer(read_ns=self._begun_ns)
        if len(self._told) > TRACKED_SUBJECTS_MAX:
            name, evicted = self._told.popitem(last=False)
            self._due.pop(name, None)
            self._evicted_index = max(self._evicted_index, evicted.index)
        return told

    def _record(self, decision: Decision, told: ForwardedAnswer) -> None:
        told.record(decision)
        self._told.move_to_end(decision.subject)

    # -- responses from the robot ------------------------------------------------------------------

    def _ask_log(self, *, linearizable: bool = True) -> None:
        self._linearizable = linearizable
        self._log = self._reader.read_log(
            count_max=1, linearizable=linearizable, timeout=QUORUM_TIMEOUT_S
        )

    def _look_at_log(self, passed: list[Decision]) -> None:
        if self._log is None or not self._log.done():
            return
        if self._status is not None and not self._status.done():
            return
        request = self._log
        self._log = None
        status = self._status
        self._status = None
        behind = status is not None and not _knows_the_log(status)
        reading = self._read(request)
        if behind or isinstance(request.exception(), RobotNotFoundError):
            # The robot may still appear, and must then catch up with the log.
            self._ask_log()
        elif reading is None:
            return
        elif reading.status is Status.DECIDED:
            self._past_index = reading.applied_index
            if reading.subject:
                self._look_at(reading.subject, reading, passed)
            elif self._subject and self._subject not in self._told:
                self._ask(self._subject)
        elif self._linearizable:
            # A newly started robot publishes nothing from its log until there is a quorum. A robot
            # that was cut off later does.
            cut_off = any(each.level is Level.COMMITTED for each in self._held)
            self._ask_log(linearizable=not cut_off and reading.status is not Status.REFUSED)

    def _ask(self, subject: str) -> None:
        if subject in self._told or len(self._due) < BACKLOG_MAX:
            self._due.setdefault(subject, False)

    def _send_reads(self) -> None:
        ready = (subject for subject in self._due if subject not in self._asked)
        for subject in list(islice(ready, PENDING_READS_MAX - len(self._asked))):
            linearizable = self._due.pop(subject)
            request = self._reader.read(subject, linearizable=linearizable)
            self._asked[subject] = request, linearizable

    def _read(self, request: Future[Reading]) -> Reading | None:
        """Return the result of a read, or None if no robot responded."""
        if request.exception() is not None:
            return None
        reading: Reading = request.result()
        if self._begun_ns is None and reading.decisions:
            # Decisions in a reading are stamped with the time of the read.
            self._begun_ns = reading.decisions[0].stamp_ns
        return reading

    def _look_at(
        self,
        subject: str,
        reading: Reading | None,
        passed: list[Decision],
        *,
        linearizable: bool = False,
    ) -> None:
        """Record the current decision on a subject, and forward it unless the topic does."""
        told = self._told.get(subject)
        if reading is None or reading.status is not Status.DECIDED:
            # The read of a new subject is retried as long as its decisions are queued.
            if told is not None:
                self._ask(subject)
            return
        found = reading.decision
        past_index = self._past_index or 0
        if told is None:
            told = self._track(subject)
            if found is None or found.index > past_index:
                # Past decisions are superseded or forgotten, and later ones arrive on the topic.
                told.skipped_index = past_index
                return
        told.moved = False
        if found is None:
            return
        told.read_ns = found.stamp_ns
        if not found.answered and not found.expired:
            return
        has_restarted = _may_restart(found) and found.answered and not told.equals(found)
        if told.is_changed_by(found) or (has_restarted and linearizable):
            self._record(found, told)
            passed.append(found)
        elif has_restarted:
            # The instance was forgotten, unless this robot only lags behind.
            self._due[subject] = True


def _may_restart(decision: Decision) -> bool:
    """Return whether all robots may use the revision of a decision for a later one."""
    return decision.level is Level.AGREED and may_be_forgotten(decision.subject)


def _knows_the_log(request: Future[RobotStatus]) -> bool:
    """
    Return whether a robot has caught up with the log; always true for a guest, which has none.
    """
    if request.exception() is not None:
        return False
    status = request.result()
    return status.guest or (status.has_quorum and bool(status.leader))


class DecisionSelector(Protocol):
    """Selects the published decisions that a watch forwards; see `InForce`."""

    @property
    def waiting(self) -> bool:
        """Whether `step` must be called again."""

    def moved(self) -> None:
        """Note that the next decisions come from another robot."""

    def take(self, decision: Decision) -> None:
        """Queue a decision."""

    def step(self) -> list[Decision]:
        """Return the decisions that are ready to forward."""

    def close(self) -> None:
        """Cancel the pending requests."""


def watch_chosen(
    connection: RobotConnection,
    chosen: DecisionSelector,
    callback: Callable[[Decision], object],
    convert: Callable[[DecisionMessage], Decision | None],
    group: CallbackGroup,
    *,
    depth: int,
    past: bool,
) -> Watch:
    """
    Call a function with each decision that `chosen` selects.

    :param callback: function or coroutine function; called in `group`.
    :param convert: converts a message to a decision, or returns None to skip it.
    :param depth: queue depth of the subscription, which also gets `past`.
    """
    node = connection.node

    def taken(message: DecisionMessage) -> list[Decision]:
        decision = convert(message)
        if decision is None:
            return []
        chosen.take(decision)
        passed = chosen.step()
        if chosen.waiting:
            timer.reset()
        return passed

    puzzled_at_s = time.monotonic() + PATIENCE_S

    def looked() -> list[Decision]:
        nonlocal puzzled_at_s
        passed = chosen.step()
        if chosen.waiting and time.monotonic() > puzzled_at_s:
            puzzled_at_s = math.inf
            why = connection.foreign()
            if why:
                node.get_logger().warning(
                    f'{connection.namespace} cannot be queried for its current decisions: {why}'
                )
        if not chosen.waiting:
            # Cancel the timer only from its own callback; see calls.py.
            timer.cancel()
        return passed

    receive: Callable[[DecisionMessage], object]
    look: Callable[[], object]
    # Both kinds of executor detect coroutines by inspecting the function.
    if inspect.iscoroutinefunction(callback):

        async def receive_async(message: DecisionMessage) -> None:
            for decision in taken(message):
                await callback(decision)

        async def look_async() -> None:
            for decision in looked():
                await callback(decision)

        receive = receive_async
        look = look_async
    else:

        def receive_plain(message: DecisionMessage) -> None:
            for decision in taken(message):
                callback(decision)

        def look_plain() -> None:
            for decision in looked():
                callback(decision)

        receive = receive_plain
        look = guarded(look_plain)

    # Poll with a timer: responses arrive in the client's group, but `callback` runs in its own.
    timer = node.create_timer(
        TICK_S, look, callback_group=group, clock=Clock(clock_type=ClockType.STEADY_TIME)
    )

    def moved() -> None:
        chosen.moved()
        timer.reset()

    unsubscribe = connection.topics.subscribe(
        DecisionMessage, 'decision', receive, group, depth=depth, past=past, moved=moved
    )

    def stop() -> None:
        unsubscribe()
        node.destroy_timer(timer)
        chosen.close()

    return connection.watch(stop)
