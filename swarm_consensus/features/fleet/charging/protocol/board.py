"""
The keys through which workers share the chargers, and the order of their queue.

A charger's key names its holder. It has no lease, since a robot that is silent may still stand
there. Each robot also has a key with its `ChargeEntry`, and a faulty charger one with the reason.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import asdict
from functools import partial
import json
import math
from typing import NamedTuple, Protocol

from swarm_consensus.core.base.geometry.types import Pose
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.features.keyvalue.protocol.operations import Delete, Expected, Item, Put

PREFIX = 'charging/'
HOLDERS = f'{PREFIX}chargers/'
FAULTS = f'{PREFIX}faults/'
ROBOTS = f'{PREFIX}robots/'
# A robot that queues or holds a charger renews its entry at this period.
RENEW_NS = 5 * SECOND
# A robot is skipped in the queue after this long without a renewal.
SKIP_NS = 20 * SECOND
# Without a read for this long, the robot is cut off, and the time does not count against others.
CUT_OFF_NS = 7 * SECOND
# A robot with this many others ahead of it for each charger does not renew its entry.
AHEAD_PER_CHARGER = 2
# A measured range is stored again once it has changed by this share.
RANGE_CHANGE = 0.1
RANGE_MAX_M = 1e9


class ChargerStore(Protocol):
    """The key-value store of the swarm. Requests may be lost."""

    def read(self, done: Callable[[Sequence[Item]], None], prefix: str = PREFIX) -> None:
        """Read the keys with a prefix linearizably; call `done` only on success."""

    def write(self, change: Put | Delete) -> None:
        """Request a change."""


@value
class ChargeEntry:
    """
    The state that a robot publishes. A stored key may lack the last five fields.

    :param wants: the chargers for which it queues, nearest first.
    :param urgent: whether it takes no further task until it has charged.
    :param yields: whether it holds a charger and could leave it.
    :param spot: the waypoint on which it parks to wait, or -1.
    :param range_m: its measured range on a full battery, or 0.
    :param near: whether a holder may make room for it now.
    :param busy: whether it must finish a task first.
    :param wall_s: when it was written, by the robot's own clock.
    :param dock_pose: its pose in the dock that it is in, enters or leaves; otherwise ().
    :param powered: whether its battery reports a charger.
    """

    level: float = 1.0
    wants: tuple[str, ...] = ()
    urgent: bool = False
    yields: bool = False
    spot: int = -1
    range_m: float = 0.0
    near: bool = True
    busy: bool = False
    wall_s: int = 0
    dock_pose: Pose | tuple[()] = ()
    powered: bool = False

    def gets_room(self, room_level: float) -> bool:
        """Return whether a holder makes room for this robot, if it does so below a level."""
        return self.urgent or self.level < room_level


@value
class ChargerTurns:
    """
    Who gets which charger, by robot.

    :param free: the charger that a robot may claim now.
    :param held: the charger whose holder makes room for a robot, once that is near.
    """

    free: dict[str, str]
    held: dict[str, str]


class _Seen(NamedTuple):
    """The log index of a key's last change, and when that was first seen, by the board's clock."""

    log_index: int = 0
    clock_ns: int = 0


class ChargerBoard:
    """
    One robot's newest view of the keys.

    :ivar holders: the robot that holds each charger.
    :ivar faults: the reason for each faulty charger.
    :ivar read_ns: when the newest view was requested; None before the first.
    """

    def __init__(self, robot: str, chargers: Collection[str], store: ChargerStore) -> None:
        self.robot = robot
        self.holders: dict[str, str] = {}
        self.faults: dict[str, str] = {}
        self.entries: dict[str, ChargeEntry] = {}
        self.read_ns: int | None = None
        self._chargers = chargers
        self._store = store
        self._seen: dict[str, _Seen] = {}
        # The time during which this robot could read the keys.
        self._clock_ns = 0
        self._asked_ns: int | None = None
        self._answer: tuple[int, Sequence[Item]] | None = None

    def poll(self, now_ns: int, period_ns: int) -> bool:
        """Read periodically; return whether the view is new."""
        if self._answer is not None:
            asked_ns, items = self._answer
            self._answer = None
            if self.read_ns is None or asked_ns > self.read_ns:
                self._take(asked_ns, items)
                return True
        if self._asked_ns is None or now_ns - self._asked_ns >= period_ns:
            self._asked_ns = now_ns
            self._store.read(partial(self._answered, now_ns))
        return False

    def connected(self, now_ns: int) -> bool:
        """Return whether the view is recent."""
        return self.read_ns is not None and now_ns - self.read_ns <= CUT_OFF_NS

    def index(self, key: str) -> int:
        """Return the log index of a key's last change; 0 if it does not exist."""
        return self._seen.get(key, _Seen()).log_index

    def age_ns(self, *keys: str) -> int:
        """Return how long none of the keys has changed, while this robot was connected."""
        return self._clock_ns - max(self._seen.get(key, _Seen()).clock_ns for key in keys)

    def change(self, key: str, text: str | None) -> None:
        """Set or delete a key, unless it has changed since this view."""
        same = Expected(modified_index=self.index(key))
        self._store.write(Delete(key, same) if text is None else Put(key, text.encode(), 0, same))

    def publish(self, entry: ChargeEntry) -> None:
        """Store this robot's entry if it has changed, or is due for renewal."""
        old = self.entries.get(self.robot)
        key = ROBOTS + self.robot
        is_active = bool(entry.wants) or self.robot in self.holders.values()
        if old is None or _differ(old, entry) or (is_active and self.age_ns(key) >= RENEW_NS):
            self.change(key, json.dumps(asdict(entry)))

    def others(self) -> dict[str, ChargeEntry]:
        """Return the entries that other robots have renewed recently."""
        return {robot: entry for robot, entry in self._live().items() if robot != self.robot}

    def is_far_back(self, entry: ChargeEntry) -> bool:
        """Return whether many robots are ahead of this one for the chargers that it wants."""
        own = _order(self.robot, entry)
        wants = set(entry.wants)
        ahead = sum(
            _order(robot, other) < own and wants <= set(other.wants)
            for robot, other in self.others().items()
        )
        return ahead >= AHEAD_PER_CHARGER * len(wants)

    def turns(self, room_level: float) -> ChargerTurns:
        """Serve the queue in its order."""
        live = self._live()
        order = sorted(live, key=lambda robot: _order(robot, live[robot]))
        charger_of = {robot: charger for charger, robot in self.holders.items()}
        # The fullest holder comes first.
        yielded = [charger_of[x] for x in reversed(order) if x in charger_of and live[x].yields]
        # Half of the fleet keeps working, unless it cannot.
        early_max = max(1, len(self.entries) // 2)
        turns = ChargerTurns({}, {})
        for robot in order:
            entry = live[robot]
            taken = {*self.holders, *turns.free.values()}
            free = [each for each in entry.wants if each not in taken]
            held = [each for each in yielded if each in entry.wants]
            if free and (entry.urgent or len(taken) < early_max):
                turns.free[robot] = free[0]
            elif held and entry.gets_room(room_level):
                turns.held[robot] = held[0]
                yielded.remove(held[0])
        return turns

    def _live(self) -> dict[str, ChargeEntry]:
        entries = self.entries.items()
        return {robot: entry for robot, entry in entries if self.age_ns(ROBOTS + robot) <= SKIP_NS}

    def _answered(self, asked_ns: int, items: Sequence[Item]) -> None:
        self._answer = asked_ns, items

    def _take(self, asked_ns: int, items: Sequence[Item]) -> None:
        if self.read_ns is not None:
            self._clock_ns += min(asked_ns - self.read_ns, CUT_OFF_NS)
        self.read_ns = asked_ns
        self._seen = {item.key: self._seen_of(item) for item in items}
        texts = {item.key: item.value.decode(errors='replace') for item in items}
        self.holders = self._by_charger(texts, HOLDERS)
        self.faults = self._by_charger(texts, FAULTS)
        self.entries = {
            key.removeprefix(ROBOTS): entry
            for key, text in texts.items()
            if key.startswith(ROBOTS) and (entry := _parsed(text))
        }

    def _seen_of(self, item: Item) -> _Seen:
        if self.index(item.key) == item.modified_index:
            return self._seen[item.key]
        return _Seen(item.modified_index, self._clock_ns)

    def _by_charger(self, texts: dict[str, str], prefix: str) -> dict[str, str]:
        return {name: texts[prefix + name] for name in self._chargers if prefix + name in texts}


def _order(robot: str, entry: ChargeEntry) -> tuple[bool, bool, float, str]:
    return not entry.urgent, entry.urgent and entry.busy, entry.level, robot


def _differ(old: ChargeEntry, new: ChargeEntry) -> bool:
    """Return whether the other robots must learn of a change before the next renewal."""
    return (
        set(old.wants) != set(new.wants)
        or old.urgent != new.urgent
        or old.yields != new.yields
        or old.spot != new.spot
        or old.near != new.near
        or old.dock_pose != new.dock_pose
        or (bool(new.dock_pose) and old.powered != new.powered)
        or (new.urgent and old.busy != new.busy)
        or abs(old.range_m - new.range_m) > RANGE_CHANGE * new.range_m
    )


def _pose_of(numbers: Sequence[float]) -> Pose | tuple[()]:
    if not numbers:
        return ()
    x_m, y_m, yaw = map(float, numbers)
    return (x_m, y_m, yaw) if math.isfinite(x_m + y_m + yaw) else ()


def _parsed(text: str) -> ChargeEntry | None:
    """Return None for an invalid entry; its robot then replaces it."""
    try:
        data = json.loads(text)
        entry = ChargeEntry(
            level=float(data['level']),
            wants=tuple(map(str, data['wants'])),
            urgent=bool(data['urgent']),
            yields=bool(data['yields']),
            spot=int(data['spot']),
            range_m=float(data['range_m']),
            near=bool(data.get('near', True)),
            busy=bool(data.get('busy', False)),
            wall_s=int(data.get('wall_s', 0)),
            dock_pose=_pose_of(data.get('dock_pose', ())),
            powered=bool(data.get('powered', False)),
        )
    except (ValueError, TypeError, KeyError, OverflowError, RecursionError):
        return None
    return entry if 0.0 <= entry.level <= 1.0 and 0.0 <= entry.range_m <= RANGE_MAX_M else None
