"""
Decisions on live cameras pass the central observer, which detects known bugs.

If a change of timing makes a seed miss its bug, `python test/simulation/test_cameras.py BUG` finds
another one.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from itertools import combinations, product
import sys
from typing import Any

import numpy as np
import pytest
from swarm_testing.seeds import rest_in_soak

from swarm_consensus.core.decide.answers import objections
from swarm_consensus.core.decide.answers.held_answers import HeldAnswers
from swarm_consensus.core.decide.answers.live_estimates import LiveEstimates
from swarm_consensus.core.decide.answers.objections import Objections
from swarm_consensus.core.decide.answers.support import DecisionSupport, Support
from swarm_consensus.core.decide.beliefs.belief_timing import BeliefTiming
from swarm_consensus.core.decide.coordinator import DecisionCoordinator
from swarm_consensus.core.decide.fusion import contradiction, number_fusion
from swarm_consensus.core.decide.fusion.rules import RULES, Floats, fuse
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.runtime.answer_repeater import AnswerRepeater
from swarm_consensus.core.decide.values.rule_names import ANY
from swarm_consensus.core.decide.values.types import Decision, Vote
from swarm_consensus.features.tuning.runtime import TuningFeature
from swarm_consensus.simulation.cameras.expectation import confidence_range
from swarm_consensus.simulation.cameras.plan import CameraPlan, draw
from swarm_consensus.simulation.cameras.programs import ProgramChecker
from swarm_consensus.simulation.cameras.run import CameraRun, run_seed
from swarm_consensus.simulation.checks.facts import InvariantBroken

Bug = Callable[[pytest.MonkeyPatch], None]


def _discard_at_verdicts(patch: pytest.MonkeyPatch, *, bars_older_images: bool) -> None:
    original = DecisionCoordinator._mark_idle

    def rest(coordinator: DecisionCoordinator, subject: str, now_ns: int) -> None:
        has_quorum = coordinator.subjects.quorum_fusion(subject, now_ns) is not None
        original(coordinator, subject, now_ns)
        if has_quorum:
            coordinator.subjects.close(subject, barred_ns=now_ns if bars_older_images else None)

    patch.setattr(DecisionCoordinator, '_mark_idle', rest)


def slower_robot_is_never_counted(patch: pytest.MonkeyPatch) -> None:
    """Refuse images from before the last verdict, which are all that a slow model has."""
    _discard_at_verdicts(patch, bars_older_images=True)


def steady_scene_flips_the_decision(patch: pytest.MonkeyPatch) -> None:
    """Discard the evidence at each verdict, so that the next robots to report decide."""
    _discard_at_verdicts(patch, bars_older_images=False)


def same_answer_is_decided_again(patch: pytest.MonkeyPatch) -> None:
    """Propose each verdict, also if it is the decision in force."""
    patch.setattr('swarm_consensus.core.decide.coordinator.is_challenged', lambda *_: True)


def decision_outlives_its_evidence(patch: pytest.MonkeyPatch) -> None:
    """Keep a decision in force despite `expires_after`."""
    patch.setattr(DecisionSupport, '_lifetime_ns', lambda *_: 0)


def expiry_is_not_published(patch: pytest.MonkeyPatch) -> None:
    """Let a decision expire only in reads."""
    original = DecisionSupport.take_changes

    def take_changes(support: DecisionSupport, now_ns: int) -> list[Decision]:
        return [answer for answer in original(support, now_ns) if not answer.expired]

    patch.setattr(DecisionSupport, 'take_changes', take_changes)


def renewal_is_published(patch: pytest.MonkeyPatch) -> None:
    """Take each renewal of the support for the return of an expired decision."""
    patch.setattr(DecisionSupport, '_watch_published', lambda *_: None)


def support_is_too_young(patch: pytest.MonkeyPatch) -> None:
    """Understate each age by 0.2 s."""
    original = DecisionSupport.record

    def note(supports: DecisionSupport, subject: str, support: Support) -> None:
        original(supports, subject, replace(support, born_ns=support.born_ns + 200_000_000))

    patch.setattr(DecisionSupport, 'record', note)


def _scale_keep(patch: pytest.MonkeyPatch, factor: float) -> None:
    original = CameraPlan.configs

    def configs(plan: CameraPlan) -> object:
        policy = replace(plan.policy, keep_ns=round(factor * plan.policy.keep_ns))
        return original(replace(plan, policy=policy))

    patch.setattr(CameraPlan, 'configs', configs)


def instance_is_forgotten_early(patch: pytest.MonkeyPatch) -> None:
    """Forget after half of `keep`."""
    _scale_keep(patch, 0.5)


def instance_is_never_forgotten(patch: pytest.MonkeyPatch) -> None:
    """Ignore `keep`."""
    _scale_keep(patch, 0.0)


def long_period_is_not_reported(patch: pytest.MonkeyPatch) -> None:
    """Do not measure the period of beliefs."""
    patch.setattr(BeliefTiming, 'record', lambda *_, **__: None)


def correlation_is_ignored(patch: pytest.MonkeyPatch) -> None:
    """Multiply the beliefs as if they were independent."""
    original = CameraPlan.configs

    def configs(plan: CameraPlan) -> object:
        return original(replace(plan, policy=replace(plan.policy, correlation=0.0)))

    patch.setattr(CameraPlan, 'configs', configs)


def rejected_label_is_decided(patch: pytest.MonkeyPatch) -> None:
    """Let one very sure robot overrule all others."""
    patch.setattr(contradiction, 'REJECTION_RATIO', 0.0)


def restart_forgets_the_tuning(patch: pytest.MonkeyPatch) -> None:
    """Use the policy of the file until the log is applied again."""
    patch.setattr(TuningFeature, 'on_boot', lambda _: None)


def measurements_are_taken_as_independent(patch: pytest.MonkeyPatch) -> None:
    """Ignore the correlation of numbers."""
    correlation_is_ignored(patch)


def read_keeps_the_narrow_interval(patch: pytest.MonkeyPatch) -> None:
    """Give the interval of the decision with the age of newer measurements."""
    patch.setattr(LiveEstimates, 'follow', lambda _, decision, *rest: decision)


def each_move_is_a_revision(patch: pytest.MonkeyPatch) -> None:
    """Revise numbers whenever their text changes."""
    patch.setattr(Policy, 'is_same_answer', lambda _, one, other: one == other)


def angles_do_not_wrap(patch: pytest.MonkeyPatch) -> None:
    """Fuse angles as ordinary numbers."""
    patch.setattr(number_fusion, '_unwrapped', lambda samples, turn: list(samples))


def majority_speaks_for_silent_robots(patch: pytest.MonkeyPatch) -> None:
    """Decide that nothing is there without the evidence of all robots."""
    original = CameraPlan.configs

    def configs(plan: CameraPlan) -> object:
        quorum = len(plan.cameras) // 2 + 1
        return original(replace(plan, policy=replace(plan.policy, quorum=quorum)))

    patch.setattr(CameraPlan, 'configs', configs)


def only_the_surest_sighting_counts(patch: pytest.MonkeyPatch) -> None:
    """Do not add up the sightings of several robots."""
    original = RULES[ANY]

    def surest(rows: Floats, weights: Floats) -> Floats:
        robot = [rows[:, 1].argmax()]
        return original(rows[robot], weights[robot])

    patch.setitem(RULES, ANY, surest)


def absent_outlasts_a_weak_sighting(patch: pytest.MonkeyPatch) -> None:
    """Withdraw `absent` only after half a deadline, like other answers."""
    patch.setattr(objections, '_contrary_wait_ns', lambda policy: policy.deadline_ns // 2)


def contrary_evidence_withdraws_nothing(patch: pytest.MonkeyPatch) -> None:
    """Let an answer stand until it expires."""
    patch.setattr(Objections, 'update', lambda *_: None)


def client_expires_nothing(patch: pytest.MonkeyPatch) -> None:
    """Rely on the robot to tell of an expiry."""
    patch.setattr(HeldAnswers, 'expire', lambda *_: [])


def robot_repeats_nothing(patch: pytest.MonkeyPatch) -> None:
    """Tell each answer only once, so that the client expires it in a steady scene."""
    patch.setattr(AnswerRepeater, '_due_repeats', lambda *_: ())


def queued_belief_looks_new(patch: pytest.MonkeyPatch) -> None:
    """Leave the time in a robot's queue out of the ages."""
    patch.setattr('swarm_consensus.simulation.world.input_after_wait', lambda item, _: item)


def first_answer_stays_for_ever(patch: pytest.MonkeyPatch) -> None:
    """Give the smallest file a final decision."""
    original = CameraPlan.configs

    def configs(plan: CameraPlan) -> object:
        return original(replace(plan, file=plan.file.replace('sign: {', 'sign: {revise: never, ')))

    patch.setattr(CameraPlan, 'configs', configs)


def return_is_explained_by_old_evidence(patch: pytest.MonkeyPatch) -> None:
    """Record the first belief of each robot with every later decision."""
    original = DecisionCoordinator._evidence_of
    known: dict[str, Vote] = {}

    def evidence_of(*arguments: Any) -> tuple[Vote, ...]:
        return tuple(known.setdefault(vote.robot, vote) for vote in original(*arguments))

    patch.setattr(DecisionCoordinator, '_evidence_of', evidence_of)


# For each bug, a seed and the rule that it breaks there.
RECORDED: dict[Bug, tuple[int, str]] = {
    slower_robot_is_never_counted: (4229, 'steady answer'),
    steady_scene_flips_the_decision: (41, 'steady answer'),
    same_answer_is_decided_again: (65, 'no writes'),
    decision_outlives_its_evidence: (5, 'expiry'),
    expiry_is_not_published: (2018, 'topic'),
    renewal_is_published: (45, 'no flips'),
    support_is_too_young: (2018, 'age'),
    instance_is_forgotten_early: (552, 'keep'),
    instance_is_never_forgotten: (2018, 'keep'),
    long_period_is_not_reported: (29, 'finding'),
    correlation_is_ignored: (65, 'age'),
    rejected_label_is_decided: (814, 'age'),
    restart_forgets_the_tuning: (5, 'tuning'),
    measurements_are_taken_as_independent: (104, 'interval'),
    read_keeps_the_narrow_interval: (39, 'interval'),
    each_move_is_a_revision: (15, 'tolerance'),
    angles_do_not_wrap: (39, 'age'),
    majority_speaks_for_silent_robots: (21, 'age'),
    return_is_explained_by_old_evidence: (74, 'evidence of a return'),
}
# The same for runs with the smallest file.
RECORDED_SMALLEST: dict[Bug, tuple[int, str]] = {
    contrary_evidence_withdraws_nothing: (13, 'program ignores evidence'),
    only_the_surest_sighting_counts: (773, 'program lacks answer'),
    absent_outlasts_a_weak_sighting: (12358, 'program ignores sighting'),
    client_expires_nothing: (2148, 'program outlives robot'),
    robot_repeats_nothing: (38, 'program lacks answer'),
    queued_belief_looks_new: (2148, 'age'),
    first_answer_stays_for_ever: (38, 'expiry'),
}
BUGS = RECORDED | RECORDED_SMALLEST


def broken_rule(seed: int, bug: Bug) -> str:
    """Return the rule that a seed breaks with a planted bug, or ''."""
    with pytest.MonkeyPatch.context() as patch:
        bug(patch)
        if bug in RECORDED:
            # A program often notices first, which would leave the recorded rule untested.
            patch.setattr(ProgramChecker, 'check', lambda *_: None)
        try:
            CameraRun(seed, smallest=bug in RECORDED_SMALLEST).run()
        except InvariantBroken as error:
            return error.rule
    return ''


@pytest.mark.slow
@pytest.mark.parametrize('bug', BUGS)
def test_recorded_seed_breaks_its_rule_with_the_bug(bug: Bug) -> None:
    seed, rule = BUGS[bug]
    assert broken_rule(seed, bug) == rule


@pytest.mark.slow
@pytest.mark.parametrize(
    'seed', rest_in_soak(sorted({seed for seed, _ in RECORDED.values()}), kept=3)
)
def test_recorded_seed_passes_without_the_bug(seed: int) -> None:
    assert CameraRun(seed).run().totals['steady answers']


@pytest.mark.slow
@pytest.mark.parametrize(
    'seed', rest_in_soak([*range(1, 10), 34, 83, 287, 10, 12, 16, 44, 430, 803], kept=7)
)
def test_seed_passes(seed: int) -> None:
    CameraRun(seed).run()


@pytest.mark.slow
@pytest.mark.parametrize(
    'seed', rest_in_soak(sorted({*range(12), *(x for x, _ in RECORDED_SMALLEST.values())}), kept=6)
)
def test_programs_hold_right_answers_with_the_smallest_file(seed: int) -> None:
    CameraRun(seed, smallest=True).run()


@pytest.mark.slow
def test_agreed_decision_that_is_renewed_in_the_first_step_is_not_withdrawn() -> None:
    CameraRun(361).run()


@pytest.mark.slow
def test_seed_repeats_exactly() -> None:
    first, _, _ = run_seed(29)
    second, _, _ = run_seed(29)
    assert first is not None and second is not None
    assert first.digest == second.digest


@pytest.mark.parametrize('rule', RULES)
def test_confidence_range_contains_the_fusion_of_every_possible_table(rule: str) -> None:
    policy = replace(draw(1).policy, fusion=rule, quorum=2, correlation=0.5)
    odds = [3, 2] if rule == ANY else [3, 2, 1]
    held, *optional = np.log(np.random.default_rng(1).dirichlet(odds, size=(4, 2)))
    low, high = confidence_range(policy, 0, [held], optional)
    for size in (1, 2, 3):
        for robots in combinations(optional, size):
            for table in product(held, *robots):
                fused = fuse(rule, np.array(table), np.ones(len(table)), policy.correlation)[0]
                assert low - 1e-9 <= fused <= high + 1e-9
                exact = confidence_range(policy, 0, [row[None] for row in table], [])
                assert exact == pytest.approx((fused, fused))


if __name__ == '__main__':
    wanted = {bug.__name__: bug for bug in BUGS}[sys.argv[1]]
    print(next(seed for seed in range(10_000) if broken_rule(seed, wanted) == BUGS[wanted][1]))
