"""Tests of quorum sizes against brute force over all sets of robots and of faulty ones."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from itertools import combinations

import pytest

from swarm_consensus.core.decide.policy.tolerance import tolerable_faults
from swarm_consensus.features.agreed.protocol.errors import AgreementConfigError
from swarm_consensus.features.agreed.protocol.quorum import QuorumSizes

ROBOTS_MAX = 8
Robots = frozenset[int]


def sets(robots: int, size: int) -> list[Robots]:
    return [frozenset(each) for each in combinations(range(robots), size)]


def borne(lies: bool) -> Iterator[QuorumSizes]:
    """Yield each swarm size up to ROBOTS_MAX with each number of faults that it tolerates."""
    for robots in range(1, ROBOTS_MAX + 1):
        for faults in range(tolerable_faults(robots, lies) + 1):
            yield QuorumSizes(robots, faults, lies)


def least(robots: int, holds: Callable[[list[Robots], list[Robots]], bool], faulty: int) -> int:
    """Return the smallest set size for which `holds` is true, whichever robots are faulty."""
    sizes = range(1, robots + 1)
    return next(size for size in sizes if holds(sets(robots, size), sets(robots, faulty)))


def meet(some: list[Robots], faulty: list[Robots]) -> bool:
    return always_meet(some, some, faulty)


def reach(some: list[Robots], faulty: list[Robots]) -> bool:
    """Return whether each set contains a robot that is not faulty."""
    return all(each - out for each in some for out in faulty)


def always_meet(some: list[Robots], others: list[Robots], faulty: list[Robots]) -> bool:
    """Return whether any two sets share a non-faulty robot, whichever robots are faulty."""
    return all((x & y) - liars for x in some for y in others for liars in faulty)


def can_bear_slow(robots: int, faults: int, lies: bool) -> bool:
    """Return whether any two sets of n - f robots intersect in a robot that does not lie."""
    if faults >= robots:
        return False
    heard = sets(robots, robots - faults)
    return always_meet(heard, heard, sets(robots, faults) if lies else [frozenset()])


@pytest.mark.parametrize('lies', [True, False])
def test_max_faults_keeps_an_honest_robot_in_every_quorum_intersection(lies: bool) -> None:
    for robots in range(1, ROBOTS_MAX + 1):
        bears = [f for f in range(robots + 1) if can_bear_slow(robots, f, lies)]
        assert bears == list(range(tolerable_faults(robots, lies) + 1)), robots


@pytest.mark.parametrize('lies', [True, False])
def test_quorum_sizes_reject_too_many_faults(lies: bool) -> None:
    for robots in range(1, ROBOTS_MAX + 1):
        for faults in range(robots + 2):
            if can_bear_slow(robots, faults, lies):
                assert QuorumSizes(robots, faults, lies).responsive == robots - faults
            else:
                with pytest.raises(AgreementConfigError):
                    QuorumSizes(robots, faults, lies)


def test_three_robots_with_one_liar_are_rejected_with_advice() -> None:
    with pytest.raises(AgreementConfigError) as error:
        QuorumSizes(3, 1, True)
    assert str(error.value) == (
        '1 liar among 3 robots could send conflicting values to two halves of the others, and '
        'both would accept them; 4 robots are needed to tolerate 1, and 3 tolerate 0'
    )


def test_six_robots_with_two_liars_are_rejected() -> None:
    with pytest.raises(AgreementConfigError) as error:
        QuorumSizes(6, 2, True)
    assert str(error.value) == (
        '2 liars among 6 robots could send conflicting values to two halves of the others, and '
        'both would accept them; 7 robots are needed to tolerate 2, and 6 tolerate 1'
    )


def test_four_robots_with_two_crashes_are_rejected_with_advice() -> None:
    with pytest.raises(AgreementConfigError) as error:
        QuorumSizes(4, 2, False)
    assert str(error.value) == (
        'of 4 robots 2 are not a majority, so two parts of the swarm could decide differently; 5 '
        'robots are needed to tolerate 2, and 4 tolerate 1'
    )


@pytest.mark.parametrize(('robots', 'faults'), [(0, 0), (-1, 0), (4, -1)])
def test_invalid_robot_or_fault_count_is_rejected(robots: int, faults: int) -> None:
    with pytest.raises(AgreementConfigError) as error:
        QuorumSizes(robots, faults, True)
    assert (
        str(error.value)
        == f'{robots} robots of which {faults} are faulty: invalid swarm size or fault count'
    )


def test_echo_threshold_is_minimal_with_honest_intersection() -> None:
    for t in borne(lies=True):
        assert t.echo == least(t.robots, meet, t.faults), t
        # The honest robots alone can reach the echo quorum.
        assert t.echo <= t.responsive


def test_honest_threshold_is_minimal_size_containing_an_honest_robot() -> None:
    for t in borne(lies=True):
        assert t.one_honest == least(t.robots, reach, t.faults), t
    assert {t.one_honest for t in borne(lies=False)} == {1}


@pytest.mark.parametrize('lies', [True, False])
def test_lasting_threshold_is_minimal_size_that_survives_crashes(lies: bool) -> None:
    for t in borne(lies):
        assert t.one_surviving == least(t.robots, reach, t.faults), t


@pytest.mark.parametrize('lies', [True, False])
def test_majority_threshold_is_minimal_intersecting_size(lies: bool) -> None:
    for t in borne(lies):
        assert t.majority == least(t.robots, meet, 0), t
        assert t.majority <= t.responsive


def test_honest_majority_is_minimal_size_with_f_plus_1_honest_robots() -> None:
    for t in borne(lies=True):
        # A set has f + 1 honest robots exactly if one robot remains after removing any 2f.
        assert t.honest_majority == least(t.robots, reach, 2 * t.faults), t
        assert t.honest_majority <= t.responsive


def test_byzantine_quorums_intersect_in_f_plus_1_robots() -> None:
    for t in borne(lies=True):
        heard = sets(t.robots, t.responsive)
        assert all(len(x & y) >= t.one_honest for x in heard for y in heard), t


def test_crash_quorum_intersects_every_lasting_set() -> None:
    # A robot that continues undecided has thus heard one of the f + 1 that another counted.
    for t in borne(lies=False):
        nobody = [frozenset[int]()]
        heard, lasting = sets(t.robots, t.responsive), sets(t.robots, t.one_surviving)
        assert always_meet(heard, lasting, nobody), t
