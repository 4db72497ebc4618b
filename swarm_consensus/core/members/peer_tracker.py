"""
Tracks when each peer was last heard from.

A robot that is silent here may still be alive: the membership asks other robots
(core/members/runtime/membership_service.py).
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.members.name_claim import NameClaim
from swarm_consensus.core.members.pauses import OwnPauses


@dataclass(slots=True)
class _Heard:
    at_ns: int
    incarnation: int
    # The boot in which the robot itself has announced that it leaves.
    left_incarnation: int | None = None
    # When the robot has last reported that a disk write hangs, unless it has taken that back.
    disk_wait_ns: int | None = None


class PeerTracker:
    """
    This robot's view of which peers are reachable.

    :ivar name_claim: the probe of this robot's name, to which `signed` and `liars` are passed.
    :ivar confirmed_alive: robots that the membership considers alive and not suspect.
    :ivar suspects: robots that the membership suspects.
    :ivar left: robots that have left.
    :ivar deaf: robots that send but receive nothing; they do not count as alive.
    :ivar excluded: robots whose key was revoked; likewise.
    :ivar pauses: the times in which this robot did not run.
    """

    def __init__(
        self,
        config: RuntimeConfig,
        incarnation: int,
        nonce: int,
        now_ns: int,
        signed: bool = False,
        liars: int = 0,
    ) -> None:
        self._config = config
        self._heard: dict[str, _Heard] = {}
        # Incremented whenever an absent robot reappears or a robot is forgotten.
        self._changes = 0
        # Cache of `alive`: the result, its expiry time and the inputs it was computed from.
        self._alive: tuple[str, ...] = ()
        self._alive_until_ns = -1
        self._alive_inputs: tuple[int, frozenset[str], frozenset[str]] | None = None
        self.confirmed_alive: frozenset[str] = frozenset()
        self.left: frozenset[str] = frozenset()
        self.suspects: frozenset[str] = frozenset()
        self.deaf: frozenset[str] = frozenset()
        self.excluded: frozenset[str] = frozenset()
        # When each robot first and last reported being isolated.
        self._isolation: dict[str, tuple[int, int]] = {}
        self._presumed_until_ns: dict[str, int] = {}
        self._contact_ns = now_ns
        self.pauses = OwnPauses(config.peer_timeout_ns, now_ns)
        self._configured = frozenset(config.robots)
        self.name_claim = NameClaim(
            config,
            incarnation=incarnation,
            nonce=nonce,
            now_ns=now_ns,
            heard=self._heard.keys(),
            signed=signed,
            liars=liars,
        )

    def record_contact(self, now_ns: int) -> None:
        """Record contact with the swarm; the first contact starts the name probe timer."""
        self._contact_ns = now_ns
        if not self.name_claim.in_contact:
            self.name_claim.on_first_contact(now_ns)

    def silence_of_all_ns(self, now_ns: int) -> int:
        """Return the time since the last frame from the swarm."""
        return now_ns - self._contact_ns

    def is_isolated(self, now_ns: int) -> bool:
        """Return whether no frame from the swarm arrived within the peer timeout."""
        return now_ns - self._contact_ns > self._config.peer_timeout_ns

    def excuse_silence(self, pause_ns: int) -> None:
        """Do not count a pause of this robot as a silence of the swarm."""
        self._contact_ns += pause_ns

    def waits_for_disk(self, now_ns: int) -> bool:
        """Return whether this robot has become isolated while its step waits for a write."""
        return self.is_isolated(now_ns) and not self.is_isolated(self.pauses.step_ns)

    def note_disk_wait(self, robot: str, waits: bool, now_ns: int) -> None:
        """Record whether a peer reports that a disk write hangs."""
        if robot in self._heard:
            self._heard[robot].disk_wait_ns = now_ns if waits else None

    def disk_waiters(self) -> list[str]:
        """Return the peers that reported a hanging disk write when they were last heard."""
        timeout_ns = self._config.peer_timeout_ns
        return [
            robot
            for robot, heard in self._heard.items()
            if heard.disk_wait_ns is not None and heard.at_ns - heard.disk_wait_ns <= timeout_ns
        ]

    def note_isolation(self, robot: str, isolated: bool, now_ns: int) -> None:
        """Record whether a peer reports that it receives nothing."""
        first_ns, _ = self._isolation.pop(robot, (now_ns, now_ns))
        if isolated:
            self._isolation[robot] = first_ns, now_ns

    def presume_alive(self, robot: str, now_ns: int) -> None:
        """Count a new suspect as alive briefly, so that it can refute the suspicion."""
        self._presumed_until_ns[robot] = now_ns + self._config.peer_timeout_ns // 8
        self._changes += 1

    def expire(self, now_ns: int) -> None:
        """Update `deaf`; call on every tick."""
        timeout_ns = self._config.peer_timeout_ns
        if self._isolation or self.deaf:
            reports = {
                robot: (first, last)
                for robot, (first, last) in self._isolation.items()
                if now_ns - last <= timeout_ns
            }
            lasting = {
                robot for robot, (first, last) in reports.items() if last - first >= timeout_ns
            }
            # An isolated robot that is already suspected or dead gets no grace period.
            deaf = frozenset(lasting | (reports.keys() - self.confirmed_alive))
            self._changes += deaf != self.deaf
            self._isolation = reports
            self.deaf = deaf

    def record_frame(self, robot: str, incarnation: int, now_ns: int) -> bool:
        """Record a peer's frame and return whether the peer was absent until now."""
        heard = self._heard.get(robot)
        if heard is None:
            self._heard[robot] = _Heard(now_ns, incarnation)
            self._changes += 1
            return True
        was_gone = now_ns - heard.at_ns > self._config.peer_timeout_ns
        heard.at_ns = now_ns
        heard.incarnation = incarnation
        if was_gone:
            self._changes += 1
        # With direct frames, most members are silent here most of the time.
        return was_gone and not (robot in self._alive and robot in self.confirmed_alive)

    def record_farewell(self, robot: str, incarnation: int) -> None:
        """Record a peer's own announcement that it leaves."""
        if robot in self._heard:
            self._heard[robot].left_incarnation = incarnation

    def has_certainly_left(self, robot: str) -> bool:
        """Return whether a peer's newest boot has said so itself; `left` may rest on gossip."""
        heard = self._heard.get(robot)
        return heard is not None and heard.left_incarnation == heard.incarnation

    def alive(self, now_ns: int) -> tuple[str, ...]:
        """
        Return the sorted names of the live robots, including this one.

        A robot heard from within the peer timeout is alive regardless of gossip, unless it has
        left. Any other robot is alive if the membership says so; a suspect that is also silent here
        is not.
        """
        inputs = (self._changes, self.confirmed_alive, self.left)
        if now_ns <= self._alive_until_ns and inputs == self._alive_inputs:
            return self._alive
        limit = self._config.peer_timeout_ns
        peers = {robot for robot, heard in self._heard.items() if now_ns - heard.at_ns <= limit}
        # The result is valid until the longest-silent peer times out; a new peer invalidates it.
        oldest_ns = min((self._heard[robot].at_ns for robot in peers), default=now_ns)
        presumed = {
            robot: until for robot, until in self._presumed_until_ns.items() if until >= now_ns
        }
        self._presumed_until_ns = presumed
        self._alive_until_ns = min([oldest_ns + limit, *presumed.values()])
        self._alive_inputs = inputs
        # A robot that hears no peer receives no gossip, so its membership view is stale.
        if peers:
            peers = (peers.union(presumed) - self.left | self.confirmed_alive) - self.deaf
        self._alive = tuple(sorted(peers - self.excluded | {self._config.robot}))
        return self._alive

    def heard_through_others(self, robots: Iterable[str], now_ns: int) -> tuple[str, ...]:
        """Return those of some robots that are alive, but sent no frame here within the timeout."""
        alive = self.alive(now_ns)
        return tuple(
            robot
            for robot in sorted(robots)
            if robot in alive
            and robot != self._config.robot
            and not 0 <= self.silence(robot, now_ns)[0] <= self._config.peer_timeout_ns
        )

    def filter_configured(self, robots: tuple[str, ...]) -> tuple[str, ...]:
        """Return the subset of `robots` that is listed in swarm.yaml."""
        if not self._config.open_membership:
            return robots
        return tuple(robot for robot in robots if robot in self._configured)

    def configured_alive(self, now_ns: int) -> tuple[str, ...]:
        """Return the live robots that are listed in swarm.yaml."""
        return self.filter_configured(self.alive(now_ns))

    def heard_since(self, since_ns: int) -> Iterator[tuple[str, int, int]]:
        """Return (robot, incarnation, time in ns) of the peers heard from after `since_ns`."""
        return (
            (robot, heard.incarnation, heard.at_ns)
            for robot, heard in self._heard.items()
            if heard.at_ns > since_ns
        )

    def exclude(self, robots: frozenset[str]) -> None:
        """Set `excluded`, which takes effect without waiting for a timeout."""
        self.excluded = robots
        self._changes += 1

    def forget(self, robot: str) -> None:
        """Discard the state of a long-departed robot."""
        if self._heard.pop(robot, None) is not None:
            self._changes += 1

    def silence(self, robot: str, now_ns: int) -> tuple[int, int]:
        """Return (nanoseconds since last heard or -1, incarnation or 0) of a peer."""
        heard = self._heard.get(robot)
        return (-1, 0) if heard is None else (now_ns - heard.at_ns, heard.incarnation)
