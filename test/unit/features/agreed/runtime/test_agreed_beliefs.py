"""Tests that beliefs lead to the same decision on all robots, with its confidence."""

from __future__ import annotations

from dataclasses import replace

import pytest
from swarm_testing.agreed_subjects import (
    agreement_frames,
    in_force,
    is_quiet,
    policies,
    published,
    settled_epoch,
    start_agreed,
)
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen, DecideProgress
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.simulation.network import Faults

SURE_OF_CAT = (0.9, 0.05, 0.05)
SURE_OF_DOG = (0.05, 0.9, 0.05)
UNSURE = (0.4, 0.3, 0.3)


@pytest.mark.parametrize(
    ('robots', 'lies', 'bears'),
    [(1, False, 0), (2, False, 0), (4, True, 1), (5, False, 2), (7, True, 2)],
)
def test_beliefs_of_all_robots_become_one_decision(robots: int, lies: bool, bears: int) -> None:
    swarm = start_agreed(robots, lies=lies, bears=bears)
    for robot in swarm.robots:
        swarm.believe(robot, *SURE_OF_CAT)
    swarm.run(0.5)
    made = [published(swarm, robot, 'animal') for robot in swarm.robots]
    assert all(len(decisions) == 1 for decisions in made)
    for (decision,) in made:
        assert (decision.status, decision.choice, decision.revision) == (Status.DECIDED, 'cat', 1)
        measured_locally = {'latency_s': 0.0, 'oldest_age_s': 0.0}
        assert replace(decision, **measured_locally) == replace(made[0][0], **measured_locally)
        assert 0 <= decision.latency_s < 0.1
    assert len(made[0][0].voters) >= robots - bears
    assert all(is_quiet(swarm, robot) for robot in swarm.robots)


@pytest.mark.slow
@pytest.mark.parametrize('keyed', [False, True])
@pytest.mark.parametrize('loss', [0.2, 0.4])
def test_beliefs_are_decided_despite_frame_loss(loss: float, keyed: bool) -> None:
    swarm = start_agreed(4, 3, Faults(loss=loss, duplication=0.1), keyed=keyed)
    for robot in swarm.robots:
        swarm.believe(robot, *SURE_OF_CAT)
    swarm.run(8)
    made = {(d.choice, d.voters, d.confidence) for r in swarm.robots for d in swarm.decisions(r)}
    assert len(made) == 1
    assert all(published(swarm, robot, 'animal') for robot in swarm.robots)


def test_robots_without_evidence_abstain_after_settle_time() -> None:
    """Two of five robots without evidence delay the decision only by the settle time."""
    swarm = start_agreed(5, lies=False, bears=1)
    for robot in ('r1', 'r2', 'r3'):
        swarm.believe(robot, *SURE_OF_DOG)
    swarm.run(0.03)
    assert not published(swarm, 'r1', 'animal')
    swarm.run(0.1)
    for robot in swarm.robots:
        (decision,) = published(swarm, robot, 'animal')
        assert (decision.choice, decision.voters) == ('dog', ('r1', 'r2', 'r3'))


@pytest.mark.slow
def test_evidence_from_one_robot_does_not_reach_quorum() -> None:
    swarm = start_agreed(4)
    swarm.believe('r1', *SURE_OF_CAT)
    swarm.run(2)
    (told,) = published(swarm, 'r1', 'animal')
    assert told.status is Status.UNDECIDED
    assert told.reason == '1 robot has spoken, 3 must; none of r2, r3, r4'
    assert not any(published(swarm, robot, 'animal') for robot in swarm.robots[1:])
    assert all(is_quiet(swarm, robot) for robot in swarm.robots)


@pytest.mark.slow
def test_late_evidence_completes_the_quorum() -> None:
    swarm = start_agreed(4)
    swarm.believe('r1', *SURE_OF_CAT)
    swarm.run(0.3)
    swarm.believe('r2', *SURE_OF_CAT)
    swarm.run(0.3)
    assert not published(swarm, 'r1', 'animal')
    swarm.believe('r3', *SURE_OF_CAT)
    swarm.run(0.3)
    (decision,) = published(swarm, 'r4', 'animal')
    assert (decision.status, decision.voters) == (Status.DECIDED, ('r1', 'r2', 'r3'))


@pytest.mark.slow
def test_leading_label_is_decided_with_low_confidence_at_deadline() -> None:
    swarm = start_agreed(4, subject={'confidence': 0.999})
    for robot, wait in zip(swarm.robots, (0.03, 0.07, 0.11, 0.0), strict=True):
        swarm.believe(robot, *UNSURE)
        swarm.run(wait)
    swarm.run(0.6)
    assert not published(swarm, 'r1', 'animal')
    swarm.run(1.2)
    for robot in swarm.robots:
        (decision,) = published(swarm, robot, 'animal')
        assert (decision.status, decision.choice) == (Status.LOW_CONFIDENCE, 'cat')
    swarm.run(1)
    assert settled_epoch(swarm, 'r1', 'animal') < 15


@pytest.mark.slow
@pytest.mark.parametrize('revise', [False, True])
@pytest.mark.parametrize('sure', [SURE_OF_CAT, SURE_OF_DOG])
def test_confident_evidence_replaces_low_confidence_decision(
    sure: tuple[float, ...], revise: bool
) -> None:
    """Confident evidence replaces a low-confidence decision, even for the same label."""
    swarm = start_agreed(4, subject={'confidence': 0.95, 'revise': revise})
    for beliefs in (UNSURE,) * 8 + (sure,) * 3:
        for robot in swarm.robots:
            swarm.believe(robot, *beliefs)
        swarm.run(0.3)
    label = 'cat' if sure is SURE_OF_CAT else 'dog'
    for robot in swarm.robots:
        assert [(d.status, d.choice) for d in published(swarm, robot, 'animal')] == [
            (Status.LOW_CONFIDENCE, 'cat'),
            (Status.DECIDED, label),
        ]
    swarm.run(1.5)
    assert all(is_quiet(swarm, robot) for robot in swarm.robots)


def test_guess_that_becomes_firm_has_the_confidence_of_its_evidence() -> None:
    swarm = start_agreed(4, subject={'confidence': 0.9, 'revise': False, 'fusion': 'linear'})
    for beliefs in (UNSURE,) * 5 + ((0.92, 0.04, 0.04),) * 2:
        for robot in swarm.robots:
            swarm.believe(robot, *beliefs)
        swarm.run(0.3)
    guess, firm = published(swarm, 'r1', 'animal')
    assert (guess.status, firm.status) == (Status.LOW_CONFIDENCE, Status.DECIDED)
    assert firm.confidence == pytest.approx(0.92)
    assert not firm.proposer


@pytest.mark.slow
def test_give_up_policy_reports_reason_for_undecided_subject() -> None:
    swarm = start_agreed(4, subject={'confidence': 0.999, 'decide_at_deadline': False})
    for robot in swarm.robots:
        swarm.believe(robot, *UNSURE)
    swarm.run(3)
    for robot in swarm.robots:
        (decision,) = published(swarm, robot, 'animal')
        assert decision.status is Status.UNDECIDED
        assert decision.reason == (
            "'cat' is in front with 0.61, 0.999 is asked, and the deadline has passed"
        ), decision.reason
    assert all(is_quiet(swarm, robot) for robot in swarm.robots)


@pytest.mark.slow
def test_single_liar_cannot_trigger_deadline_early() -> None:
    """f + 1 ballots must report the deadline as passed; here only r1 does so, too early."""
    swarm = start_agreed(4, subject={'confidence': 0.999, 'deadline_ns': 2 * SECOND})
    swarm.reconfigure(
        'r1',
        policies=tuple(replace(each, deadline_ns=50 * MILLISECOND) for each in _policies_of(swarm)),
    )
    swarm.world.crash('r1')
    swarm.world.start('r1')
    swarm.run(0.5)
    for robot in swarm.robots:
        swarm.believe(robot, *UNSURE)
    swarm.run(1.5)
    assert not any(published(swarm, robot, 'animal') for robot in swarm.robots[1:])
    swarm.run(1.5)
    assert published(swarm, 'r2', 'animal')[-1].status is Status.LOW_CONFIDENCE


def _policies_of(swarm: VirtualSwarm) -> tuple:
    return swarm.runtime('r1')._core.config.policies


@pytest.mark.slow
def test_persistent_dissenter_causes_no_epoch() -> None:
    swarm = start_agreed(4, subject={'revise': True})
    for robot in swarm.robots[:3]:
        swarm.believe(robot, *SURE_OF_CAT)
    swarm.run(0.5)
    assert in_force(swarm, 'r4', 'animal') == (1, 'cat')
    before = settled_epoch(swarm, 'r1', 'animal')
    for _ in range(100):
        swarm.believe('r4', *SURE_OF_DOG)
        for robot in swarm.robots[:3]:
            swarm.believe(robot, *SURE_OF_CAT)
        swarm.run(0.02)
    assert in_force(swarm, 'r4', 'animal') == (1, 'cat')
    assert settled_epoch(swarm, 'r1', 'animal') == before


def test_evidence_that_changes_revises_the_decision() -> None:
    swarm = start_agreed(4, subject={'revise': True})
    for robot in swarm.robots:
        swarm.believe(robot, *SURE_OF_CAT)
    swarm.run(0.5)
    for robot in swarm.robots:
        swarm.believe(robot, *SURE_OF_DOG)
    swarm.run(0.5)
    for robot in swarm.robots:
        assert [(d.revision, d.choice) for d in published(swarm, robot, 'animal')][-1] == (2, 'dog')
    assert len({tuple(d.revision for d in swarm.decisions(r)) for r in swarm.robots}) == 1


def test_revise_never_drops_beliefs_on_decided_subject() -> None:
    swarm = start_agreed(4)
    for robot in swarm.robots:
        swarm.believe(robot, *SURE_OF_CAT)
    swarm.run(0.5)
    swarm.believe('r1', *SURE_OF_DOG)
    swarm.run(1.5)
    assert settled_epoch(swarm, 'r1', 'animal') == 1
    assert swarm.status('r1').status.evidence_dropped['DECIDED'] == 1


@pytest.mark.parametrize(
    ('values', 'hash_', 'age_ns', 'reason'),
    [
        ((0.0, 0.0), 0, 0, 'BAD_VALUES'),
        ((0.0, float('nan'), 0.0), 0, 0, 'BAD_VALUES'),
        ((0.0, 0.0, 0.0), 7, 0, 'WRONG_LABELS'),
        ((0.0, 0.0, 0.0), 0, 6 * SECOND, 'STALE'),
    ],
)
def test_invalid_evidence_is_dropped_with_reason(
    values: tuple[float, ...], hash_: int, age_ns: int, reason: str
) -> None:
    swarm = start_agreed(4)
    swarm.world.put('r1', BeliefSeen('animal', hash_, values, age_ns))
    swarm.run(1.2)
    assert swarm.status('r1').status.evidence_dropped == {reason: 1}
    assert is_quiet(swarm, 'r1')


@pytest.mark.slow
def test_no_quorum_is_reported_once_and_evidence_is_decided_later() -> None:
    """Evidence that has not expired is decided automatically when the quorum returns."""
    swarm = start_agreed(4)
    swarm.world.crash('r3')
    swarm.world.crash('r4')
    swarm.run(2.5)
    for robot in ('r1', 'r2'):
        swarm.believe(robot, *SURE_OF_CAT)
    swarm.record_frames()
    swarm.run(2)
    for robot in ('r1', 'r2'):
        (told,) = published(swarm, robot, 'animal')
        assert told.status is Status.NO_QUORUM
        assert told.reason.startswith('2 of 4 robots are heard, 3 must be')
    assert not agreement_frames(swarm)
    swarm.world.start('r3')
    swarm.run(0.5)
    swarm.believe('r3', *SURE_OF_CAT)
    swarm.run(1)
    for robot in ('r1', 'r2', 'r3'):
        assert published(swarm, robot, 'animal')[-1].status is Status.DECIDED


@pytest.mark.slow
def test_decide_reports_progress_and_returns_decision() -> None:
    swarm = start_agreed(4)
    key = swarm.decide('r4', 'animal')
    swarm.run(0.1)
    swarm.believe('r1', *SURE_OF_CAT)
    swarm.run(0.3)
    swarm.believe('r2', *SURE_OF_DOG)
    swarm.run(0.3)
    swarm.believe('r3', *SURE_OF_CAT)
    swarm.run(0.6)
    decision = swarm.decision_for(key)
    assert decision is not None
    assert (decision.status, decision.choice) == (Status.DECIDED, 'cat')
    told = [each for each in swarm.outputs('r4', DecideProgress) if each.key == key]
    assert [each.view.robots for each in told][:1] == [('r1',)]
    assert all(each.has_quorum for each in told)
    again = swarm.decide('r4', 'animal')
    found = swarm.decision_for(again)
    assert found is not None and found.choice == 'cat'


def test_second_decide_request_does_not_clear_progress_of_first() -> None:
    swarm = start_agreed(4)
    first = swarm.decide('r1', 'animal')
    swarm.believe('r1', *SURE_OF_CAT)
    swarm.run(0.1)
    swarm.decide('r1', 'animal')
    swarm.run(0.1)
    told = [each.view for each in swarm.outputs('r1', DecideProgress) if each.key == first]
    assert told and all(view.robots for view in told)


def test_decide_ends_at_its_deadline_with_the_reason() -> None:
    swarm = start_agreed(4)
    key = swarm.decide('r1', 'animal', timeout=0.5)
    swarm.believe('r1', *SURE_OF_CAT)
    swarm.run(1)
    decision = swarm.decision_for(key)
    assert decision is not None
    assert decision.status is Status.UNDECIDED
    assert decision.reason == 'deadline passed, evidence of 1 robot; none of r2, r3, r4'


def test_rejected_label_is_not_decided_while_a_robot_has_never_started() -> None:
    swarm = VirtualSwarm(3, policies=policies(3), agreed_lies=False, agreed_faults=1)
    swarm.world.crash('r3')
    swarm.run(1.0)
    # The product of the two beliefs is sure of the third label.
    swarm.believe('r1', 0.99, 1e-9, 0.01)
    swarm.believe('r2', 1e-9, 0.99, 0.01)
    swarm.run(1.0)
    assert settled_epoch(swarm, 'r1', 'animal') > 0
    assert not any(each.status is Status.DECIDED for each in published(swarm, 'r1', 'animal'))
