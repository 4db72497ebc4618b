"""
Filter that starts a watch with the current decision on each subject, followed by new ones.

A robot also publishes past decisions: those still held by its topic and, after a reboot, all in its
log. The topic alone does not show which are still current. The client therefore queries the robot's
log index and clock at the start of the watch, and the current decision on each subject. A newly
started robot does not know its log yet, so a linearizable read is used there.
"""

from __future__ import annotations

from collections.abc import Callable
import inspect
import math
import time
from typing import Protocol

from rclpy.callback_groups import CallbackGroup
from rclpy.clock import Clock, ClockType
from rclpy.task import Future

from swarm_consensus.core.client.calls import TICK_S
from swarm_consensus.core.client.connection import RobotConnection
from swarm_consensus.core.client.errors import RobotNotFoundError
from swarm_consensus.core.client.robot_topics import guarded
from swarm_consensus.core.client.values import Decision, Reading
from swarm_consensus.core.client.watches import Watch
from swarm_consensus.core.decisions.types import Level, Status
from swarm_consensus.core.runtime_types.events import RobotStatus
from swarm_consensus.msg import Decision as DecisionMessage

# A linearizable read needs a quorum; after this timeout, the robot's local state is used.
QUORUM_TIMEOUT_S = 1.0
# After this long without a response, the client checks whether the robot is reachable at all.
PATIENCE_S = 3.0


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
        self._asked: dict[str, Future[Reading]] = {}
        # Per subject, the position (`_place`) up to which decisions are no longer forwarded.
        self._told: dict[str, int] = {}
        self._held: list[Decision] = []
        if subject:
            # A single read returns both the log index and the decision atomically.
            self._log = reader.read(subject, linearizable=False)
        else:
            self._ask_log(linearizable=False)

    @property
    def waiting(self) -> bool:
        """Whether a request is pending, so `step` must be called again."""
        return self._log is not None or bool(self._asked)

    def close(self) -> None:
        """Cancel the pending requests."""
        for request in (self._log, self._status, *self._asked.values()):
            if request is not None:
                request.cancel()

    def take(self, decision: Decision) -> None:
        """Queue a decision that the robot has published."""
        self._held.append(decision)
        if self._past_index is None and self._log is None:
            # The robot was unreachable at the last request but is back, so retry.
            self._ask_log()

    def step(self) -> list[Decision]:
        """Return the decisions that are ready to forward, in order."""
        passed: list[Decision] = []
        self._look_at_log(passed)
        for subject in [each for each, request in self._asked.items() if request.done()]:
            self._look_at(subject, self._read(self._asked.pop(subject)), passed)
        held, self._held = self._held, []
        behind: set[str] = set()
        for decision in held:
            passes = None if decision.subject in behind else self._passes(decision)
            if passes is None:
                behind.add(decision.subject)
                self._held.append(decision)
            elif passes:
                passed.append(decision)
        return passed

    def _passes(self, decision: Decision) -> bool | None:
        """Return whether to forward a decision, or None if that is not known yet."""
        subject = decision.subject
        past = self._begun_ns is None or decision.stamp_ns <= self._begun_ns
        if not decision.answered:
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
        if past and told is None:
            self._ask(subject)
            return None
        if decision.level is Level.FUSED:
            # Fused revisions restart with each boot of the robot.
            return not past or told is None or decision.revision > told
        if told is not None and _place(decision) <= told:
            return False
        self._told[subject] = _place(decision)
        return True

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
        request, self._log = self._log, None
        status, self._status = self._status, None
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
        if subject not in self._asked:
            self._asked[subject] = self._reader.read(subject, linearizable=False)

    def _read(self, request: Future[Reading]) -> Reading | None:
        """Return the result of a read, or None if no robot responded."""
        if request.exception() is not None:
            return None
        reading: Reading = request.result()
        if self._begun_ns is None and reading.decisions:
            # Decisions in a reading are stamped with the time of the read.
            self._begun_ns = reading.decisions[0].stamp_ns
        return reading

    def _look_at(self, subject: str, reading: Reading | None, passed: list[Decision]) -> None:
        """Record the current decision on a subject, and forward it if it predates the watch."""
        if reading is None or reading.status is not Status.DECIDED:
            # The read is retried as long as decisions on the subject are queued.
            return
        found = reading.decision
        if found is None:
            self._told.setdefault(subject, 0)
        elif found.level is Level.FUSED:
            # This decision or a newer one will arrive on the topic.
            self._told.setdefault(subject, found.revision - 1)
        elif found.level is Level.COMMITTED and found.index > (self._past_index or 0):
            # All past decisions are superseded, and the later ones arrive on the topic.
            self._told.setdefault(subject, self._past_index or 0)
        elif _place(found) > self._told.get(subject, 0):
            self._told[subject] = _place(found)
            passed.append(found)


def _place(decision: Decision) -> int:
    """Return a number that increases with each decision on a subject, even across restarts."""
    return decision.index if decision.level is Level.COMMITTED else decision.revision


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

        receive, look = receive_async, look_async
    else:

        def receive_plain(message: DecisionMessage) -> None:
            for decision in taken(message):
                callback(decision)

        def look_plain() -> None:
            for decision in looked():
                callback(decision)

        receive, look = receive_plain, guarded(look_plain)

    # Poll with a timer: responses arrive in the client's group, but `callback` runs in its own.
    timer = node.create_timer(
        TICK_S, look, callback_group=group, clock=Clock(clock_type=ClockType.STEADY_TIME)
    )
    unsubscribe = connection.topics.subscribe(
        DecisionMessage, 'decision', receive, group, depth=depth, past=past
    )

    def stop() -> None:
        unsubscribe()
        node.destroy_timer(timer)
        chosen.close()

    return connection.watch(stop)
