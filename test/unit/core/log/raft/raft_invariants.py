"""
Raft's safety invariants, which must hold under any failure (Raft paper, figure 3).

The test harness reports each event to a method, which raises AssertionError naming the violated
rule. The checks do not inspect Raft's internals.
"""

from __future__ import annotations

from collections.abc import Sequence

from swarm_consensus.core.log.raft.changes import decode_membership
from swarm_consensus.core.log.raft.effects import (
    ChangeEnd,
    ChangeResult,
    Persist,
    ProposalOutcome,
    ProposalResult,
    ReadResult,
    Refusal,
    TransferResult,
)
from swarm_consensus.core.log.raft.entry import Entry, EntryKind, Membership, SnapshotMark
from swarm_consensus.core.log.raft.messages import AppendEntries, Message
from swarm_consensus.core.log.raft.raft import Raft
from swarm_consensus.core.log.raft.status import Role


class Invariants:
    """Invariant checker for a swarm with these initial voters; other robots are learners."""

    def __init__(self, voters: Sequence[str]) -> None:
        self.voters = frozenset(voters)
        # Every membership seen in any robot's log, by the (index, term) of its entry.
        self.memberships: dict[tuple[int, int], Membership] = {}
        self.in_force = Membership(tuple(voters))
        self.destroyed: dict[tuple[int, int], set[str]] = {}
        self.without_log: set[str] = set()
        self.open_changes: set[str] = set()
        self.leader_of: dict[int, str] = {}
        self.entries: dict[tuple[int, int], tuple[bytes, int]] = {}
        self.stored: dict[str, list[int]] = {}
        self.committed: list[Entry] = []
        self.commit_term = 0
        self.data: dict[str, bytes] = {}
        self.results: dict[str, ProposalResult] = {}
        self.refused: set[bytes] = set()
        self.open_reads: dict[str, int] = {}
        self.role: dict[str, tuple[Role, int]] = {}
        self.open_transfers: dict[str, int] = {}

    # -- logs ---------------------------------------------------------------------------------

    def restored(self, name: str, entries: Sequence[Entry]) -> None:
        self._match(entries, 0)
        self.stored[name] = [entry.term for entry in entries]

    def crashed(self, name: str, entries: Sequence[Entry], lost: str = '') -> None:
        self._match(entries, None)
        if not lost:
            self.without_log.discard(name)
        self.stored[name] = [entry.term for entry in entries]
        self.role.pop(name, None)
        self.open_transfers.pop(name, None)
        self.open_changes = {c for c in self.open_changes if not c.startswith(f'{name}/')}

    def lost(self, name: str) -> None:
        """Record that a robot lost its disk, including the entries it had acknowledged."""
        for index, term in enumerate(self.stored[name], 1):
            self.destroyed.setdefault((index, term), set()).add(name)
        self.stored[name] = []
        self.without_log.add(name)

    def saw(
        self,
        name: str,
        raft: Raft,
        persist: Persist | None,
        log: Sequence[Entry],
        durable_term: int,
    ) -> None:
        """
        Check election safety, leader append-only and log matching.

        :param durable_term: term on the robot's disk. A robot that is a quorum by itself becomes
            leader in memory first; it does not announce this, so a crash undoes it.
        """
        before = self.role.get(name)
        role, term = raft.role, raft.term
        if before is not None:
            assert term >= before[1], f'{name}: term fell from {before[1]} to {term}'
        if role is Role.LEADER and term <= durable_term:
            if term not in self.leader_of:
                self._elected(name, log)
            other = self.leader_of.setdefault(term, name)
            assert other == name, f'election safety: {other} and {name} lead term {term}'
        self.role[name] = (role, term)
        if persist is not None and persist.entries:
            self._note_memberships(persist.entries)
            first = persist.entries[0]
            if before == (Role.LEADER, term):
                assert first.term == term, f'leader append-only: {name} writes {first}'

    def _note_memberships(self, entries: Sequence[Entry]) -> None:
        for entry in entries:
            if entry.kind is EntryKind.CONFIG:
                membership = decode_membership(entry.data)
                assert membership is not None, entry
                self.memberships[entry.index, entry.term] = membership

    def _elected(self, name: str, log: Sequence[Entry]) -> None:
        """
        Check that the elected robot is a voter and has not lost its log.

        A voter that the latest membership entry removes may still be needed to commit that entry.
        """
        held = [decode_membership(e.data) for e in log if e.kind is EntryKind.CONFIG]
        latest = [Membership(tuple(self.voters)), *held][-2:]
        assert any(m and name in m.voters + m.outgoing for m in latest), (
            f'{name} leads, and is no voter of {latest}'
        )
        assert name not in self.without_log, f'{name} leads, and has lost its log'

    def _latest(self, log: Sequence[Entry]) -> Membership | None:
        for entry in reversed(log):
            if entry.kind is EntryKind.CONFIG:
                return decode_membership(entry.data)
        return None

    def sent(self, message: Message) -> None:
        """Check log matching for the entries sent to other robots."""
        if isinstance(message, AppendEntries):
            self._match(message.entries, message.prev_term)

    def _match(self, entries: Sequence[Entry], previous: int | None) -> None:
        """Check log matching: (index, term) determines the data and, by induction, the prefix."""
        self._note_memberships(entries)
        for entry in entries:
            known = self.entries.setdefault(
                (entry.index, entry.term), (entry.data, -1 if previous is None else previous)
            )
            assert known[0] == entry.data, f'log matching: {entry} and {known}'
            if previous is not None:
                if known[1] == -1:
                    self.entries[entry.index, entry.term] = (entry.data, previous)
                else:
                    assert known[1] == previous, f'log matching: before {entry}: {known[1]}'
            previous = entry.term

    def leads(self, name: str, raft: Raft, log: Sequence[Entry]) -> None:
        """Check leader completeness: a leader has every entry committed before its term."""
        if raft.role is Role.LEADER and self.committed and raft.term > self.commit_term:
            # By log matching, a log that has the last committed entry has them all.
            entry = self.committed[-1]
            assert len(log) >= entry.index and log[entry.index - 1].term == entry.term, (
                f'leader completeness: {name} leads term {raft.term} without {entry}'
            )

    def durable(self, name: str, persist: Persist, log: Sequence[Entry]) -> None:
        """
        Record the contents of a robot's disk.

        :param persist: the latest write.
        :param log: the whole log on disk after the write, including entries that the snapshot
            covers.
        """
        self._match(persist.entries, None)
        stored = self.stored[name]
        if persist.snapshot is not None:
            stored[:] = [entry.term for entry in log]
        elif persist.entries:
            del stored[persist.entries[0].index - 1 :]
            stored.extend(entry.term for entry in persist.entries)
        if persist.hard_state is not None and not persist.hard_state.lost:
            self.without_log.discard(name)

    # -- state machine --------------------------------------------------------------------------

    def applied(self, name: str, term: int, entry: Entry, index: int) -> None:
        """
        Check state machine safety, gapless order and the durability of commits.

        :param term: the robot's term, which is at least the term in which the entry was committed.
        """
        assert entry.index == index, f'{name} applies {entry} in place {index}'
        if index <= len(self.committed):
            known = self.committed[index - 1]
            assert known == entry, f'state machine safety: {name} applies {entry} for {known}'
            return
        self.committed.append(entry)
        self.commit_term = max(self.commit_term, term)
        holders = {
            robot
            for robot, terms in self.stored.items()
            if robot not in self.without_log
            and len(terms) >= index
            and terms[index - 1] == entry.term
        }
        holders |= self.destroyed.get((index, entry.term), set())
        if entry.kind is EntryKind.CONFIG:
            self.in_force = self.memberships[index, entry.term]
        # Commits use the latest membership in the leader's log, which may come after this entry.
        ahead = [held for (at, _), held in self.memberships.items() if at > index]
        assert any(_is_quorum(held, holders) for held in [self.in_force, *ahead]), (
            f'{entry} was committed, but only {sorted(holders)} store it'
        )
        assert entry.data not in self.refused, f'{entry} was committed after it had been refused'

    def snapshot(self, mark: SnapshotMark, applied: Sequence[Entry]) -> None:
        """Check that a snapshot holds exactly the entries committed up to its mark."""
        assert list(applied) == self.committed[: mark.index], f'{mark} is not what was committed'
        assert len(applied) == mark.index and applied[-1].term == mark.term, f'{mark} lies'
        held = self._latest(applied)
        voters = mark.membership.voters
        assert mark.membership == held if held else self.voters == set(voters), f'{mark}: {held}'

    # -- clients --------------------------------------------------------------------------------

    def proposed(self, request_id: str, data: bytes) -> None:
        self.data[request_id] = data

    def proposal_ended(self, result: ProposalResult) -> None:
        """Check that a proposal ends only once, with a correct outcome."""
        assert result.request_id not in self.results, f'{result} ended before'
        self.results[result.request_id] = result
        data = self.data[result.request_id]
        if result.outcome is ProposalOutcome.COMMITTED:
            assert result.index <= len(self.committed), f'{result} is not applied'
            entry = self.committed[result.index - 1]
            assert (entry.term, entry.data) == (result.term, data), f'lost: {result}, {entry}'
            assert entry.kind is EntryKind.COMMAND
        elif result.outcome is ProposalOutcome.REFUSED and result.reason is not Refusal.OVERLOADED:
            # An OVERLOADED refusal is final only if no frame is duplicated, so it is not checked.
            assert all(entry.data != data for entry in self.committed), f'{result} is committed'
            self.refused.add(data)

    def read_begun(self, request_id: str) -> None:
        self.open_reads[request_id] = len(self.committed)

    def read_ended(self, result: ReadResult, applied: int) -> None:
        """Check that a read sees everything that any robot had applied before it started."""
        seen = self.open_reads.pop(result.request_id)
        if result.reason is Refusal.NONE:
            assert result.index >= seen, f'stale read: {result} began after {seen} was applied'
            assert result.index <= applied, f'{result} is answered with {applied} applied'

    def change_begun(self, request_id: str) -> None:
        self.open_changes.add(request_id)

    def change_ended(self, result: ChangeResult) -> None:
        """Check that a change ends only once, with a reason if it failed."""
        self.open_changes.remove(result.request_id)
        assert (result.reason == '') is (result.end is ChangeEnd.DONE), result

    def transfer_begun(self, name: str) -> None:
        self.open_transfers[name] = self.open_transfers.get(name, 0) + 1

    def transfer_ended(self, name: str, result: TransferResult) -> None:
        """Check that a transfer ends at most once."""
        if result.asked:
            assert self.open_transfers.get(name, 0) > 0, f'{name}: {result} ended before'
            self.open_transfers[name] -= 1


def _is_quorum(membership: Membership, robots: set[str]) -> bool:
    """Check for a majority of the voters, and of the old ones if joint, independently of Raft."""
    halves = [membership.voters] + ([membership.outgoing] if membership.outgoing else [])
    return all(2 * sum(voter in robots for voter in half) > len(half) for half in halves)
