"""Observed swarm state for the invariant checks: disk contents and committed entries."""

from __future__ import annotations

from collections.abc import Sequence

from swarm_consensus.core.log.raft.effects import Persist
from swarm_consensus.core.log.raft.entry import Entry, Restored, Snapshot
from swarm_consensus.core.log.raft.status import Role
from swarm_consensus.simulation.probe import Probe


class InvariantBroken(Exception):
    """
    An invariant is violated.

    :param rule: name of the invariant.
    :param text: which robot violated it, and how.
    """

    def __init__(self, rule: str, text: str) -> None:
        """Store the rule; the message contains the rule and the text."""
        self.rule = rule
        super().__init__(f'{rule}: {text}')


class RobotFacts:
    """
    The observed state of one robot.

    :ivar probe: probe of the current boot; None while the robot is down.
    :ivar leading: term in which the robot was leader at the last check; 0 if it was not. A robot
        that is a quorum by itself becomes leader before persisting its term and sends nothing until
        then. A crash would leave that term to others, so it counts only once persisted.
    :ivar term_kept: persisted term.
    :ivar commit: commit index at the last check.
    :ivar applied: last applied index at the last check.
    :ivar last_index: last index of the persisted log.
    :ivar rolled_back: whether the disk was replaced by an older copy, for this boot or the next.
    """

    def __init__(self, name: str) -> None:
        self.name = name
        self.probe: Probe | None = None
        self.role = Role.FOLLOWER
        self.term = 0
        self.leading = 0
        self.term_kept = 0
        self.commit = 0
        self.applied = 0
        self.last_index = 0
        self.rolled_back = False
        self._first_index = 1
        self._first_term = 0
        self._entries: list[Entry] = []
        self._had: set[tuple[int, int]] = set()

    def boot(self, probe: Probe, restored: Restored) -> None:
        """Start a boot from the restored disk state."""
        self.probe = probe
        before, end = self._entries, (self.last_index, self.term_at(self.last_index))
        self.term_kept = restored.hard_state.term
        self._set_log(restored.entries, restored.snapshot)
        if end != (self.last_index, self.term_at(self.last_index)):
            # The disk has changed. Remember its old entries, since commits may have relied on them.
            self._had.update((entry.index, entry.term) for entry in before)
        self.role, self.term, self.commit, self.applied = probe.look()
        self.leading = 0

    def crash(self) -> None:
        """Record a crash."""
        self.probe = None
        self.role = Role.FOLLOWER
        self.leading = 0
        self.rolled_back = False

    def _set_log(self, entries: Sequence[Entry], snapshot: Snapshot | None) -> None:
        mark = None if snapshot is None else snapshot.mark
        self._first_index = 1 if mark is None else mark.index + 1
        self._first_term = 0 if mark is None else mark.term
        self._entries = list(entries)
        self.last_index = self._first_index - 1 + len(self._entries)

    def write(self, persist: Persist) -> None:
        """Record a disk write."""
        if persist.hard_state is not None:
            self.term_kept = persist.hard_state.term
        if persist.snapshot is not None:
            mark = persist.snapshot.mark
            if self.term_at(mark.index) != mark.term:
                self._set_log((), persist.snapshot)
            # Otherwise keep the entries covered by the snapshot for lookups.
        if persist.entries:
            del self._entries[persist.entries[0].index - self._first_index :]
            self._entries += persist.entries
            self.last_index = persist.entries[-1].index

    def entry(self, index: int) -> Entry | None:
        """Return an entry of the persisted log, or None if it is missing."""
        place = index - self._first_index
        return self._entries[place] if 0 <= place < len(self._entries) else None

    def holds(self, entry: Entry) -> bool:
        """Return whether an entry is on disk, or was until the disk was damaged."""
        return self.term_at(entry.index) == entry.term or (entry.index, entry.term) in self._had

    def term_at(self, index: int) -> int:
        """Return the term of a persisted entry; 0 at the start of the log, -1 if missing."""
        place = index - self._first_index
        if 0 <= place < len(self._entries):
            return self._entries[place].term
        return self._first_term if place == -1 else -1


class Facts:
    """
    The observed state of the swarm.

    :ivar committed: every entry that any robot was seen to apply, from index 1.
    :ivar committed_in: highest term in which a robot was seen to apply the last committed entry;
        leaders of later terms must have all committed entries.
    """

    def __init__(self) -> None:
        self.robots: dict[str, RobotFacts] = {}
        self.committed: list[Entry] = []
        self.committed_in = 0
