"""
A program on each robot, and the check of the answer that it holds on one subject.

A program acts on the last answer that it received, so that answer is checked at all times, also
while its robot is dead, hangs or waits for its disk. The program uses the clients' own class. The
expectations come only from the plan, and from the beliefs that were put in.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import NoReturn

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.values.rule_names import ANY
from swarm_consensus.core.decide.values.types import Decision, Status
from swarm_consensus.simulation.cameras.answers import AnswerChecker, answer_text
from swarm_consensus.simulation.cameras.expectation import is_sighting
from swarm_consensus.simulation.cameras.plan import CONNECT_NS, CameraPlan
from swarm_consensus.simulation.checks.facts import InvariantBroken

# A client waits this long after `expires_after` for its robot's own message, which has the reason.
GRACE_NS = 250 * MILLISECOND
# A belief may wait a tick to be sent, and a withdrawal another to be published.
REACTION_NS = 200 * MILLISECOND


class ProgramChecker:
    """
    Checker of what the programs hold on one subject. `check` raises `InvariantBroken`.

    :param answers: the subject's checker, which knows the beliefs and their fusion.
    :param totals: counters of the checks that were made.
    """

    def __init__(
        self, plan: CameraPlan, subject: str, answers: AnswerChecker, totals: Counter[str]
    ) -> None:
        self._plan = plan
        self._policy = plan.policy
        self._subject = subject
        self._answers = answers
        self._totals = totals
        # By robot and peer, the time since which both have run and been connected.
        self._contacts_ns: dict[str, dict[str, int]] = {}
        # By robot, the time since which it has beliefs of the present scene.
        self._sees_since_ns: dict[str, int] = {}
        self._scene_number = 0

    def connect(self, now_ns: int, groups: Sequence[Sequence[str]]) -> None:
        """Record the partitions of the robots that certainly run from now on."""
        before = self._contacts_ns
        self._contacts_ns = {
            robot: {peer: before.get(robot, {}).get(peer, now_ns) for peer in group}
            for group in groups
            for robot in group
        }

    def begin(self, scene_number: int) -> None:
        """Begin a scene."""
        self._scene_number = scene_number
        self._sees_since_ns.clear()

    def believed(self, now_ns: int, robot: str, scene_number: int) -> None:
        """Record a belief from an image of a scene."""
        if scene_number == self._scene_number:
            self._sees_since_ns.setdefault(robot, now_ns)

    def check(self, now_ns: int, robot: str, answer: Decision | None, stepped_ns: int) -> None:
        """
        Check what a program holds; None if it has no answer.

        :param stepped_ns: time of its robot's last step.
        """
        if robot in self._contacts_ns and self._answers.must_be_decided(now_ns, robot):
            self._totals['steady programs'] += 1
            if answer is None or not self._answers.is_the_fusion(robot, answer):
                self._fail('program lacks answer', robot, answer, 'the steady beliefs decide')
        if answer is None:
            return
        if self._policy.expires_after_ns:
            self._check_freshness(now_ns, robot, answer, stepped_ns)
        if self._policy.is_revisable and answer.status is Status.DECIDED:
            self._check_no_contradiction(now_ns, robot, answer)
            if self._policy.fusion == ANY and answer.choice == self._policy.labels[0]:
                self._check_no_sighting(now_ns, robot, answer)

    def _check_freshness(self, now_ns: int, robot: str, answer: Decision, stepped_ns: int) -> None:
        lifetime_ns = self._policy.expires_after_ns + GRACE_NS + self._answers.transit_ns
        if now_ns - stepped_ns > lifetime_ns:
            silence = f'its robot has been silent for {(now_ns - stepped_ns) / SECOND:.2f} s'
            self._fail('program outlives robot', robot, answer, silence)
        if not self._answers.may_be_supported(answer, since_ns=now_ns - lifetime_ns):
            self._fail('program outlives images', robot, answer, 'no recent images give it')

    def _check_no_contradiction(self, now_ns: int, robot: str, answer: Decision) -> None:
        """Check an answer against every table that its robot can have had for a deadline."""
        since_ns = now_ns - self._policy.deadline_ns - self._delivery_ns()
        known = self._known_peers(robot, since_ns)
        if not known:
            return
        outputs = self._plan.scenes[self._scene_number].outputs[self._subject]
        held = [outputs[peer] for peer in known]
        optional = self._answers.history.outputs_since(
            since_ns - self._policy.evidence_age_max_ns, without=known
        )
        if self._answers.is_contradicted(answer, held, optional):
            problem = f'{", ".join(known)} have contradicted it for more than the deadline'
            self._fail('program ignores evidence', robot, answer, problem)

    def _check_no_sighting(self, now_ns: int, robot: str, answer: Decision) -> None:
        """Check `absent` against each belief that its robot has counted for `settle`."""
        since_ns = now_ns - self._policy.settle_ns - REACTION_NS - self._delivery_ns()
        outputs = self._plan.scenes[self._scene_number].outputs[self._subject]
        self._totals['all-clears'] += 1
        for peer in self._known_peers(robot, since_ns):
            if is_sighting(outputs[peer]):
                self._fail('program ignores sighting', robot, answer, f'{peer} has a sighting')

    def _delivery_ns(self) -> int:
        """Return the longest time that a belief needs to reach a connected robot."""
        is_indirect = self._plan.loss or self._plan.has_learners
        return self._answers.transit_ns + (CONNECT_NS if is_indirect else 0)

    def _known_peers(self, robot: str, since_ns: int) -> list[str]:
        return [peer for peer in self._sees_since_ns if self._is_known(robot, peer, since_ns)]

    def _is_known(self, robot: str, peer: str, since_ns: int) -> bool:
        """Return whether a robot has had a peer's belief of this scene all the time."""
        contact_ns = self._contacts_ns.get(robot, {}).get(peer)
        if contact_ns is None or self._plan.is_too_slow(peer):
            return False
        reached_ns = contact_ns + CONNECT_NS + self._plan.cameras[peer].cycle_ns
        return max(reached_ns, self._sees_since_ns[peer]) <= since_ns

    def _fail(self, rule: str, robot: str, answer: Decision | None, problem: str) -> NoReturn:
        text = f'the program on {robot} holds {answer_text(answer)} on {self._subject}'
        raise InvariantBroken(rule, f'{text}, but {problem}')
