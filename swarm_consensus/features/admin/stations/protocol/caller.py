"""
The station's end of the calls to all robots.

A robot counts as present only while it repeats recent times of the station's clock under a token
that the station has just drawn, so recorded frames cannot stand in for it.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from itertools import count
from random import Random

from swarm_consensus.core.base.calls import CallStatus
from swarm_consensus.core.base.reasons import CALLS_QUEUED
from swarm_consensus.core.base.units import MICROSECOND, SECOND
from swarm_consensus.core.radio.wire.chunks import (
    OPENING,
    UnitFragment,
    UnitKind,
    end_unit,
    read_end,
)
from swarm_consensus.core.radio.wire.errors import MalformedError
from swarm_consensus.features.admin.stations.messages import (
    CallEnded,
    ItemArrived,
    OpenCall,
    RobotHeard,
    RobotLost,
)
from swarm_consensus.features.admin.stations.protocol.calls import CALL_BOUNDS, oversize
from swarm_consensus.features.admin.stations.protocol.messages import (
    SessionData,
    SessionEnd,
    SessionOffer,
    SessionRequest,
)
from swarm_consensus.features.admin.stations.protocol.session import (
    NEVER_NS,
    STALLED,
    CallSession,
    pace,
)

# The receiver of a request to all robots, which finds the guests.
ALL_ROBOTS = ''
KEEP_ALIVE_NS, RETRY_NS = SECOND, SECOND // 4
LOST_NS = 4 * SECOND
# Requests are frequent at first, because a link that is still connecting loses them.
REQUEST_NS_MIN, REQUEST_NS_PER_ROBOT, REQUEST_NS_MAX = SECOND // 10, SECOND // 200, SECOND
SEARCH_NS_MAX = 5 * SECOND
# A robot starts no session from an older offer.
OFFER_AGE_NS_MAX = 2 * SECOND
# How long a cause is reported after the robot last gave it, and a silent guest is asked.
REMEMBER_NS = 10 * SECOND
SILENT = 'it does not answer'

Request = SessionRequest | SessionData | SessionEnd


@dataclass(slots=True, eq=False)
class _Robot:
    """
    A robot, with or without a session.

    :param since_ns: when the session ended, or the station learned of the robot.
    :param ask_ns: earliest time of the next request or keep-alive.
    :param confirmed: whether the robot has started the session that it offered.
    :param reason: the cause in the last `RobotLost`, which is replaced by silence at `reason_ns`.
    :param calls: the caller's number of each open call, by urgency and number on the wire.
    :param due_ns: when `take` must look at the robot again.
    """

    name: str
    token: int
    since_ns: int
    reason_ns: int
    ask_ns: int = 0
    session: CallSession | None = None
    confirmed: bool = False
    reason: str = ''
    calls: dict[tuple[bool, int], int] = field(default_factory=dict)
    due_ns: int = 0


class Caller:
    """
    The sessions and calls of one station process.

    :param guests_max: maximum number of robots besides `robots`.
    :param random: source of the tokens; it must differ in every process.
    :ivar events: what has happened to calls and robots; the caller empties the list.
    """

    def __init__(self, robots: Iterable[str], guests_max: int, random: Random, now_ns: int) -> None:
        self.events: list[ItemArrived | CallEnded | RobotHeard | RobotLost] = []
        self._random = random
        self._listed = frozenset(robots := tuple(robots))
        self._robots_max = len(self._listed) + guests_max
        self._robots = {name: self._new_robot(name, now_ns) for name in robots}
        self._search = self._new_robot(ALL_ROBOTS, now_ns) if guests_max else None
        self._calls: dict[int, tuple[_Robot, bool, int]] = {}
        self._numbers = count()
        self._requests: list[tuple[str, Request]] = []

    def knows(self, robot: str) -> bool:
        """Return whether a robot is listed, or a guest that has answered recently."""
        return robot in self._robots

    # -- inputs -----------------------------------------------------------------------------------

    def open(self, call: OpenCall) -> None:
        """
        Open a call, or end it at once.

        :raises ValueError: the number of the call is in use, or the endpoint is out of range.
        """
        if call.call in self._calls or call.endpoint >> 64:
            raise ValueError(f'call {call.call} is open, or endpoint {call.endpoint} is invalid')
        robot = self._robots.get(call.robot)
        if robot is None or robot.session is None:
            cause = 'it is not in the swarm' if robot is None else robot.reason or SILENT
            reason = f'{call.robot} is unavailable: {cause}'
            self.events.append(CallEnded(call.call, CallStatus.UNAVAILABLE, reason))
            return
        queue = robot.session.lanes[call.urgent].queue
        most = CALL_BOUNDS[call.urgent].held_bytes_max
        reason = oversize('payload', len(call.payload), call.urgent)
        if not reason and queue.bytes + len(call.payload) > most:
            reason = CALLS_QUEUED.format(most=most, robot=call.robot)
        if reason:
            self.events.append(CallEnded(call.call, CallStatus.REFUSED, reason))
            return
        number = next(self._numbers)
        opening = OPENING.pack(call.endpoint, robot.session.other_us)
        queue.put(number, UnitKind.OPEN, opening + call.payload)
        robot.calls[call.urgent, number] = call.call
        self._calls[call.call] = robot, call.urgent, number
        robot.due_ns = 0

    def cancel(self, call: int) -> None:
        """End a call without an event."""
        if call not in self._calls:
            return
        robot, urgent, number = self._calls.pop(call)
        del robot.calls[urgent, number]
        assert robot.session is not None
        lane = robot.session.lanes[urgent]
        unsent = lane.queue.is_unsent(number)
        lane.queue.drop(number)
        lane.assembler.drop(number)
        if not unsent:
            lane.queue.put(number, UnitKind.END, end_unit(CallStatus.INTERRUPTED, ''))
            robot.due_ns = 0

    def receive(self, name: str, incarnation: int, message: object, now_ns: int) -> None:
        """Process a message of a robot, whose identity the caller has checked."""
        if not isinstance(message, (SessionOffer, SessionData, SessionEnd)):
            return
        robot = self._robots.get(name)
        if robot is None:
            found = self._search is not None and message.token == self._search.token
            if found and len(self._robots) < self._robots_max:
                self._robots[name] = self._new_robot(name, now_ns)
            return
        self._expire(robot, now_ns)
        if message.token != robot.token:
            # An earlier session, or that of another process with this station's name.
            return
        robot.due_ns = 0
        if isinstance(message, SessionOffer):
            if (
                robot.session is None
                and 0 <= now_ns - message.echo_us * MICROSECOND < OFFER_AGE_NS_MAX
            ):
                self._start(robot, incarnation, message, now_ns)
        elif robot.session is None:
            if isinstance(message, SessionEnd):
                self.explain(name, message.reason, now_ns)
        elif isinstance(message, SessionEnd):
            self._lose(robot, message.reason, now_ns)
        else:
            self._data(robot, robot.session, message, now_ns)

    def explain(self, name: str, reason: str, now_ns: int, weak: bool = False) -> None:
        """
        Report why a robot has no session. The cause may be forged, so it ends no session.

        :param weak: whether the cause is a guess, which only replaces silence.
        """
        robot = self._robots.get(name)
        if robot is None or robot.session is not None:
            return
        if not weak or robot.reason in (SILENT, reason):
            robot.reason_ns = now_ns + REMEMBER_NS
            self._report(robot, reason)

    def end_session(self, name: str, reason: str, now_ns: int) -> None:
        """End the session with a robot, if there is one, and notify the robot."""
        robot = self._robots.get(name)
        if robot is not None and robot.session is not None:
            self._requests.append((name, SessionEnd(robot.token, reason)))
            self._lose(robot, reason, now_ns)

    def leave(self) -> list[tuple[str, Request]]:
        """Return the messages that end all sessions; nothing else may be called afterwards."""
        robots = self._robots.values()
        return [(each.name, SessionEnd(each.token, '')) for each in robots if each.session]

    # -- outputs ----------------------------------------------------------------------------------

    def take(self, now_ns: int) -> list[tuple[str, Request]]:
        """Run the timers, and return the messages to send, each with its robot or ALL_ROBOTS."""
        for robot in [each for each in self._robots.values() if each.due_ns <= now_ns]:
            self._expire(robot, now_ns)
            if robot.session is not None:
                self._serve(robot, robot.session, now_ns)
            elif robot.name not in self._listed and now_ns - robot.since_ns > REMEMBER_NS:
                del self._robots[robot.name]
            else:
                if now_ns >= robot.reason_ns:
                    self._report(robot, SILENT)
                self._request(robot, REQUEST_NS_MAX, now_ns)
        if self._search is not None:
            self._request(self._search, SEARCH_NS_MAX, now_ns)
        requests, self._requests = self._requests, []
        return requests

    @property
    def due_ns(self) -> int:
        """Return when `take` is next due."""
        due_ns = min((robot.due_ns for robot in self._robots.values()), default=NEVER_NS)
        return due_ns if self._search is None else min(due_ns, self._search.due_ns)

    # -- sessions ---------------------------------------------------------------------------------

    def _new_robot(self, name: str, now_ns: int) -> _Robot:
        return _Robot(name, self._random.getrandbits(63), now_ns, now_ns + LOST_NS)

    def _request(self, robot: _Robot, period_ns_max: int, now_ns: int) -> None:
        if now_ns >= robot.ask_ns:
            self._requests.append((robot.name, SessionRequest(robot.token, now_ns // MICROSECOND)))
            least_ns = max(REQUEST_NS_MIN, REQUEST_NS_PER_ROBOT * len(self._robots))
            waited_ns = now_ns - robot.since_ns
            robot.ask_ns = now_ns + min(max(least_ns, waited_ns // 10), period_ns_max)
        robot.due_ns = robot.ask_ns

    def _start(self, robot: _Robot, incarnation: int, offer: SessionOffer, now_ns: int) -> None:
        robot.session = CallSession(
            robot.token, offer.boot, offer.clock_us, pace(False, now_ns), now_ns
        )
        robot.session.note_clocks(offer.clock_us, offer.echo_us, now_ns)
        robot.ask_ns, robot.confirmed, robot.reason = now_ns, False, ''
        self.events.append(RobotHeard(robot.name, incarnation, robot.name not in self._listed))

    def _serve(self, robot: _Robot, session: CallSession, now_ns: int) -> None:
        if robot.confirmed:
            robot.ask_ns = max(robot.ask_ns, session.echoed_ns + KEEP_ALIVE_NS)
        if now_ns >= robot.ask_ns:
            session.keep_alive, robot.ask_ns = True, now_ns + RETRY_NS
        self._requests += [(robot.name, each) for each in session.take(now_ns)]
        robot.due_ns = min(robot.ask_ns, session.due_ns(now_ns), session.echoed_ns + LOST_NS)
        if session.stalled:
            self.end_session(robot.name, STALLED, now_ns)

    def _expire(self, robot: _Robot, now_ns: int) -> None:
        if robot.session is not None and now_ns - robot.session.echoed_ns >= LOST_NS:
            self.end_session(robot.name, SILENT, now_ns)

    def _lose(self, robot: _Robot, reason: str, now_ns: int) -> None:
        for call in robot.calls.values():
            del self._calls[call]
            text = f'contact with {robot.name} has ended: {reason}'
            self.events.append(CallEnded(call, CallStatus.INTERRUPTED, text))
        robot.calls.clear()
        robot.session, robot.token = None, self._random.getrandbits(63)
        robot.since_ns, robot.reason_ns = now_ns, now_ns + REMEMBER_NS
        robot.ask_ns = robot.due_ns = now_ns + REQUEST_NS_MIN
        self._report(robot, reason or SILENT)

    def _report(self, robot: _Robot, reason: str) -> None:
        if reason != robot.reason:
            robot.reason = reason
            self.events.append(RobotLost(robot.name, reason))

    # -- calls ------------------------------------------------------------------------------------

    def _data(self, robot: _Robot, session: CallSession, message: SessionData, now_ns: int) -> None:
        robot.confirmed = True
        try:
            for fragment in session.receive(message, now_ns):
                self._fragment(robot, session, message.urgent, fragment)
        except MalformedError as error:
            self.end_session(robot.name, f'the robot has sent invalid data: {error}', now_ns)

    def _fragment(
        self, robot: _Robot, session: CallSession, urgent: bool, fragment: UnitFragment
    ) -> None:
        call = robot.calls.get((urgent, fragment.call))
        if call is None:
            # The call was cancelled.
            return
        lane = session.lanes[urgent]
        if fragment.kind is UnitKind.END:
            self.events.append(CallEnded(call, *read_end(fragment.data)))
            del self._calls[call], robot.calls[urgent, fragment.call]
            lane.queue.drop(fragment.call)
            lane.assembler.drop(fragment.call)
            return
        item = lane.assembler.add(fragment)
        if fragment.kind is UnitKind.OPEN:
            raise MalformedError('a robot must not open a call to a station')
        if lane.assembler.bytes > CALL_BOUNDS[urgent].held_bytes_max:
            raise MalformedError('the incomplete messages exceed the buffer limit')
        if item is not None:
            self.events.append(ItemArrived(call, item))
