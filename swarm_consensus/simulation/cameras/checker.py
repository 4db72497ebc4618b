"""Passes the events of a run to the checkers of each subject, and checks writes and findings."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

import numpy as np

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.messages import DecisionMade, DecisionReadResponse
from swarm_consensus.core.decide.values.types import Decision, Vote
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.health.finding_kinds import BELIEF_PERIOD_TOO_LONG
from swarm_consensus.core.log.raft.effects import Persist
from swarm_consensus.core.log.raft.entry import EntryKind, Restored
from swarm_consensus.core.log.state.commands import COMMANDS, KeyValueCommand
from swarm_consensus.core.loop.robot import RobotRuntime
from swarm_consensus.core.loop.values.events import Output, StatusReport
from swarm_consensus.features.tuning.protocol import TuningCommand
from swarm_consensus.simulation.cameras.answers import AnswerChecker
from swarm_consensus.simulation.cameras.number_answers import NumberChecker
from swarm_consensus.simulation.cameras.plan import CONNECT_NS, CameraPlan
from swarm_consensus.simulation.cameras.programs import ProgramChecker
from swarm_consensus.simulation.cameras.retention import RetentionChecker
from swarm_consensus.simulation.cameras.tuning import check_policy
from swarm_consensus.simulation.checks.facts import InvariantBroken
from swarm_consensus.simulation.observer import Observer
from swarm_consensus.simulation.probe import Probe

# A robot must report a period that is too long after this many of them.
PERIODS_TO_REPORT = 4


class CameraChecker(Observer):
    """
    Checker of a run with cameras. The key of a read must be the index of its subject in the plan.

    :ivar totals: counters of the checks that were made.
    """

    def __init__(self, plan: CameraPlan) -> None:
        self.totals: Counter[str] = Counter()
        self._plan = plan
        self._scene = plan.scenes[0]
        checker = NumberChecker if plan.policy.numbers else AnswerChecker
        self._answers = {name: checker(plan, name, self.totals) for name in plan.subjects}
        self._kept = {name: RetentionChecker(plan, name, self.totals) for name in plan.subjects}
        self._programs = {
            name: ProgramChecker(plan, name, answers, self.totals)
            for name, answers in self._answers.items()
        }
        # By robot, the time of its last step.
        self._stepped_ns = dict.fromkeys(plan.cameras, 0)
        self._probes: dict[str, Probe] = {}
        # The subjects whose decision has returned in this step, with the recorded evidence.
        self._returns: list[tuple[str, Sequence[Vote]]] = []
        # By robot, the sum of the epochs in this steady scene.
        self._epochs: dict[str, int] = {}
        # By robot, the time since which it has run and seen the first subject without a break.
        self._sees_since_ns: dict[str, int] = {}

    def begin(self, scene: int) -> None:
        """Begin the scene with the given number."""
        self._scene = self._plan.scenes[scene]
        self._epochs.clear()
        for subject in self._plan.subjects:
            self._answers[subject].begin(self._scene)
            self._programs[subject].begin(scene)

    def connect(self, now_ns: int, groups: Sequence[Sequence[str]]) -> None:
        """Record the partitions of the robots that certainly run from now on."""
        for programs in self._programs.values():
            programs.connect(now_ns, groups)

    def holds(self, now_ns: int, robot: str, subject: str, answer: Decision | None) -> None:
        """Check what the program on a robot holds; None if it has no answer."""
        self._programs[subject].check(now_ns, robot, answer, self._stepped_ns[robot])

    def believed(self, now_ns: int, robot: str, subject: str, scene: int, image_ns: int) -> None:
        """Record a belief from an image of the scene with the given number."""
        self._answers[subject].history.add(robot, scene, image_ns)
        self._kept[subject].believed(now_ns, self._scene, robot)
        self._programs[subject].believed(now_ns, robot, scene)

    def booted(self, now_ns: int, robot: str, runtime: RobotRuntime, restored: Restored) -> None:
        """Attach a probe to the robot."""
        self._probes[robot] = Probe(runtime)
        self._probes[robot].follow_returns(lambda *each: self._returns.append(each))

    def crashed(self, now_ns: int, robot: str, where: str) -> None:
        """Discard the robot's volatile state."""
        self._sees_since_ns.pop(robot, None)
        for subject in self._plan.subjects:
            self._answers[subject].reset(robot)
            self._kept[subject].reset(robot)

    def stepped(self, now_ns: int, robot: str, outputs: Sequence[Output]) -> None:
        """Check the outputs of a robot."""
        self._stepped_ns[robot] = now_ns
        while self._returns:
            self._check_return(now_ns, robot, *self._returns.pop())
        for output in outputs:
            if isinstance(output, DecisionMade):
                self._answers[output.decision.subject].published(now_ns, robot, output.decision)
            elif isinstance(output, DecisionReadResponse):
                subject = self._plan.subjects[output.key]
                answer = output.decisions[0] if output.decisions else None
                self._kept[subject].read(now_ns, self._scene, robot, answer)
                self._answers[subject].read(now_ns, robot, answer)
                self._check_epochs(now_ns, robot)
                if self._plan.tuned:
                    check_policy(self._probes[robot], self._plan)
                    self.totals['tuned policies'] += 1
            elif isinstance(output, StatusReport):
                self._check_findings(now_ns, robot, output.status.findings)

    def wrote(self, now_ns: int, robot: str, persist: Persist) -> None:
        """Check that a steady scene costs no log entry."""
        if not self._is_at_rest(now_ns, robot):
            return
        for entry in persist.entries:
            if entry.kind is not EntryKind.COMMAND:
                continue
            command = COMMANDS.decode(entry.data)
            # The swarm stores its format and its voters as keys. Like tunings, they ignore scenes.
            if not isinstance(command, KeyValueCommand | TuningCommand):
                raise InvariantBroken('no writes', f'{robot} logs {command} in a steady scene')

    def _check_return(self, now_ns: int, robot: str, subject: str, votes: Sequence[Vote]) -> None:
        """Check that a decision that returns is explained by present evidence only."""
        answers = self._answers[subject]
        age_max_ns = self._plan.policy.evidence_age_max_ns
        if self._plan.tuned or self._plan.policy.numbers or not age_max_ns:
            return
        since_ns = now_ns - age_max_ns - answers.transit_ns
        for vote in votes:
            best = int(np.argmax(vote.log_likelihood))
            if not answers.history.may_favour(vote.robot, best, since_ns):
                problem = f'{robot} records a belief that no recent image of {vote.robot} gives'
                raise InvariantBroken('evidence of a return', problem)
        self.totals['explained returns'] += 1

    def _check_epochs(self, now_ns: int, robot: str) -> None:
        # With `revise: never`, epochs repeat until the decision is final (docs/agreed.md).
        is_firm = all(answers.is_firm(robot) for answers in self._answers.values())
        if not (self._plan.policy.is_revisable or is_firm) or not self._is_at_rest(now_ns, robot):
            return
        epochs = sum(epoch for _, epoch, _ in self._probes[robot].settled())
        if epochs != self._epochs.setdefault(robot, epochs):
            raise InvariantBroken('no writes', f'{robot} has ended an epoch in a steady scene')

    def _is_at_rest(self, now_ns: int, robot: str) -> bool:
        """Return whether no subject gives a robot a reason to write."""
        if not all(answers.is_steady(now_ns, robot) for answers in self._answers.values()):
            return False
        return not any(kept.may_write(self._scene, robot) for kept in self._kept.values())

    def _check_findings(self, now_ns: int, robot: str, findings: Sequence[Finding]) -> None:
        """Check that exactly the robots whose period is too long report it."""
        camera = self._plan.cameras[robot]
        is_reported = any(finding.code == BELIEF_PERIOD_TOO_LONG.code for finding in findings)
        timing = f'beliefs that get {camera.cycle_ns / SECOND:.2f} s old'
        if not self._plan.is_too_slow(robot):
            if is_reported:
                raise InvariantBroken(
                    'finding', f'{robot} reports {BELIEF_PERIOD_TOO_LONG.code} for {timing}'
                )
            return
        if robot not in self._scene.outputs[self._plan.subjects[0]]:
            self._sees_since_ns.pop(robot, None)
            return
        since_ns = self._sees_since_ns.setdefault(robot, max(now_ns, self._scene.begin_ns))
        if now_ns - since_ns > CONNECT_NS + camera.model_ns + PERIODS_TO_REPORT * camera.period_ns:
            if not is_reported:
                raise InvariantBroken(
                    'finding', f'{robot} has no {BELIEF_PERIOD_TOO_LONG.code} for {timing}'
                )
            self.totals['reports of a long period'] += 1
