"""
Tracking of neighbours, two-hop neighbours and more distant robots.

From its neighbours' hellos, a robot knows the graph within two hops, which determines who needs an
item relayed (relay.py). Distant robots are tracked by gossiped heartbeat counters; a robot whose
counter stops increasing is gone (van Renesse, Minsky and Hayden, 1998, section 2).
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
import hashlib

from swarm_consensus.core.decide.protocol.messages import (
    ROBOTS_MAX,
    SIGNS_MAX,
    Hello,
    RelayedHeartbeat,
)


def roster_hash(robots: Sequence[str]) -> int:
    """Return a 63-bit hash of the sorted names of all robots."""
    digest = hashlib.blake2b(b'swarm_consensus/roster/1', digest_size=8)
    for robot in robots:
        name = robot.encode()
        digest.update(len(name).to_bytes(4, 'big') + name)
    return int.from_bytes(digest.digest(), 'big') & (2**63 - 1)


@dataclass(slots=True)
class _Neighbour:
    """
    A robot in radio range.

    :ivar hears: mask of the robots that it hears, including itself; 0 if it has a different roster.
    """

    at: int
    hears: int


@dataclass(slots=True)
class _Heartbeat:
    """
    The newest heartbeat of another robot.

    :ivar told: the last counter that this robot relayed.
    :ivar told_at: tick of that relay.
    """

    incarnation: int
    beat: int
    at: int
    told: tuple[int, int] = (0, 0)
    told_at: int = -1


class Neighbours:
    """
    One robot's view of its neighbourhood.

    :param robots: names of all robots of the swarm; only these have an index in wire masks. Any
        other robot, possibly this one, is a guest with a local index.
    :param near_ticks: time after which a silent neighbour counts as out of range.
    :param far_ticks: time without a new heartbeat after which a robot counts as gone.
    :raises ValueError: there are more robots than fit in a mask.
    """

    def __init__(self, robot: str, robots: Sequence[str], near_ticks: int, far_ticks: int) -> None:
        if len(robots) > ROBOTS_MAX:
            raise ValueError(f'{len(robots)} robots; evidence gossip supports at most {ROBOTS_MAX}')
        self.robot = robot
        self.robots = tuple(sorted(robots))
        self.indexes = {name: place for place, name in enumerate(self.robots)}
        self.roster = roster_hash(self.robots)
        self._named_mask = (1 << len(self.robots)) - 1
        self.join(robot)
        self._near_ticks = near_ticks
        self._far_ticks = far_ticks
        self._near: dict[str, _Neighbour] = {}
        self._near_mask = 0
        # Incremented whenever the neighbours or their own neighbours change.
        self.changes = 0
        # Cached mask of the robots that all neighbours hear, and the `changes` value it is valid
        # for.
        self._common = 0
        self._common_at = -1
        self._heartbeats: dict[str, _Heartbeat] = {}
        # Cached set of reachable robots, and its expiry tick unless a robot appears.
        self._reachable: frozenset[str] = frozenset()
        self._reachable_until = -1

    def join(self, robot: str) -> None:
        """Assign an index to a robot that has none."""
        if robot not in self.indexes:
            taken = set(self.indexes.values())
            self.indexes[robot] = next(n for n in range(len(taken) + 1) if n not in taken)

    def leave(self, robot: str) -> None:
        """Remove a guest robot."""
        place = self.indexes.get(robot, 0)
        if robot == self.robot or place < len(self.robots):
            return
        del self.indexes[robot]
        self._heartbeats.pop(robot, None)
        self._reachable_until = -1
        if self._near.pop(robot, None) is not None:
            self._near_mask &= ~(1 << place)
            self.changes += 1

    def on_hello(self, sender: str, hello: Hello, now: int) -> bool:
        """
        Process a hello.

        :returns: whether the sender is a new neighbour.
        """
        same = hello.roster == self.roster
        heard = int.from_bytes(hello.heard, 'little') & self._named_mask
        hears = heard | 1 << self.indexes[sender] if same else 0
        before = self._near.get(sender)
        new = before is None
        if before is None or before.hears != hears:
            self.changes += 1
        self._near[sender] = _Neighbour(now, hears)
        self._near_mask |= 1 << self.indexes[sender]
        self.on_heartbeat(sender, hello.incarnation, hello.beat, now)
        if same:
            for place, incarnation, beat in hello.signs:
                # Ignore relayed heartbeats of neighbours; direct ones are more recent.
                if place < len(self.robots) and not self._near_mask >> place & 1:
                    self.on_heartbeat(self.robots[place], incarnation, beat, now)
        return new

    def on_heartbeat(self, robot: str, incarnation: int, beat: int, now: int) -> None:
        """Record another robot's heartbeat, direct or relayed."""
        if robot == self.robot or robot not in self.indexes:
            return
        before = self._heartbeats.get(robot)
        if before is None:
            self._heartbeats[robot] = _Heartbeat(incarnation, beat, now)
        elif (incarnation, beat) > (before.incarnation, before.beat):
            before.incarnation = incarnation
            before.beat = beat
            before.at = now
        else:
            return
        self._invalidate_reachable(robot)

    def on_data(self, robot: str, now: int) -> None:
        """Record that new data from a robot has arrived by any route."""
        if robot != self.robot:
            self._heartbeats.setdefault(robot, _Heartbeat(0, 0, now)).at = now
            self._invalidate_reachable(robot)

    def silence_ticks(self, robot: str, now: int) -> int | None:
        """Return the ticks since a robot's last heartbeat or data; None if there was none."""
        signs = self._heartbeats.get(robot)
        return None if signs is None else now - signs.at

    def _invalidate_reachable(self, robot: str) -> None:
        if robot not in self._reachable:
            self._reachable_until = -1

    def expire(self, now: int) -> bool:
        """Remove neighbours that have timed out; return whether there were any."""
        silent = [n for n, neighbour in self._near.items() if now - neighbour.at > self._near_ticks]
        for name in silent:
            del self._near[name]
            self._near_mask &= ~(1 << self.indexes[name])
            self.changes += 1
        return bool(silent)

    def on_message(self, sender: str, now: int) -> None:
        """Refresh a neighbour on any message other than a hello."""
        if sender in self._near:
            self._near[sender].at = now

    def is_in_range(self, robot: str) -> bool:
        """Return whether a robot is in radio range."""
        return robot in self._near

    @property
    def count(self) -> int:
        """Return the number of robots in radio range."""
        return len(self._near)

    def reachable(self, now: int) -> frozenset[str]:
        """Return this robot and all robots with a recent heartbeat, direct or relayed."""
        if now > self._reachable_until:
            # The set stays valid until the oldest heartbeat expires or a robot appears.
            far = self._far_ticks
            there = {robot: s.at for robot, s in self._heartbeats.items() if now - s.at <= far}
            self._reachable_until = min(there.values(), default=now) + far
            self._reachable = frozenset((*there, self.robot))
        return self._reachable

    def mask(self) -> bytes:
        """Return the neighbours as the shortest possible mask."""
        mask = self._near_mask & self._named_mask
        return mask.to_bytes((mask.bit_length() + 7) // 8, 'little')

    def out_of_range_of(self, speaker: str) -> Iterator[str]:
        """Yield the neighbours, other than `speaker`, that are not known to hear it."""
        bit = 1 << self.indexes[speaker]
        if self._common_at != self.changes:
            self._common = -1
            self._common_at = self.changes
            for neighbour in self._near.values():
                self._common &= neighbour.hears
        if self._common & bit:
            # Fast path: in a fully connected swarm this applies to almost every item.
            return
        for name, neighbour in self._near.items():
            if name != speaker and not neighbour.hears & bit:
                yield name

    def in_range_of(self, speaker: str) -> Iterator[str]:
        """Yield the neighbours known to hear `speaker`, including it if it is a neighbour."""
        bit = 1 << self.indexes[speaker]
        for name, neighbour in self._near.items():
            if name == speaker or neighbour.hears & bit:
                yield name

    def neighbour_masks(self) -> dict[int, int]:
        """Return each non-guest neighbour's mask of heard robots, by index."""
        return {
            place: neighbour.hears
            for name, neighbour in self._near.items()
            if (place := self.indexes[name]) < len(self.robots)
        }

    def heartbeats_to_relay(self, now: int) -> tuple[RelayedHeartbeat, ...]:
        """Return the unrelayed heartbeats of robots that some neighbour cannot hear."""
        everybody_hears = -1
        for entry in self._near.values():
            everybody_hears &= entry.hears
        news = [
            (signs.told_at, place, signs)
            for robot, signs in self._heartbeats.items()
            if (signs.incarnation, signs.beat) > signs.told
            # Relaying a stale heartbeat would restart the receiver's timeout for that robot.
            and now - signs.at < self._near_ticks
            and (place := self.indexes[robot]) < len(self.robots)
            and not everybody_hears >> place & 1
        ]
        # Longest waiting first, because in a large swarm they do not all fit into one hello.
        news.sort(key=lambda entry: entry[:2])
        told: list[RelayedHeartbeat] = []
        for _, place, signs in news[:SIGNS_MAX]:
            signs.told = (signs.incarnation, signs.beat)
            signs.told_at = now
            told.append((place, signs.incarnation, signs.beat))
        return tuple(told)
