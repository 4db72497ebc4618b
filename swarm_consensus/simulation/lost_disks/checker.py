"""
The rules that hold however many disks are lost.

Each key is written once, so a robot's keys show which log it has. The checker judges by what the
robots have applied and by who was running; it does not read log ids or memberships.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from itertools import combinations

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.simulation.checks.facts import InvariantBroken

# Two running robots are in contact after this time, despite the probe of the name and lost packets.
CONTACT_NS = 3 * SECOND // 2


@dataclass(slots=True, eq=False)
class DiskFacts:
    """
    What one disk of a robot has seen.

    :ivar keys: the keys that its robot has applied, and `index` the entry up to which it has.
    :ivar partners: the disks with which it has shared a log for a while.
    :ivar up_since_ns: when its robot started; None while it is off.
    """

    robot: str
    keys: frozenset[str] = frozenset()
    index: int = 0
    partners: set[DiskFacts] = field(default_factory=set)
    up_since_ns: int | None = None
    is_lost: bool = False

    def is_in_contact_at(self, time_ns: int) -> bool:
        """Return whether the robot still runs, and had run long enough at that time."""
        return self.up_since_ns is not None and self.up_since_ns + CONTACT_NS <= time_ns


class DiskChecker:
    """
    Raises InvariantBroken when a robot loses a write, denies one, or serves a second log.

    :ivar disks: the present disk of each robot.
    """

    def __init__(self, robots: Collection[str]) -> None:
        self.disks = {robot: DiskFacts(robot) for robot in robots}
        # By key: the time of its acknowledgement, and the disks that may have stored it by then.
        self._writes: dict[str, tuple[int, frozenset[DiskFacts]]] = {}
        # By disk: the start and the keys of its robot's last read.
        self._reads: dict[DiskFacts, tuple[int, frozenset[str]]] = {}

    def on_disk_lost(self, robot: str) -> None:
        """Give a robot an empty disk."""
        self.disks[robot].is_lost = True
        self.disks[robot] = DiskFacts(robot)

    def on_log_chosen(self) -> None:
        """Forget the writes, since a person has given up some of them."""
        self._writes.clear()
        self._reads.clear()

    def on_applied(self, robot: str, index: int, keys: frozenset[str]) -> None:
        """Check that a robot that has applied its log again still has every key."""
        disk = self.disks[robot]
        if index < disk.index:
            return
        if missing := disk.keys - keys:
            raise InvariantBroken('nothing deleted', f'{robot} no longer has {sorted(missing)}')
        disk.index = index
        disk.keys = keys

    def on_shared_log(self, digests: Mapping[str, str]) -> None:
        """Record the robots that have served for a while, each with the digest of its state."""
        for one, other in combinations(digests, 2):
            if digests[one] == digests[other]:
                self.disks[one].partners.add(self.disks[other])
                self.disks[other].partners.add(self.disks[one])

    def on_written(self, key: str, now_ns: int, serving: Collection[str]) -> None:
        """Record an acknowledged write, and the robots that had a quorum then."""
        self._writes[key] = now_ns, frozenset(self.disks[robot] for robot in serving)

    def on_read(self, robot: str, begun_ns: int, keys: frozenset[str]) -> None:
        """Check the result of a linearizable read of all keys."""
        reader = self.disks[robot]
        in_contact = [reader]
        if reader.is_in_contact_at(begun_ns):
            in_contact += [each for each in self.disks.values() if each.is_in_contact_at(begun_ns)]
        for key, (written_ns, holders) in self._writes.items():
            if written_ns >= begun_ns or key in keys:
                continue
            for disk in in_contact:
                if _could_know(disk, key, holders):
                    raise InvariantBroken(
                        'acknowledged writes',
                        f'{robot} reads {key} as missing, although {disk.robot} could know of it',
                    )
        for disk, (other_ns, other_keys) in self._reads.items():
            first_ns = min(begun_ns, other_ns)
            if not (reader.is_in_contact_at(first_ns) and disk.is_in_contact_at(first_ns)):
                continue
            if not (keys <= other_keys or other_keys <= keys):
                raise InvariantBroken('one log', f'{robot} and {disk.robot} serve different logs')
        self._reads[reader] = begun_ns, keys


def _could_know(disk: DiskFacts, key: str, holders: frozenset[DiskFacts]) -> bool:
    """Return whether a disk has a key, or can tell that the robots that lost it are not new."""
    lost = {each for each in holders if each.is_lost}
    return key in disk.keys or (bool(lost) and lost <= disk.partners)
