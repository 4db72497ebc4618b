"""Tests that concurrent instances all finish with the same outcome and are cleaned up."""

from __future__ import annotations

from agreement_swarm import Swarm
import pytest
from swarm_testing.seeds import seeds

SUBJECTS = ('a', 'b', 'c')
# n, f, lies
SWARMS = ((4, 1, True), (5, 2, False), (7, 2, True), (1, 0, False), (2, 0, False))


@pytest.mark.slow
@pytest.mark.parametrize(('count', 'faults', 'lies'), SWARMS)
@seeds(2)
def test_concurrent_instances_agree_and_leave_one_disk_row_per_subject(
    count: int, faults: int, lies: bool, seed: int
) -> None:
    swarm = Swarm(seed, count, faults, lies)
    swarm.run(SUBJECTS, 4)
    for robot in swarm.up:
        assert sorted(robot.disk) == [f'subject/{subject}' for subject in SUBJECTS]
        assert robot.up.running_count == 0
        assert not robot.up.dropped


@pytest.mark.slow
@pytest.mark.parametrize('common', [True, False])
@pytest.mark.parametrize(('count', 'faults', 'lies'), SWARMS[:2])
@seeds(6, costly=True)
def test_agreement_tolerates_lost_duplicate_and_delayed_messages(
    count: int, faults: int, lies: bool, seed: int, common: bool
) -> None:
    swarm = Swarm(seed, count, faults, lies, loss=0.4, repeat=0.2, delay_ticks=8, common=common)
    swarm.run(SUBJECTS, 3)
    assert all(not robot.up.dropped for robot in swarm.up)


@pytest.mark.slow
@pytest.mark.parametrize(('count', 'faults', 'lies'), SWARMS[:3])
@seeds(3)
def test_agreement_progresses_with_f_robots_down(
    count: int, faults: int, lies: bool, seed: int
) -> None:
    swarm = Swarm(seed, count, faults, lies, honest=range(faults, count), loss=0.2)
    swarm.run(SUBJECTS, 3)


@pytest.mark.parametrize(('count', 'faults', 'lies'), SWARMS[:2])
@seeds(10)
def test_power_failure_at_any_batch_causes_no_equivocation(
    count: int, faults: int, lies: bool, seed: int
) -> None:
    swarm = Swarm(seed, count, faults, lies, loss=0.1, crash=0.03)
    swarm.run(SUBJECTS, 3, idle=False)
    swarm.crash = 0.0
    swarm.settle_down()
    assert sum(robot.boot for robot in swarm.up) > count
