"""
Joins the changes that this robot has received with the stations and the names of their callers.

The station of a change is fixed when the change is proposed. A name counts only if it has come the
same way: through that station, or like the change from the robot's own graph.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TypeVar

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.work_record.entries import RequesterEntry
from swarm_consensus.features.fleet.work_record.messages import RequesterUpdate, StationCallUpdate

KeyT = TypeVar('KeyT')
ValueT = TypeVar('ValueT')

# How long an applied change waits for its name.
NAME_WAIT_NS = SECOND
# `swarm stop` stops the robots of its host first, and sends its name once it has loaded ROS.
STOP_NAME_WAIT_NS = 10 * SECOND
# How long a name waits for its change.
NAME_LIFETIME_NS = 10 * SECOND
# The bound of each table; the oldest item makes room.
ITEMS_MAX = 4096


@dataclass(slots=True)
class _Change:
    """
    A change with its caller.

    :param station: '' for the robot's own graph.
    :param has_id: whether the caller has given the request id, which a name needs.
    """

    station: str
    has_id: bool
    entry: RequesterEntry
    due_ns: int = 0


class Requesters:
    """
    The callers of one robot.

    :ivar ready: the finished entries; the caller empties the list.
    """

    def __init__(self, robot: str) -> None:
        self.ready: list[RequesterEntry] = []
        self._robot = robot
        # The stations with an open call, by request id and whether it is a stop. The gateway bounds
        # the calls, and reports the end of each.
        self._calls: dict[tuple[str, bool], list[str]] = {}
        # Names that precede their change, with their expiry, by station and request id.
        self._early: dict[tuple[str, str], tuple[str, int]] = {}
        # By request id. A proposal that has timed out stays, since it may yet be applied.
        self._proposed: dict[str, _Change] = {}
        self._unnamed: dict[str, _Change] = {}

    @property
    def due_ns(self) -> int | None:
        """When the next change stops waiting for its name."""
        return min((change.due_ns for change in self._unnamed.values()), default=None)

    def on_station_call(self, update: StationCallUpdate) -> None:
        """Follow the open calls of stations."""
        key = update.request_id, update.is_stop
        stations = self._calls.setdefault(key, [])
        if update.is_open:
            stations.append(update.station)
        elif update.station in stations:
            stations.remove(update.station)
        if not stations:
            del self._calls[key]

    def on_named(self, named: RequesterUpdate, now_ns: int) -> None:
        """Give a name to its change, unless that has one, or keep it for a change that follows."""
        request_id = named.request_id
        change = self._unnamed.get(request_id) or self._proposed.get(request_id)
        if change is None:
            early = named.name, now_ns + NAME_LIFETIME_NS
            _put(self._early, (named.station, request_id), early)
        elif change.station == named.station and not change.entry.asked_by:
            change.entry.asked_by = named.name
            if self._unnamed.pop(request_id, None) is not None:
                self.ready.append(change.entry)

    def on_proposed(self, request_id: str, has_id: bool, now_ns: int) -> None:
        """Fix the caller of a change; a retry keeps that of the first attempt."""
        if request_id not in self._proposed:
            change = self._change(request_id if has_id else '', False, now_ns)
            _put(self._proposed, request_id, change)

    def on_applied(self, request_id: str, index: int, fresh: bool, now_ns: int) -> None:
        """Finish a change that this robot has proposed, if it has taken effect."""
        change = self._proposed.pop(request_id, None)
        if change is not None and fresh:
            change.entry.change = index
            self._await_name(request_id, change, now_ns + NAME_WAIT_NS)

    def on_stop(self, request_id: str, stop: str, now_ns: int) -> None:
        """Take a stop that this robot has made."""
        change = self._change(request_id, True, now_ns)
        change.entry.stop = stop
        self._await_name(request_id, change, now_ns + STOP_NAME_WAIT_NS)

    def expire(self, now_ns: int | None) -> None:
        """Finish the changes whose names have not come in time; None finishes all."""
        for request_id, change in tuple(self._unnamed.items()):
            if now_ns is None or change.due_ns <= now_ns:
                self.ready.append(self._unnamed.pop(request_id).entry)

    def _change(self, request_id: str, is_stop: bool, now_ns: int) -> _Change:
        station = self._calls.get((request_id, is_stop), [''])[0]
        name, expiry_ns = self._early.pop((station, request_id), ('', 0))
        asked_by = name if now_ns < expiry_ns else ''
        entry = RequesterEntry(asked_by=asked_by, through=station or self._robot)
        return _Change(station, bool(request_id), entry)

    def _await_name(self, request_id: str, change: _Change, due_ns: int) -> None:
        has_room = request_id not in self._unnamed and len(self._unnamed) < ITEMS_MAX
        if change.has_id and has_room and not change.entry.asked_by:
            change.due_ns = due_ns
            self._unnamed[request_id] = change
        else:
            self.ready.append(change.entry)


def _put(table: dict[KeyT, ValueT], key: KeyT, item: ValueT) -> None:
    table.pop(key, None)
    table[key] = item
    if len(table) > ITEMS_MAX:
        del table[next(iter(table))]
