"""Tracks the observed facts and passes events to the invariants in a fixed order."""

from __future__ import annotations

from collections.abc import Sequence

from swarm_consensus.core.log.raft.effects import Persist
from swarm_consensus.core.log.raft.entry import Restored
from swarm_consensus.core.log.raft.status import Role
from swarm_consensus.core.loop.robot import RobotRuntime
from swarm_consensus.core.loop.values.events import Output, StatusReport
from swarm_consensus.core.radio.wire.frame import Frame, TrafficClass
from swarm_consensus.simulation.checks.facts import Facts, InvariantBroken, RobotFacts
from swarm_consensus.simulation.checks.invariants import (
    AgreedOutcomes,
    AgreedWords,
    CommitRule,
    Durability,
    ElectionSafety,
    ExactlyOnce,
    Invariant,
    LeaderAppendOnly,
    LeaderCompleteness,
    LogMatching,
    ReadLinearizability,
    StateMachineSafety,
)
from swarm_consensus.simulation.checks.oracle import Oracle
from swarm_consensus.simulation.frame_reader import FrameReader
from swarm_consensus.simulation.observer import Observer
from swarm_consensus.simulation.probe import Probe


class InvariantChecker(Observer):
    """
    Checker for all invariants of one swarm.

    :ivar exactly_once: must be given the responses that clients receive.
    :ivar reads: must be given the reads and their responses.
    """

    def __init__(self) -> None:
        self.facts = Facts()
        self._reader = FrameReader()
        oracle = Oracle()
        self.exactly_once = ExactlyOnce(self.facts, oracle)
        self.reads = ReadLinearizability(self.facts, oracle)
        self.outcomes = AgreedOutcomes(self.facts)
        self._words = AgreedWords(self.facts)
        self._rules: tuple[Invariant, ...] = (
            ElectionSafety(self.facts),
            LeaderAppendOnly(self.facts),
            LogMatching(self.facts),
            LeaderCompleteness(self.facts),
            CommitRule(self.facts),
            StateMachineSafety(self.facts),
            Durability(self.facts),
            self.exactly_once,
            self.reads,
            self.outcomes,
            self._words,
        )
        self._on_look = self._those_with('looked')
        self._on_write = self._those_with('wrote')
        self._on_apply = self._those_with('applied')
        self._on_tell = self._those_with('told')

    def _those_with(self, hook: str) -> tuple[Invariant, ...]:
        """Return the rules that override a hook."""
        nothing = getattr(Invariant, hook)
        return tuple(rule for rule in self._rules if getattr(type(rule), hook) is not nothing)

    def booted(self, now_ns: int, robot: str, runtime: RobotRuntime, restored: Restored) -> None:
        """Initialize the robot's facts from its restored disk state."""
        facts = self.facts.robots.setdefault(robot, RobotFacts(robot))
        facts.boot(Probe(runtime), restored)
        for rule in self._rules:
            rule.booted(facts)

    def crashed(self, now_ns: int, robot: str, where: str) -> None:
        """Discard the robot's volatile state and keep its disk."""
        facts = self.facts.robots[robot]
        facts.crash()
        for rule in self._rules:
            rule.crashed(facts)

    def rolled_back(self, now_ns: int, robot: str) -> None:
        """Record that the robot's disk may have lost data."""
        self.facts.robots[robot].rolled_back = True

    def sent(self, now_ns: int, robot: str, frames: Sequence[Frame]) -> None:
        """Pass election and agreement messages to the rules; the rest is checked on disk."""
        for frame in frames:
            if frame.header.traffic_class == TrafficClass.AGREEMENT:
                for _, message in self._reader.messages(frame):
                    self._words.said(self.facts.robots[robot], message)
            elif frame.header.traffic_class == TrafficClass.ELECTION:
                for to, message in self._reader.messages(frame):
                    for rule in self._on_tell:
                        rule.told(self.facts.robots[robot], to, message)

    def wrote(self, now_ns: int, robot: str, persist: Persist) -> None:
        """Notify the rules of the write, then record it."""
        facts = self.facts.robots[robot]
        for rule in self._on_write:
            rule.wrote(facts, persist)
        facts.write(persist)

    def stepped(self, now_ns: int, robot: str, outputs: Sequence[Output]) -> None:
        """Inspect the robot and notify the rules of changes."""
        for output in outputs:
            if type(output) is StatusReport:
                invalid = output.status.evidence_dropped.get('NOT_SENT_INVALID')
                assert not invalid, f'{robot} has made a message that is out of bounds'
        facts = self.facts.robots[robot]
        probe = facts.probe
        if probe is None:
            return
        self.outcomes.look(robot, probe)
        role, term, commit, applied = probe.look()
        if (
            commit == facts.commit
            and applied == facts.applied
            and term == facts.term
            and role is facts.role
        ):
            return
        facts.role, facts.term, facts.commit = role, term, commit
        facts.leading = term if role is Role.LEADER and term <= facts.term_kept else 0
        if applied > facts.applied:
            self._apply(facts, facts.applied + 1, applied)
            facts.applied = applied
        for rule in self._on_look:
            rule.looked(facts)

    def _apply(self, robot: RobotFacts, first: int, last: int) -> None:
        committed = self.facts.committed
        for index in range(first, last + 1):
            entry = robot.entry(index)
            if entry is None:
                if index > len(committed):
                    raise InvariantBroken(
                        'state machine safety',
                        f'{robot.name} applies entry {index}, which is not on its disk',
                    )
                # The entry came in a snapshot, whose digest is compared with those of other robots.
                continue
            fresh = index == len(committed) + 1
            if fresh:
                committed.append(entry)
                self.facts.committed_in = max(self.facts.committed_in, robot.term)
            for rule in self._on_apply:
                rule.applied(robot, entry, fresh)
