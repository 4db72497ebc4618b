"""
The keys through which workers share the chargers, and the order of their queue.

A charger's key names its holder. It has no lease, since a robot that is silent may still stand
there. Each robot also has a key with its `ChargeEntry`, and a faulty charger one with the reason.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import asdict, dataclass
from functools import partial
import json
from typing import Protocol

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.keyvalue.protocol.operations import Delete, Expected, Item, Put

PREFIX = 'charging/'
HOLDERS, FAULTS, ROBOTS = (f'{PREFIX}{each}/' for each in ('chargers', 'faults', 'robots'))
# A robot that queues or holds a charger renews its entry; others skip it in the queue if it stops.
RENEW_NS, SKIP_NS = 5 * SECOND, 20 * SECOND
# Without a read for this long, the robot is cut off, and the time does not count against others.
CUT_OFF_NS = 7 * SECOND


class ChargerStore(Protocol):
    """The key-value store of the swarm. Requests may be lost."""

    def read(self, done: Callable[[Sequence[Item]], None], prefix: str = PREFIX) -> None:
        """Read the keys with a prefix linearizably; call `done` only on success."""

    def write(self, change: Put | Delete) -> None:
        """Request a change."""


@dataclass(frozen=True)
class ChargeEntry:
    """
    The state that a robot publishes.

    :param wants: the chargers for which it queues, nearest first.
    :param urgent: whether it cannot work until it has charged.
    :param yields: whether it holds a charger and could leave it.
    :param spot: the waypoint on which it parks without right of way, or -1.
    :param range_m: its measured range on a full battery, or 0.
    """

    level: float = 1.0
    wants: tuple[str, ...] = ()
    urgent: bool = False
    yields: bool = False
    spot: int = -1
    range_m: float = 0.0


class ChargerBoard:
    """One robot's newest view of the keys; `holders` and `faults` are by charger."""

    def __init__(self, robot: str, chargers: Collection[str], store: ChargerStore) -> None:
        self.robot, self._chargers, self._store = robot, chargers, store
        self.holders: dict[str, str] = {}
        self.faults: dict[str, str] = {}
        self.entries: dict[str, ChargeEntry] = {}
        # The index of each key's last change, and when that was first seen by `_clock_ns`.
        self._seen: dict[str, tuple[int, int]] = {}
        self._clock_ns = 0
        self._asked_ns: int | None = None
        self.read_ns: int | None = None
        self._answer: tuple[int, Sequence[Item]] | None = None

    def poll(self, now_ns: int, period_ns: int) -> bool:
        """Read periodically; return whether the view is new."""
        answer, self._answer = self._answer, None
        if answer and (self.read_ns is None or answer[0] > self.read_ns):
            self._take(*answer)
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
        return self._seen.get(key, (0, 0))[0]

    def age_ns(self, *keys: str) -> int:
        """Return how long none of the keys has changed, in the time that this robot could tell."""
        return self._clock_ns - max(self._seen.get(key, (0, 0))[1] for key in keys)

    def change(self, key: str, text: str | None) -> None:
        """Set or delete a key, unless it has changed since this view."""
        same = Expected(modified_index=self.index(key))
        self._store.write(Delete(key, same) if text is None else Put(key, text.encode(), 0, same))

    def publish(self, entry: ChargeEntry) -> None:
        """Store this robot's entry if it has changed, or is due for renewal."""
        old, key = self.entries.get(self.robot), ROBOTS + self.robot
        active = entry.wants or self.robot in self.holders.values()
        if (
            old is None
            or (set(old.wants), old.urgent, old.yields, old.spot)
            != (set(entry.wants), entry.urgent, entry.yields, entry.spot)
            or abs(old.range_m - entry.range_m) > 0.1 * entry.range_m
            or (active and self.age_ns(key) >= RENEW_NS)
        ):
            self.change(key, json.dumps(asdict(entry)))

    def far_back(self, entry: ChargeEntry) -> bool:
        """Return whether this robot has two others ahead of it for each charger that it wants."""
        own, wants = _order(self.robot, entry), set(entry.wants)
        others = [(k, v) for k, v in self._live().items() if k != self.robot]
        return sum(_order(k, v) < own and wants <= set(v.wants) for k, v in others) >= 2 * len(
            wants
        )

    def turns(self, charged: float) -> tuple[dict[str, str], list[str]]:
        """Return the free charger for each robot whose turn it is, and who must make room."""
        live = self._live()
        order = sorted(live, key=lambda name: _order(name, live[name]))
        willing = {v: k for k, v in self.holders.items() if v in live and live[v].yields}
        turns: dict[str, str] = {}
        leaving: list[str] = []
        for robot in order:
            entry, taken = live[robot], {*self.holders, *turns.values()}
            free = [each for each in entry.wants if each not in taken]
            # Half of the fleet keeps working, unless it cannot.
            if free and (entry.urgent or len(taken) < max(1, len(self.entries) // 2)):
                turns[robot] = free[0]
            elif entry.urgent or entry.level < charged:
                fullest = [x for x in reversed(order) if willing.get(x) in entry.wants]
                leaving += [each for each in fullest if each not in leaving][:1]
        return turns, leaving

    def _live(self) -> dict[str, ChargeEntry]:
        return {k: v for k, v in self.entries.items() if self.age_ns(ROBOTS + k) <= SKIP_NS}

    def _answered(self, asked_ns: int, items: Sequence[Item]) -> None:
        self._answer = asked_ns, items

    def _take(self, asked_ns: int, items: Sequence[Item]) -> None:
        if self.read_ns is not None:
            self._clock_ns += min(asked_ns - self.read_ns, CUT_OFF_NS)
        self.read_ns = asked_ns
        self._seen = {
            x.key: self._seen[x.key]
            if self.index(x.key) == x.modified_index
            else (x.modified_index, self._clock_ns)
            for x in items
        }
        texts = {x.key: x.value.decode(errors='replace') for x in items}
        self.holders, self.faults = (
            {name: texts[prefix + name] for name in self._chargers if prefix + name in texts}
            for prefix in (HOLDERS, FAULTS)
        )
        self.entries = {
            key.removeprefix(ROBOTS): entry
            for key, text in texts.items()
            if key.startswith(ROBOTS) and (entry := _parsed(text))
        }


def _order(robot: str, entry: ChargeEntry) -> tuple[bool, float, str]:
    return not entry.urgent, entry.level, robot


def _parsed(text: str) -> ChargeEntry | None:
    """Return None for an invalid entry; its robot then replaces it."""
    try:
        data = json.loads(text)
        flags = bool(data['urgent']), bool(data['yields'])
        level, range_m = float(data['level']), float(data['range_m'])
        entry = ChargeEntry(
            level, tuple(map(str, data['wants'])), *flags, int(data['spot']), range_m
        )
    except (ValueError, TypeError, KeyError, OverflowError, RecursionError):
        return None
    return entry if 0.0 <= level <= 1.0 and 0.0 <= range_m <= 1e9 else None
