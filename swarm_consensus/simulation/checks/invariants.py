"""
Invariants that must hold under any fault.

`invariant_checker.py` calls the rules on every event; they raise InvariantBroken. They observe
robots from outside: sent messages, disks, and a few values from `simulation/probe.py`. Rules are
never relaxed for a fault; faults that Raft cannot tolerate are not injected.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NoReturn

from swarm_consensus.core.decide.runtime.subject_requests import READ_VALUE_BYTES_MAX
from swarm_consensus.core.decide.values.types import Decision
from swarm_consensus.core.log.raft.effects import Persist
from swarm_consensus.core.log.raft.entry import Entry, Membership
from swarm_consensus.core.log.raft.messages import Message, VoteReply
from swarm_consensus.core.log.raft.status import Role
from swarm_consensus.features.agreed.protocol.messages import Piece, Statement
from swarm_consensus.features.agreed.protocol.slots import Slot, slots
from swarm_consensus.simulation.checks.facts import Facts, InvariantBroken, RobotFacts
from swarm_consensus.simulation.checks.oracle import KEY, Oracle
from swarm_consensus.simulation.checks.register import UNDECIDED, Register
from swarm_consensus.simulation.probe import Probe


class Invariant:
    """
    A rule that must always hold under any fault; the default hooks do nothing.

    :param facts: the observed state. It is updated after the rules are notified of an event, so a
        rule sees the previous state.
    """

    name = ''

    def __init__(self, facts: Facts) -> None:
        self.facts = facts

    def broken(self, text: str) -> NoReturn:
        """Raise InvariantBroken for this rule."""
        raise InvariantBroken(self.name, text)

    def booted(self, robot: RobotFacts) -> None:
        """Handle a robot's boot; its facts are already updated."""

    def crashed(self, robot: RobotFacts) -> None:
        """Handle a robot's crash."""

    def told(self, robot: RobotFacts, receiver: str, message: Message) -> None:
        """Handle an election message sent by a robot."""

    def wrote(self, robot: RobotFacts, persist: Persist) -> None:
        """Handle a write that has become durable."""

    def looked(self, robot: RobotFacts) -> None:
        """Handle a step that changed a robot's state; its facts are already updated."""

    def applied(self, robot: RobotFacts, entry: Entry, first: bool) -> None:
        """
        Handle a robot applying an entry.

        :param first: whether it is the first robot to do so; the entry is already in
            `facts.committed`.
        """


class StateMachineSafety(Invariant):
    """
    No two robots apply different entries at an index (Raft paper, 5.4.3), and none skips one.

    Equal logs must also produce equal states, so digests are compared whenever two robots reach the
    same index.
    """

    name = 'state machine safety'

    def __init__(self, facts: Facts) -> None:
        super().__init__(facts)
        self._digests: dict[int, tuple[str, str]] = {}

    def applied(self, robot: RobotFacts, entry: Entry, first: bool) -> None:
        """Check that the entry equals the one first applied at its index."""
        known = self.facts.committed[entry.index - 1]
        if known is not entry and known != entry:
            self.broken(f'{robot.name} applies {entry}, another robot applied {known}')

    def looked(self, robot: RobotFacts) -> None:
        """Check that the state matches that of other robots at the same index."""
        if robot.probe is None or not robot.applied:
            return
        digest = robot.probe.digest
        known, other = self._digests.setdefault(robot.applied, (digest, robot.name))
        if known != digest:
            self.broken(
                f'{robot.name} has digest {digest} at index {robot.applied}, {other} had {known}'
            )


class ReadLinearizability(Invariant):
    """
    A linearizable read sees everything committed before it started; every read sees a valid state.

    This detects a stale read as soon as it is answered. At the end of the run, the black-box
    checker (simulation/checks/linearizability.py) verifies that all responses fit one order.
    """

    name = 'read linearizability'

    def __init__(self, facts: Facts, oracle: Oracle) -> None:
        super().__init__(facts)
        self._oracle = oracle
        self._begun: dict[int, int] = {}

    def begun(self, key: int) -> None:
        """Record the start of a linearizable read."""
        self._begun[key] = len(self.facts.committed)

    def answered(
        self, key: int, subject: str, index: int, decisions: Sequence[Decision], history_from: int
    ) -> None:
        """
        Check that the response is fresh if required, and shows the state at its index.

        :param index: number of entries applied at the time of the response.
        :param history_from: first index of the decision log, for reads of that log.
        """
        self._hold_fresh(key, subject, index)
        if subject:
            seen = [register_of(decision) for decision in decisions] or [UNDECIDED]
            expected = [self._oracle.register(subject, index)]
        else:
            seen = [register_of(decision) for decision in decisions]
            expected = [
                register
                for at, _, register in self._oracle.decisions()
                if history_from <= at <= index
            ]
            size = sum(len(decision.value) for decision in decisions)
            if size > READ_VALUE_BYTES_MAX // 2:
                # Large responses are truncated.
                expected = expected[: len(seen)]
        if seen != expected:
            self.broken(f'read {key} of {subject!r} at {index} saw {seen} for {expected}')

    def ranged(self, key: int, name: str, index: int, seen: Register) -> None:
        """Check that a read of a key is fresh and shows the state at its index."""
        self._hold_fresh(key, name, index)
        expected = self._oracle.register(KEY + name, index)
        if seen != expected:
            self.broken(f'read {key} of key {name!r} at {index} saw {seen} for {expected}')

    def _hold_fresh(self, key: int, name: str, index: int) -> None:
        begun = self._begun.pop(key, 0)
        if index < begun:
            self.broken(f'read {key} of {name!r} saw {index} entries, {begun} were committed')


def register_of(decision: Decision) -> Register:
    """Return the register that a decision reports."""
    return decision.revision, decision.choice


class ExactlyOnce(Invariant):
    """
    A request takes effect once, however often it is sent, and its responses report that effect.

    A refusal is final; a response with an unknown outcome guarantees nothing.
    """

    name = 'exactly-once'

    def __init__(self, facts: Facts, oracle: Oracle) -> None:
        super().__init__(facts)
        self._oracle = oracle
        self._never: set[str] = set()

    def applied(self, robot: RobotFacts, entry: Entry, first: bool) -> None:
        """Check that no permanently refused request takes effect."""
        if not first:
            return
        command = self._oracle.commit(entry)
        if command is not None and command.request_id in self._never:
            self.broken(f'{command.request_id} was definitively refused, and is committed: {entry}')

    def answered(self, request_id: str, done: bool, index: int, register: Register) -> None:
        """
        Check that a response matches the request's effect.

        :param done: whether the response reports that the request changed its subject.
        :param index: log index; only meaningful if `done` is set.
        :param register: state of the subject according to the response; a refusal may omit the
            choice.
        """
        effect = self._oracle.effects.get(request_id)
        told = (done, register)
        if effect is None:
            self.broken(f'{request_id} was answered with {told}, and was never applied')
        expected = effect.register if register[1] or done else (effect.register[0], register[1])
        if told != (effect.done, expected) or (done and index != effect.index):
            self.broken(f'{request_id} was answered with {told} at {index}, and did {effect}')

    def refused(self, request_id: str) -> None:
        """Check that a request refused on every attempt never enters the log."""
        self._never.add(request_id)
        effect = self._oracle.effects.get(request_id)
        if effect is not None:
            self.broken(f'{request_id} was definitively refused, and had done {effect}')


class LeaderCompleteness(Invariant):
    """A leader has every entry that was committed in an earlier term (Raft paper, 5.4)."""

    name = 'leader completeness'

    def looked(self, robot: RobotFacts) -> None:
        """Check that a leader has the last committed entry, and thus all, by log matching."""
        committed = self.facts.committed
        if not committed or robot.leading <= self.facts.committed_in:
            return
        entry = committed[-1]
        if robot.commit >= entry.index:
            # State machine safety covers entries that the robot has committed itself.
            return
        term = robot.term_at(entry.index)
        if term != entry.term:
            has = 'ends before it' if term < 0 else f'has one of term {term} there'
            self.broken(
                f'{robot.name} leads term {robot.leading}, and its log {has}: {entry}, which was '
                f'committed by term {self.facts.committed_in}'
            )


class Durability(Invariant):
    """
    Committed entries are on the disks of a quorum; term and commit index never decrease.

    An entry applied before a quorum has persisted it could still be lost, even if it survives this
    run. The check therefore detects premature acknowledgements immediately.
    """

    name = 'durability'

    def __init__(self, facts: Facts) -> None:
        super().__init__(facts)
        self._seen: dict[str, tuple[int, int]] = {}

    def booted(self, robot: RobotFacts) -> None:
        """Record the term and commit index at boot."""
        self._seen[robot.name] = (robot.term, robot.commit)

    def looked(self, robot: RobotFacts) -> None:
        """Check that term and commit index do not decrease while a robot runs."""
        term, commit = self._seen[robot.name]
        if robot.term < term or robot.commit < commit:
            self.broken(
                f'{robot.name} was at term {term}, commit {commit}, and is at term {robot.term}, '
                f'commit {robot.commit}'
            )
        self._seen[robot.name] = (robot.term, robot.commit)

    def applied(self, robot: RobotFacts, entry: Entry, first: bool) -> None:
        """Check that a quorum has the entry on disk when the first robot applies it."""
        if not first or robot.probe is None:
            return
        holders = {name for name, other in self.facts.robots.items() if other.holds(entry)}
        # The entry was committed under either the current membership or the one at its index.
        membership = robot.probe.membership
        then = robot.probe.membership_at(entry.index)
        if not (_is_quorum(membership, holders) or _is_quorum(then, holders)):
            self.broken(
                f'{robot.name} applies {entry}, which only {", ".join(sorted(holders))} of '
                f'{membership} have on disk'
            )


def _is_quorum(membership: Membership, holders: set[str]) -> bool:
    halves = [membership.voters, membership.outgoing] if membership.joint else [membership.voters]
    return all(2 * len(holders.intersection(half)) > len(half) for half in halves)


class LogMatching(Invariant):
    """
    If two logs have an entry with the same index and term, they are equal up to it (Raft paper,
    5.3).

    It suffices to check, for each written entry, that index and term determine its content and the
    term of the previous entry; the rest follows by induction.
    """

    name = 'log matching'

    def __init__(self, facts: Facts) -> None:
        super().__init__(facts)
        self._known: dict[tuple[int, int], tuple[Entry, int]] = {}

    def wrote(self, robot: RobotFacts, persist: Persist) -> None:
        """Check that the entries match those of other robots with the same index and term."""
        if not persist.entries:
            return
        index = persist.entries[0].index
        before = robot.term_at(index - 1)
        mark = None if persist.snapshot is None else persist.snapshot.mark
        if mark is not None and mark.index == index - 1:
            before = mark.term
        if before < 0:
            self.broken(f'{robot.name} writes {persist.entries[0]} and has none before it')
        for entry in persist.entries:
            known, known_before = self._known.setdefault((entry.index, entry.term), (entry, before))
            if known is not entry and known != entry:
                self.broken(f'{robot.name} writes {entry}, another robot {known}')
            if known_before != before:
                self.broken(
                    f'{robot.name} writes {entry} behind one of term {before}, another robot '
                    f'behind one of term {known_before}'
                )
            before = entry.term


class ElectionSafety(Invariant):
    """A term has at most one leader, and a robot votes at most once per term (Raft paper, 5.2)."""

    name = 'election safety'

    def __init__(self, facts: Facts) -> None:
        super().__init__(facts)
        self._leaders: dict[int, str] = {}
        self._votes: dict[tuple[str, int], str] = {}

    def looked(self, robot: RobotFacts) -> None:
        """Check that no other robot has been leader in this term."""
        if robot.leading:
            other = self._leaders.setdefault(robot.leading, robot.name)
            if other != robot.name:
                self.broken(f'{other} and {robot.name} both lead term {robot.leading}')

    def told(self, robot: RobotFacts, receiver: str, message: Message) -> None:
        """Check that a robot votes for only one candidate per term, across reboots."""
        if not isinstance(message, VoteReply) or message.voter != robot.name:
            # Peers echo a booting robot's own earlier messages back to it
            # (core/members/past.py).
            return
        if message.granted and not message.pre:
            other = self._votes.setdefault((robot.name, message.term), receiver)
            if other != receiver:
                self.broken(
                    f'{robot.name} votes for {other} and for {receiver} in term {message.term}'
                )


class LeaderAppendOnly(Invariant):
    """
    A leader never overwrites or deletes entries in its log; it only appends (Raft paper, 5.3).
    """

    name = 'leader append-only'

    def wrote(self, robot: RobotFacts, persist: Persist) -> None:
        """Check that a leader's write starts directly after the end of its log."""
        if not robot.leading or not persist.entries or robot.probe is None:
            return
        role, term, _, _ = robot.probe.look()
        if role is not Role.LEADER or term != robot.leading:
            return
        first = persist.entries[0]
        if first.index != robot.last_index + 1:
            self.broken(
                f'{robot.name} leads term {term} and writes {first} over a log that ends at '
                f'{robot.last_index}'
            )


class AgreedOutcomes(Invariant):
    """
    Every epoch of a subject has one outcome, which is the same on every robot and never changes.

    A robot never forgets a settled outcome unless it loses its disk.

    :ivar epochs: number of epochs, over all subjects, that have ended on any robot.
    """

    name = 'agreed outcomes'

    def __init__(self, facts: Facts) -> None:
        super().__init__(facts)
        # By subject and epoch: the hash of the outcome, and the first robot to reach it.
        self._outcomes: dict[tuple[str, int], tuple[bytes, str]] = {}
        # Settled epoch of each robot, by subject. Results of the last step are kept separately,
        # since power may fail before they are persisted.
        self._settled: dict[str, dict[str, int]] = {}
        self._news: dict[str, dict[str, int]] = {}

    @property
    def epochs(self) -> int:
        """Return the number of epochs that have ended on any robot."""
        return len(self._outcomes)

    def newest(self, subject: str) -> int:
        """Return a subject's newest epoch that has ended on any robot, or 0."""
        return max((epoch for name, epoch in self._outcomes if name == subject), default=0)

    def booted(self, robot: RobotFacts) -> None:
        """Check that no settled epoch is lost in a reboot."""
        assert robot.probe is not None
        before = self._settled.setdefault(robot.name, {})
        self._news[robot.name] = {}
        now = {name: settled for name, settled, _ in robot.probe.settled()}
        if robot.probe.forgot_what_it_said or robot.rolled_back:
            before.clear()
        for name, epoch in before.items():
            if now.get(name, 0) < epoch:
                self.broken(
                    f'{robot.name} had settled epoch {epoch} of {name!r} before its reboot, and '
                    f'after it {now.get(name, 0)}'
                )
        before.update(now)

    def look(self, robot: str, probe: Probe) -> None:
        """Check the epochs that a robot settled in a step."""
        if probe.agreed_held:
            # The latest outcome is neither persisted nor reported yet.
            return
        known, news = self._settled[robot], self._news[robot]
        known.update(news)
        news.clear()
        for name, settled, recent in probe.settled():
            before = known.get(name, 0)
            if settled == before:
                continue
            if settled < before:
                self.broken(f'{robot} goes back from epoch {before} of {name!r} to {settled}')
            news[name] = settled
            for epoch, outcome in recent:
                first, by = self._outcomes.setdefault((name, epoch), (outcome, robot))
                if first != outcome:
                    self.broken(f'epoch {epoch} of {name!r} ended differently at {by} and {robot}')


class AgreedWords(Invariant):
    """
    A robot never contradicts itself in an agreement, even across reboots.

    A robot that lost its disk counts as faulty in the agreements in progress at that time.
    """

    name = 'agreed words'

    def __init__(self, facts: Facts) -> None:
        super().__init__(facts)
        # The content of each slot, by robot and then by subject and epoch.
        self._said: dict[str, dict[tuple[str, int], dict[Slot, object]]] = {}

    def booted(self, robot: RobotFacts) -> None:
        """Discard the recorded messages of a robot that has lost its disk."""
        assert robot.probe is not None
        if robot.probe.forgot_what_it_said:
            self._said.pop(robot.name, None)

    def said(self, robot: RobotFacts, message: object) -> None:
        """Check a robot's message against all its earlier ones."""
        if isinstance(message, Statement):
            filled = dict(slots(message))
        elif isinstance(message, Piece):
            filled = self._input(robot, message)
        else:
            return
        where = message.subject, message.epoch
        before = self._said.setdefault(robot.name, {}).setdefault(where, {})
        for slot, content in filled.items():
            if before.setdefault(slot, content) != content:
                self.broken(
                    f'{robot.name} contradicts itself in epoch {message.epoch} of '
                    f'{message.subject!r}: {slot} was {before[slot]!r} and is {content!r}'
                )

    def _input(self, robot: RobotFacts, piece: Piece) -> dict[Slot, object]:
        """Return the input slot that a piece fills; empty if it relays another robot's input."""
        probe = robot.probe
        if probe is None or probe.place != piece.proposer:
            return {}
        return {('input',): probe.pieces.root_hash(piece)}


class CommitRule(Invariant):
    """
    A leader commits only entries of its own term by counting; older ones follow (Raft paper,
    5.4.2).

    An older entry held by a majority can still be overwritten (figure 8), so this is a violation
    even if no overwrite happens in the run.
    """

    name = 'commit rule'

    def __init__(self, facts: Facts) -> None:
        super().__init__(facts)
        self._seen: dict[str, tuple[int, int]] = {}

    def looked(self, robot: RobotFacts) -> None:
        """Check that a leader's commit index advances to an entry of its own term."""
        term, commit = self._seen.get(robot.name, (0, 0))
        self._seen[robot.name] = (robot.leading, robot.commit)
        if not robot.leading or robot.leading != term or robot.commit == commit:
            return
        of = robot.term_at(robot.commit)
        if of != term:
            self.broken(
                f'{robot.name} leads term {term} and commits up to {robot.commit}, an entry of '
                f'term {of}'
            )

    def crashed(self, robot: RobotFacts) -> None:
        """Discard the state recorded for the crashed robot."""
        self._seen.pop(robot.name, None)
