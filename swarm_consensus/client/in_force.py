"""
Watching decisions from now on, beginning with the one that is in force for each subject.

A robot publishes past decisions too: those that its topic still holds, and after a reboot all that
are in its log. The topic alone does not tell which of them are still in force. So the client asks
the robot how far its log had come when the watch began, what its clock showed, and which past
decision of a subject is in force. A robot that has just started does not know its log yet; there a
linearizable read tells.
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

from swarm_consensus.client.calls import TICK_S
from swarm_consensus.client.connection import RobotConnection
from swarm_consensus.client.errors import RobotNotFoundError
from swarm_consensus.client.robot_topics import guarded
from swarm_consensus.client.values import Decision, Reading
from swarm_consensus.client.watches import Watch
from swarm_consensus.decision.types import Level, Status
from swarm_consensus.msg import Decision as DecisionMessage
from swarm_consensus.runtime.events import RobotStatus

# Without a quorum there is no linearizable read; then what the robot knows has to do, after this.
QUORUM_TIMEOUT_S = 1.0
# After so long without an answer the client checks whether there can be one.
PATIENCE_S = 3.0


class Reader(Protocol):
    """What a watch asks of a client."""

    def status(self) -> Future[RobotStatus]:
        """Read the status of the swarm, as the robot sees it."""

    def read(self, subject: str, *, linearizable: bool = True) -> Future[Reading]:
        """Read the decision in force for a subject."""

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
    The decisions of one watch, without the past ones that are no longer in force.

    All methods are called in one callback group. `step` takes in what the robot has answered.

    :param subject: that is watched; its decision is asked for also where the robot does not publish
        it any more. Empty: every subject.
    """

    def __init__(self, reader: Reader, subject: str) -> None:
        self._reader = reader
        self._subject = subject
        # When the watch began, by the robot's clock; None: not known yet.
        self._begun_ns: int | None = None
        # Log index up to which decisions are past; None: not known yet.
        self._past_index: int | None = None
        self._log: Future[Reading] | None = None
        self._linearizable = False
        # Whether the robot knows the log; None: that is clear.
        self._status: Future[RobotStatus] | None = reader.status()
        self._asked: dict[str, Future[Reading]] = {}
        # Place (`_place`) of each subject up to which nothing is passed on any more.
        self._told: dict[str, int] = {}
        self._held: list[Decision] = []
        if subject:
            # One answer for both, so that nothing can come between them.
            self._log = reader.read(subject, linearizable=False)
        else:
            self._ask_log(linearizable=False)

    @property
    def waiting(self) -> bool:
        """Whether the robot has been asked something, and `step` is to be called again."""
        return self._log is not None or bool(self._asked)

    def close(self) -> None:
        """Give up what the robot was asked."""
        for request in (self._log, self._status, *self._asked.values()):
            if request is not None:
                request.cancel()

    def take(self, decision: Decision) -> None:
        """Take in a decision that the robot has published."""
        self._held.append(decision)
        if self._past_index is None and self._log is None:
            # The robot was not there when it was asked, and now it is.
            self._ask_log()

    def step(self) -> list[Decision]:
        """Return what is to be passed on now, in order."""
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
        """Return whether to pass on a decision; None: that is not known yet."""
        subject = decision.subject
        past = self._begun_ns is None or decision.stamp_ns <= self._begun_ns
        if not decision.answered:
            # NO_QUORUM and the like are news, and in force never.
            if self._begun_ns is not None:
                return not past
            # What the log holds will show the time.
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
            # Its revisions begin anew with each boot of the robot.
            return not past or told is None or decision.revision > told
        if told is not None and _place(decision) <= told:
            return False
        self._told[subject] = _place(decision)
        return True

    # -- what the robot has answered ------------------------------------------------------------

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
            # It may come yet, and has a log to catch up with then.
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
            # A robot that has just started tells nothing from its log before there is a quorum. One
            # that was cut off later does.
            cut_off = any(each.level is Level.COMMITTED for each in self._held)
            self._ask_log(linearizable=not cut_off and reading.status is not Status.REFUSED)

    def _ask(self, subject: str) -> None:
        if subject not in self._asked:
            self._asked[subject] = self._reader.read(subject, linearizable=False)

    def _read(self, request: Future[Reading]) -> Reading | None:
        """Return what was read; None: no robot answered."""
        if request.exception() is not None:
            return None
        reading: Reading = request.result()
        if self._begun_ns is None and reading.decisions:
            # What is read carries the time at which it was.
            self._begun_ns = reading.decisions[0].stamp_ns
        return reading

    def _look_at(self, subject: str, reading: Reading | None, passed: list[Decision]) -> None:
        """Take note of the decision in force of a subject, and pass it on if it is past."""
        if reading is None or reading.status is not Status.DECIDED:
            # It is asked for again while there is something of the subject.
            return
        found = reading.decision
        if found is None:
            self._told.setdefault(subject, 0)
        elif found.level is Level.FUSED:
            # It is on the topic, or a newer one.
            self._told.setdefault(subject, found.revision - 1)
        elif found.level is Level.COMMITTED and found.index > (self._past_index or 0):
            # All past ones have been replaced, and those that follow are on the topic.
            self._told.setdefault(subject, self._past_index or 0)
        elif _place(found) > self._told.get(subject, 0):
            self._told[subject] = _place(found)
            passed.append(found)


def _place(decision: Decision) -> int:
    """Return what grows from one decision on a subject to the next, whatever robots restart."""
    return decision.index if decision.level is Level.COMMITTED else decision.revision


def _knows_the_log(request: Future[RobotStatus]) -> bool:
    """Return whether a robot is no longer behind, as it is after a start; a guest has no log."""
    if request.exception() is not None:
        return False
    status = request.result()
    return status.guest or (status.has_quorum and bool(status.leader))


class Choice(Protocol):
    """Chooses which published decisions a watch passes on; see `InForce`."""

    @property
    def waiting(self) -> bool:
        """Whether `step` is to be called again."""

    def take(self, decision: Decision) -> None:
        """Take in a decision."""

    def step(self) -> list[Decision]:
        """Return what is to be passed on now."""

    def close(self) -> None:
        """Give up what was asked."""


def watch_chosen(
    connection: RobotConnection,
    chosen: Choice,
    callback: Callable[[Decision], object],
    convert: Callable[[DecisionMessage], Decision | None],
    group: CallbackGroup,
    *,
    depth: int,
    past: bool,
) -> Watch:
    """
    Have a function called with the decisions that are chosen.

    :param callback: plain or a coroutine function; called in `group`.
    :param convert: the decision of a message, or None to pass over it.
    :param depth: of the subscription; `past` likewise.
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
                    f'{connection.namespace} cannot be asked which decisions are in force: {why}'
                )
        if not chosen.waiting:
            # Only from here: see calls.py.
            timer.cancel()
        return passed

    receive: Callable[[DecisionMessage], object]
    look: Callable[[], object]
    # Both kinds of executor tell them apart by the function.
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

    # What the robot answers comes in the group of the client, and `callback` has one of its own.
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
