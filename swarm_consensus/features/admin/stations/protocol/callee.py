"""
The robot's end of the calls of all stations.

A call is executed at most once: a lane delivers it once within its session, and a session starts
only in the boot and in the few seconds in which it was offered, and only once. The robot sends
nothing but answers and the items of open calls.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator
from dataclasses import dataclass, field
from itertools import count

from swarm_consensus.core.base.calls import CallStatus
from swarm_consensus.core.base.reasons import CALL_LATE, CALL_RATE, TOO_MANY_BYTES, TOO_MANY_CALLS
from swarm_consensus.core.base.units import MICROSECOND, SECOND
from swarm_consensus.core.radio.pacing.budget import TokenBucket
from swarm_consensus.core.radio.wire.chunks import OPENING, UnitFragment, UnitKind, end_unit
from swarm_consensus.core.radio.wire.errors import MalformedError
from swarm_consensus.features.admin.stations.messages import (
    CallClosed,
    CallItem,
    CallOpened,
    EndCall,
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

STATIONS_MAX = 16
# Processes with the same station name.
SESSIONS_MAX = 8
OFFER_NS = 3 * SECOND
LEASE_NS = 6 * SECOND
# A call is refused if it is older than this, plus the time for its payload at the given rate.
CALL_AGE_NS_MAX, PAYLOAD_BYTES_PER_SECOND = 10 * SECOND, 500_000
# Offers, refusals of sessions and answers to keep-alives, for each station.
REPLIES_PER_SECOND = 50
# Calls with unsent units in one lane, refused ones included; a station that reads has few.
WAITING_CALLS_MAX = 4_096

Reply = SessionOffer | SessionData | SessionEnd


@dataclass(slots=True, eq=False)
class _Call:
    """
    A call, from its first fragment on.

    :param number: the station's number of the call.
    :param local: the robot's number of the call, once it is open.
    :param has_items: whether an item was queued for it.
    """

    process: _Process
    urgent: bool
    number: int
    local: int | None = None
    has_items: bool = False


@dataclass(slots=True, eq=False)
class _Process:
    """A session with its calls, by urgency and number."""

    station: _Station
    session: CallSession
    calls: dict[bool, dict[int, _Call]] = field(default_factory=lambda: {True: {}, False: {}})
    highest: dict[bool, int] = field(default_factory=lambda: {True: -1, False: -1})


class _Station:
    """The sessions of one name, and the rate limits that they share."""

    def __init__(self, name: str, now_ns: int) -> None:
        self.name = name
        self.heard_ns = now_ns
        self.processes: dict[int, _Process] = {}
        self.replies = TokenBucket(REPLIES_PER_SECOND, REPLIES_PER_SECOND, now_ns)
        self.new_calls = {
            urgent: TokenBucket(bounds.calls_per_second, 2 * bounds.calls_per_second, now_ns)
            for urgent, bounds in CALL_BOUNDS.items()
        }
        # Offer times of the ended sessions, by token, until their offers expire.
        self.ended: dict[int, int] = {}


def spend(bucket: TokenBucket, now_ns: int) -> bool:
    """Take one token, and return whether there was one."""
    if bucket.level(now_ns) < 1:
        return False
    bucket.take(1, now_ns)
    return True


class Callee:
    """
    The sessions and calls of one boot of a robot.

    :param boot: a random number of this boot, below 2**63.
    :ivar events: opened and closed calls; the caller empties the list.
    :ivar refused: number of refusals, by reason.
    """

    def __init__(self, boot: int, now_ns: int) -> None:
        self.events: list[CallOpened | CallClosed] = []
        self.refused: Counter[str] = Counter()
        self._boot = boot
        self._stations: dict[str, _Station] = {}
        self._calls: dict[int, _Call] = {}
        # An answer that was meant for a call of an earlier boot must not match a new call.
        self._numbers = count(boot >> 1)
        self._replies: list[tuple[str, Reply]] = []
        self._pace = pace(False, now_ns)
        self._overflow = TokenBucket(2, 2, now_ns)

    # -- inputs -----------------------------------------------------------------------------------

    def receive(self, name: str, message: object, now_ns: int) -> None:
        """Process a message of a station, whose identity the caller has checked."""
        if not isinstance(message, (SessionRequest, SessionData, SessionEnd)):
            self.refused['NOT_A_CALL'] += 1
            return
        station = self._stations.get(name)
        if station is None:
            if len(self._stations) >= STATIONS_MAX:
                self.refused['TOO_MANY_STATIONS'] += 1
                if spend(self._overflow, now_ns):
                    reason = f'the robot already serves {STATIONS_MAX} other stations'
                    self._replies.append((name, SessionEnd(message.token, reason)))
                return
            station = self._stations[name] = _Station(name, now_ns)
        station.heard_ns = now_ns
        self._expire(station, now_ns)
        if isinstance(message, SessionData):
            self._data(station, message, now_ns)
        elif isinstance(message, SessionEnd):
            if message.token in station.processes:
                self._close(station.processes[message.token], 'the station has left')
        elif reason := self._crowded(station):
            self._reply(station, SessionEnd(message.token, reason), now_ns)
        else:
            offer = SessionOffer(message.token, self._boot, now_ns // MICROSECOND, message.clock_us)
            self._reply(station, offer, now_ns)

    def item(self, item: CallItem) -> None:
        """Queue an item; if the station then exceeds its bound, end its largest backlog."""
        call = self._calls.get(item.call)
        if call is None:
            return
        process, urgent = call.process, call.urgent
        if reason := oversize('item', len(item.data), urgent):
            self._interrupt(call, 'OVERSIZE', reason)
            return
        call.has_items = True
        process.session.lanes[urgent].queue.put(call.number, UnitKind.ITEM, item.data, item.slot)
        most = CALL_BOUNDS[urgent].held_bytes_max
        queues = {p: p.session.lanes[urgent].queue for p in process.station.processes.values()}
        while sum(queue.bytes for queue in queues.values()) > most:
            self.refused['BACKLOG'] += 1
            process = max(queues, key=lambda each: queues[each].bytes)
            ((number, size),) = queues[process].backlog.most_common(1)
            reason = f'more than {most} bytes of items wait for this station'
            if size <= CALL_BOUNDS[urgent].item_bytes_max // 32:
                # The backlog consists of small calls, whose ends would take as much space.
                self._end_session(process, reason)
                del queues[process]
            else:
                self._abort(process, urgent, number, reason)
                queues[process].put(number, UnitKind.END, end_unit(CallStatus.INTERRUPTED, reason))

    def end(self, end: EndCall) -> None:
        """End a call after its items."""
        if end.call in self._calls:
            self._finish(self._calls[end.call], end.status, end.reason)

    def expel(self, name: str, reason: str) -> None:
        """End all sessions of a station."""
        station = self._stations.get(name)
        for process in tuple(station.processes.values()) if station else ():
            self._end_session(process, reason)

    # -- outputs ----------------------------------------------------------------------------------

    def take(self, now_ns: int, held: Collection[bool] = ()) -> list[tuple[str, Reply]]:
        """
        Run the timers, and return the messages to send, each with its station.

        :param held: the lanes, by urgency, that have to wait for the carrier.
        """
        for station in tuple(self._stations.values()):
            self._expire(station, now_ns)
            if not station.processes and now_ns - station.heard_ns > OFFER_NS:
                del self._stations[station.name]
        # The sessions share one rate, so the one that has waited longest goes first.
        for process in sorted(self._processes(), key=lambda p: p.session.lanes[False].served_ns):
            name = process.station.name
            self._replies += [(name, each) for each in process.session.take(now_ns, held)]
            if process.session.stalled:
                self._end_session(process, STALLED)
        replies, self._replies = self._replies, []
        return replies

    def due_ns(self, now_ns: int, held: Collection[bool] = ()) -> int:
        """Return when `take` is next due."""
        sessions = [process.session for process in self._processes()]
        due = (min(each.due_ns(now_ns, held), each.echoed_ns + LEASE_NS) for each in sessions)
        return min(due, default=NEVER_NS)

    # -- sessions ---------------------------------------------------------------------------------

    def _processes(self) -> Iterator[_Process]:
        for station in self._stations.values():
            yield from station.processes.values()

    def _crowded(self, station: _Station) -> str:
        if len(station.processes) < SESSIONS_MAX:
            return ''
        self.refused['TOO_MANY_SESSIONS'] += 1
        return f'the robot already serves {SESSIONS_MAX} processes with the name "{station.name}"'

    def _may_reply(self, station: _Station, now_ns: int) -> bool:
        allowed = spend(station.replies, now_ns)
        if not allowed:
            self.refused['TOO_MANY_REQUESTS'] += 1
        return allowed

    def _reply(self, station: _Station, reply: Reply, now_ns: int) -> None:
        if self._may_reply(station, now_ns):
            self._replies.append((station.name, reply))

    def _data(self, station: _Station, message: SessionData, now_ns: int) -> None:
        process = station.processes.get(message.token) or self._start(station, message, now_ns)
        if process is None:
            return
        session = process.session
        try:
            for fragment in session.receive(message, now_ns):
                self._fragment(process, message.urgent, fragment, now_ns)
        except MalformedError as error:
            self.refused['MALFORMED'] += 1
            self._end_session(process, f'the station has sent invalid data: {error}')
            return
        if len(session.lanes[message.urgent].queue) > WAITING_CALLS_MAX:
            self.refused['BACKLOG'] += 1
            self._end_session(process, 'the station opens calls faster than it reads the answers')
        elif message.ack is None and message.piece is None:
            session.keep_alive |= self._may_reply(station, now_ns)

    def _start(self, station: _Station, message: SessionData, now_ns: int) -> _Process | None:
        """Start the session of a message, or refuse it."""
        offered_ns = message.offered_us * MICROSECOND
        if message.boot != self._boot:
            self.refused['OLD_SESSION'] += 1
            reason = 'the robot has restarted'
        elif message.token in station.ended or not 0 <= now_ns - offered_ns < OFFER_NS:
            self.refused['OLD_SESSION'] += 1
            reason = 'the robot has ended the session: it did not hear the station in time'
        else:
            reason = self._crowded(station)
        if reason:
            self._reply(station, SessionEnd(message.token, reason), now_ns)
            return None
        session = CallSession(message.token, self._boot, message.offered_us, self._pace, now_ns)
        session.echoed_ns = offered_ns
        return station.processes.setdefault(message.token, _Process(station, session))

    def _expire(self, station: _Station, now_ns: int) -> None:
        for process in tuple(station.processes.values()):
            if now_ns - process.session.echoed_ns >= LEASE_NS:
                self._close(process, 'the lease of the station has lapsed')
        if station.ended:
            ended = station.ended.items()
            station.ended = {token: at_ns for token, at_ns in ended if now_ns - at_ns < OFFER_NS}

    def _end_session(self, process: _Process, reason: str) -> None:
        self._close(process, reason)
        self._replies.append((process.station.name, SessionEnd(process.session.token, reason)))

    def _close(self, process: _Process, reason: str) -> None:
        station, session = process.station, process.session
        del station.processes[session.token]
        station.ended[session.token] = session.offered_us * MICROSECOND
        for urgent, calls in process.calls.items():
            for number in tuple(calls):
                self._abort(process, urgent, number, reason)

    # -- calls ------------------------------------------------------------------------------------

    def _fragment(
        self, process: _Process, urgent: bool, fragment: UnitFragment, now_ns: int
    ) -> None:
        number, calls = fragment.call, process.calls[urgent]
        if fragment.kind is UnitKind.END:
            self._abort(process, urgent, number, 'the station has cancelled the call')
            return
        if number > process.highest[urgent]:
            process.highest[urgent] = number
            size = len(fragment.data) + fragment.rest - OPENING.size
            counter, reason = self._exceeded(process.station, urgent, size, now_ns)
            calls[number] = _Call(process, urgent, number)
            if reason:
                self._refuse(calls[number], counter, reason)
        call = calls.get(number)
        if call is None:
            # The rest of a call that was refused at its first fragment.
            return
        if fragment.kind is not UnitKind.OPEN or call.local is not None:
            raise MalformedError('a call has more than one payload')
        unit = process.session.lanes[urgent].assembler.add(fragment)
        if unit is not None:
            self._open(call, unit, now_ns)

    def _exceeded(self, station: _Station, urgent: bool, size: int, now_ns: int) -> tuple[str, str]:
        """Return the counter and the text of the bound that a new call exceeds; '' for none."""
        bounds, processes = CALL_BOUNDS[urgent], station.processes.values()
        calls = 'urgent calls' if urgent else 'calls'
        if not spend(station.new_calls[urgent], now_ns):
            return 'CALL_RATE', CALL_RATE.format(most=bounds.calls_per_second, calls=calls)
        if sum(len(each.calls[urgent]) for each in processes) >= bounds.calls_max:
            reason = TOO_MANY_CALLS.format(most=bounds.calls_max, calls=calls)
            if not urgent:
                return 'TOO_MANY_CALLS', reason
            # Requests that wait for a robot to come to rest must not keep a new stop out.
            others = [call for each in processes for call in each.calls[urgent].values()]
            oldest = min(others, key=lambda call: (call.has_items, call.local or 0))
            self._interrupt(oldest, 'TOO_MANY_CALLS', reason)
        if reason := oversize('payload', size, urgent):
            return 'OVERSIZE', reason
        most = bounds.held_bytes_max
        if size + sum(each.session.lanes[urgent].assembler.bytes for each in processes) > most:
            return 'TOO_MANY_BYTES', TOO_MANY_BYTES.format(most=most)
        return '', ''

    def _open(self, call: _Call, unit: bytes, now_ns: int) -> None:
        if len(unit) < OPENING.size:
            raise MalformedError('a call has no endpoint')
        endpoint, made_us = OPENING.unpack_from(unit)
        age_ns = now_ns - made_us * MICROSECOND
        if not 0 <= age_ns <= CALL_AGE_NS_MAX + len(unit) * SECOND // PAYLOAD_BYTES_PER_SECOND:
            self._refuse(call, 'LATE', CALL_LATE.format(age_s=age_ns / SECOND))
            return
        call.local = next(self._numbers)
        self._calls[call.local] = call
        name = call.process.station.name
        self.events.append(CallOpened(call.local, name, endpoint, unit[OPENING.size :]))

    def _refuse(self, call: _Call, counter: str, reason: str) -> None:
        self.refused[counter] += 1
        self._finish(call, CallStatus.REFUSED, reason)

    def _interrupt(self, call: _Call, counter: str, reason: str) -> None:
        self.refused[counter] += 1
        call.process.session.lanes[call.urgent].assembler.drop(call.number)
        self._finish(call, CallStatus.INTERRUPTED, reason)
        if call.local is not None:
            self.events.append(CallClosed(call.local, reason))

    def _finish(self, call: _Call, status: CallStatus, reason: str) -> None:
        """Forget a call, and queue its end."""
        del call.process.calls[call.urgent][call.number]
        if call.local is not None:
            del self._calls[call.local]
        queue = call.process.session.lanes[call.urgent].queue
        queue.put(call.number, UnitKind.END, end_unit(status, reason))

    def _abort(self, process: _Process, urgent: bool, number: int, reason: str) -> None:
        """Forget a call with its waiting units, and report it if it was open."""
        lane = process.session.lanes[urgent]
        lane.queue.drop(number)
        lane.assembler.drop(number)
        call = process.calls[urgent].pop(number, None)
        if call is not None and call.local is not None:
            del self._calls[call.local]
            self.events.append(CallClosed(call.local, reason))
