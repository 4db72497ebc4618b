"""Tests that the level `agreed` leaves room on the radio, and stays fast where there is room."""

from __future__ import annotations

from random import Random

import pytest
from swarm_testing.agreed_subjects import agreement_frames, is_quiet, policies
from swarm_testing.finding_codes import produces
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.events import StatusReport
from swarm_consensus.core.members.messages import MemberChanged
from swarm_consensus.features.stop.messages import StopNotification, StopRequest
from swarm_consensus.simulation.access_point import AccessPoint
from swarm_consensus.simulation.network import Faults

WIRED = Faults(delay_min_ns=MILLISECOND // 10, delay_max_ns=MILLISECOND // 4)


def start(robots: int, *, wifi: bool = False) -> VirtualSwarm:
    """Return a formed swarm that tolerates crashes; its outputs so far are discarded."""
    swarm = VirtualSwarm(
        robots, 1, WIRED, policies(robots), crowd=wifi, agreed_faults=(robots - 1) // 2
    )
    swarm.run(3)
    assert all(swarm.status(robot).status.has_quorum for robot in swarm.robots)
    if wifi:
        swarm.world.network.access_point = AccessPoint(Random(1))
    swarm.forget_outputs()
    return swarm


def show_to_all(swarm: VirtualSwarm, subject: str) -> None:
    for robot in swarm.running:
        swarm.believe(robot, 0.9, 0.05, 0.05, subject=subject)


def decided_everywhere(swarm: VirtualSwarm) -> set[str]:
    return set.intersection(
        *(
            {each.subject for each in swarm.decisions(robot) if each.status is Status.DECIDED}
            for robot in swarm.running
        )
    )


def statuses(swarm: VirtualSwarm) -> list[StatusReport]:
    return [output for _, _, output in swarm.told if isinstance(output, StatusReport)]


def reports_overload(report: StatusReport) -> bool:
    return any(finding.code == 'agreed-overloaded' for finding in report.status.findings)


def test_one_decision_among_twenty_robots_takes_few_rounds() -> None:
    swarm = start(20, wifi=True)
    swarm.record_frames()
    show_to_all(swarm, 'animal')
    swarm.run(1)
    assert decided_everywhere(swarm) == {'animal'}
    swarm.run(1)
    assert len(agreement_frames(swarm)) <= 8 * 20
    assert all(each.status.has_quorum and not reports_overload(each) for each in statuses(swarm))


@pytest.mark.slow
@pytest.mark.parametrize(
    ('robots', 'per_second'),
    [
        pytest.param(5, 330, marks=pytest.mark.soak),
        (10, 20),
        pytest.param(20, 10, marks=pytest.mark.slow),
    ],
)
def test_overload_makes_decisions_rarer_and_spares_the_rest(robots: int, per_second: int) -> None:
    swarm = start(robots, wifi=True)
    for number in range(3 * per_second):
        show_to_all(swarm, f'animal/{number}')
        swarm.run(1 / per_second)
    swarm.world.put(swarm.robots[-1], StopRequest(0, True, 0))
    swarm.run(0.25)
    for robot in swarm.robots:
        assert any(each.stops for each in swarm.outputs(robot, StopNotification)), robot
        assert not swarm.outputs(robot, MemberChanged)
        assert reports_overload(swarm.status(robot))
    assert all(each.status.has_quorum for each in statuses(swarm))
    assert 0 < len(decided_everywhere(swarm)) < 3 * per_second


@pytest.mark.slow
@produces('agreed-overloaded')
def test_finding_and_traffic_end_with_the_overload() -> None:
    swarm = start(8, wifi=True)
    for number in range(150):
        show_to_all(swarm, f'animal/{number}')
    swarm.run(2.5)
    assert reports_overload(swarm.status('r1'))
    swarm.run(7)
    assert not reports_overload(swarm.status('r1'))
    assert all(is_quiet(swarm, robot) for robot in swarm.robots)


@pytest.mark.parametrize(
    ('robots', 'seconds'), [(4, 0.2), pytest.param(8, 3, marks=pytest.mark.slow)]
)
def test_many_proposals_are_fast_on_a_fast_network(robots: int, seconds: float) -> None:
    swarm = start(robots)
    for number in range(120):
        swarm.propose('r1', 'go', f'goal/{number}', timeout=5)
    swarm.run(seconds)
    assert len(decided_everywhere(swarm)) == 120


def test_paced_swarm_decides_despite_loss_and_a_dead_robot() -> None:
    swarm = start(12)
    swarm.world.crash('r12')
    swarm.world.network.faults = Faults(loss=0.2)
    show_to_all(swarm, 'animal')
    swarm.run(3)
    assert decided_everywhere(swarm) == {'animal'}
