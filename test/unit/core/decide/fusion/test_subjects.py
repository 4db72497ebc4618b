"""Tests of which evidence open subjects accept, and when the policy allows a decision."""

from __future__ import annotations

from dataclasses import replace
import math
import random

import pytest
from swarm_testing.seeds import seeds

from swarm_consensus.core.decide.fusion.open_subjects import Subjects
from swarm_consensus.core.decide.policy.policy import Policies, Policy, quorum_of
from swarm_consensus.core.decide.values.types import EvidenceResult, Level, RobotEvidence, Status

MS = 1_000_000
LABELS = ('cat', 'dog', 'fox')
POLICY = Policy(
    name='animal',
    labels=LABELS,
    labels_hash=7,
    level=Level.COMMITTED,
    quorum=2,
    confidence=0.8,
    settle_ns=50 * MS,
    deadline_ns=1000 * MS,
    decide_at_deadline=True,
    revise=False,
    evidence_age_max_ns=2000 * MS,
    fusion='log_linear',
)
ALL = ('a', 'b', 'c')


def evidence(
    robot: str, *probabilities: float, sequence: int = 1, age_ms: int = 0, incarnation: int = 1
) -> RobotEvidence:
    """Return one robot's evidence, given as probabilities of the three labels."""
    return RobotEvidence(
        robot=robot,
        incarnation=incarnation,
        sequence=sequence,
        subject='animal',
        labels_hash=7,
        log_likelihood=tuple(math.log(p) for p in probabilities),
        weight=1.0,
        age_us=age_ms * 1000,
    )


def subjects(**changes: object) -> Subjects:
    """Return `Subjects` with the test policy and the given changes."""
    return Subjects(Policies((replace(POLICY, **changes),)))  # type: ignore[arg-type]


SURE = (0.9, 0.05, 0.05)


def test_subject_decides_immediately_when_all_live_robots_sent_evidence() -> None:
    """The `settle` delay is skipped once every live robot has sent evidence."""
    s = subjects()
    assert s.add_evidence(evidence('a', *SURE), 0) is EvidenceResult.ACCEPTED
    assert s.verdict('animal', 0, ('a', 'b')) is None
    s.add_evidence(evidence('b', *SURE), 1 * MS)
    verdict = s.verdict('animal', 1 * MS, ('a', 'b'))
    assert verdict is not None
    assert (verdict.status, verdict.choice, verdict.voters) == (Status.DECIDED, 'cat', ('a', 'b'))
    assert verdict.confidence == pytest.approx(0.81 / (0.81 + 2 * 0.0025))


def test_subject_waits_settle_time_for_silent_live_robot() -> None:
    """Once a quorum has sent evidence, the third robot gets at most 50 ms."""
    s = subjects()
    s.add_evidence(evidence('a', *SURE), 0)
    s.add_evidence(evidence('b', *SURE), 10 * MS)
    assert s.verdict('animal', 10 * MS, ALL) is None
    assert s.verdict('animal', 59 * MS, ALL) is None
    assert s.verdict('animal', 60 * MS, ALL) is not None


def test_weak_evidence_gives_low_confidence_at_deadline() -> None:
    """A best label below the required confidence is reported as LOW_CONFIDENCE."""
    s = subjects()
    s.add_evidence(evidence('a', 0.4, 0.35, 0.25), 0)
    s.add_evidence(evidence('b', 0.4, 0.35, 0.25), 0)
    assert s.verdict('animal', 999 * MS, ('a', 'b')) is None
    verdict = s.verdict('animal', 1000 * MS, ('a', 'b'))
    assert verdict is not None
    assert verdict.status is Status.LOW_CONFIDENCE
    assert verdict.choice == 'cat'


def test_give_up_policy_or_missing_quorum_gives_undecided() -> None:
    """The verdict is UNDECIDED under `give_up` or without a quorum of evidence."""
    s = subjects(decide_at_deadline=False)
    s.add_evidence(evidence('a', 0.4, 0.35, 0.25), 0)
    s.add_evidence(evidence('b', 0.4, 0.35, 0.25), 0)
    verdict = s.verdict('animal', 1000 * MS, ('a', 'b'))
    assert verdict is not None
    assert verdict.status is Status.UNDECIDED
    s = subjects()
    s.add_evidence(evidence('a', *SURE), 0)
    verdict = s.verdict('animal', 1000 * MS, ('a',))
    assert verdict is not None
    assert (verdict.status, verdict.choice) == (Status.UNDECIDED, '')


@seeds(50)
def test_duplicate_and_reordered_evidence_counts_once(seed: int) -> None:
    """Despite duplicates and reordering, only each robot's newest evidence counts, once."""
    draw = random.Random(seed)
    newest: dict[str, RobotEvidence] = {}
    stream = []
    for robot in ALL:
        for version in range(draw.randint(1, 6)):
            raw = [draw.uniform(0.05, 1) for _ in LABELS]
            item = evidence(
                robot,
                *(r / sum(raw) for r in raw),
                sequence=version % 3 + 1,
                incarnation=version // 3 + 1,
            )
            stream += [item] * draw.randint(1, 3)
            newest[robot] = item
    draw.shuffle(stream)
    s = subjects()
    for item in stream:
        s.add_evidence(item, 0)
    reference = subjects()
    for item in newest.values():
        reference.add_evidence(item, 0)
    assert s.evidence_overview('animal', 0) == reference.evidence_overview('animal', 0), (
        f'seed {seed}'
    )


@pytest.mark.parametrize(
    ('change', 'outcome'),
    [
        ({'subject': 'weather'}, EvidenceResult.NO_POLICY),
        ({'labels_hash': 8}, EvidenceResult.WRONG_LABELS),
        ({'log_likelihood': (0.0, 0.0)}, EvidenceResult.BAD_VALUES),
        ({'log_likelihood': (0.0, math.nan, 0.0)}, EvidenceResult.BAD_VALUES),
        ({'log_likelihood': (0.0, math.inf, 0.0)}, EvidenceResult.BAD_VALUES),
        ({'weight': 0.0}, EvidenceResult.BAD_VALUES),
        ({'weight': 1e9}, EvidenceResult.BAD_VALUES),
        ({'age_us': 2_000_001}, EvidenceResult.STALE),
    ],
)
def test_invalid_evidence_is_rejected_with_reason(
    change: dict[str, object], outcome: EvidenceResult
) -> None:
    """Invalid evidence is rejected before it reaches the fusion."""
    s = subjects()
    assert s.add_evidence(replace(evidence('a', *SURE), **change), 0) is outcome  # type: ignore[arg-type]
    assert not s.open


def test_expired_evidence_does_not_count() -> None:
    """After `evidence_age_max`, a robot's evidence no longer counts towards the quorum."""
    s = subjects(deadline_ns=10_000 * MS)
    s.add_evidence(evidence('a', *SURE), 0)
    s.add_evidence(evidence('b', *SURE), 1500 * MS)
    assert s.evidence_overview('animal', 2000 * MS).robots == ('a', 'b')
    assert s.evidence_overview('animal', 2001 * MS).robots == ('b',)
    assert s.verdict('animal', 2001 * MS, ('a', 'b')) is None


def test_closed_subject_opens_only_for_newer_evidence() -> None:
    """Evidence observed before a proposal does not overrule it."""
    s = subjects()
    s.add_evidence(evidence('a', *SURE), 0)
    s.close('animal', 100 * MS)
    late = evidence('b', *SURE, age_ms=60)
    assert s.add_evidence(late, 150 * MS) is EvidenceResult.CLOSED
    assert (
        s.add_evidence(evidence('b', *SURE, sequence=2, age_ms=40), 150 * MS)
        is EvidenceResult.ACCEPTED
    )


def test_number_of_open_subjects_is_bounded() -> None:
    """A flood of subjects is refused, not stored."""
    s = Subjects(Policies((POLICY,)), open_max=3)
    outcomes = [
        s.add_evidence(replace(evidence('a', *SURE), subject=f'animal/{n}'), 0) for n in range(5)
    ]
    assert outcomes == [EvidenceResult.ACCEPTED] * 3 + [EvidenceResult.FULL] * 2


def test_subject_uses_policy_with_longest_prefix() -> None:
    """'animal/pet/7' uses the policy of 'animal/pet' if it exists."""
    pet = replace(POLICY, name='animal/pet')
    policies = Policies((POLICY, pet))
    assert policies.find('animal/pet/7') is pet
    assert policies.find('animal/7') is POLICY
    assert policies.find('animals') is None


@pytest.mark.parametrize(
    ('rule', 'robots', 'quorum'),
    [('majority', 5, 3), ('majority', 4, 3), ('majority', 1, 1), ('all', 4, 4), ('2', 4, 2)],
)
def test_quorum_rule_gives_expected_robot_count(rule: str, robots: int, quorum: int) -> None:
    """Each quorum rule maps to the expected number of robots."""
    assert quorum_of(rule, robots) == quorum


@pytest.mark.parametrize('rule', ['0', '5', '-1', 'most', ''])
def test_invalid_quorum_rule_is_rejected(rule: str) -> None:
    """The error for an invalid quorum rule lists the valid values."""
    with pytest.raises(ValueError, match='must be'):
        quorum_of(rule, 4)


def test_overconfident_robot_cannot_veto_majority() -> None:
    """Three fairly confident robots outvote one extremely confident robot."""
    s = subjects(quorum=4)
    certain = replace(evidence('liar', 0.1, 0.8, 0.1), log_likelihood=(-1e6, 0.0, -1e6))
    s.add_evidence(certain, 0)
    for robot in ALL:
        s.add_evidence(evidence(robot, 1 - 2e-13, 1e-13, 1e-13), 0)
    assert s.evidence_overview('animal', 0).leading == 'cat'
