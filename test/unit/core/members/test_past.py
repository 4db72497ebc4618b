"""Tests that peers report a restarted robot's earlier progress before it rejoins."""

from __future__ import annotations

from dataclasses import replace

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.log.raft.durability import AcknowledgedState, is_on_disk
from swarm_consensus.core.log.raft.entry import Entry, EntryKind, HardState, Restored
from swarm_consensus.core.loop.values.events import Notice


def swarm_of(robots: int) -> tuple[VirtualSwarm, str]:
    """Return a swarm with name probing enabled, and one of its followers."""
    swarm = VirtualSwarm(robots, name_probe_ns=SECOND)
    swarm.run(2.0)
    leader = swarm.elect()
    return swarm, next(robot for robot in swarm.robots if robot != leader)


def decided(swarm: VirtualSwarm, robot: str, value: str) -> bool:
    key = swarm.propose(robot, value)
    swarm.run(0.5)
    answer = swarm.decision_for(key)
    return answer is not None and answer.status is Status.DECIDED


def errors(swarm: VirtualSwarm, robot: str) -> list[str]:
    return [notice.text for notice in swarm.outputs(robot, Notice) if notice.error]


@pytest.mark.slow
@pytest.mark.parametrize('reboots', [0, 1], ids=['of this boot', 'of an earlier boot'])
def test_robot_restored_from_old_disk_copy_is_treated_as_lost_log(reboots: int) -> None:
    swarm, victim = swarm_of(3)
    copy = swarm.world.disk(victim).copy()
    for _ in range(reboots):
        swarm.world.crash(victim)
        swarm.world.start(victim)
        swarm.run(2.0)
    assert decided(swarm, victim, 'x')
    swarm.world.crash(victim)
    swarm.world.put_back(victim, copy)
    replaced = swarm.world.disk(victim).replaced
    swarm.world.start(victim)
    swarm.run(2.5)
    assert swarm.world.disk(victim).replaced == replaced + 1
    assert [f'{victim} restarted without data' in text for text in errors(swarm, swarm.leader)] == [
        True
    ]
    swarm.run(5.0)
    assert not swarm.status(victim).status.lost
    assert len(set(swarm.digests().values())) == 1


@pytest.mark.slow
@pytest.mark.parametrize('snapshot_entries', [10_000, 2])
def test_diverged_logs_are_kept_and_reported(snapshot_entries: int) -> None:
    """
    r1 is restored from an old copy while r2 is off and r3 is outdated; no data is overwritten.
    """
    swarm = VirtualSwarm(
        3, name_probe_ns=SECOND, snapshot_entries=snapshot_entries, trailing_entries=0
    )
    world = swarm.world
    swarm.run(2.0)
    swarm.elect()
    assert decided(swarm, 'r1', 'one')
    copy = world.disk('r1').copy()
    world.leave('r3')
    swarm.run(2.0)
    # Commit more entries than the others will: a snapshot beyond them could not be compared.
    assert all(decided(swarm, 'r2', f'two {n}') for n in range(8))
    world.leave('r1')
    world.leave('r2')
    world.put_back('r1', copy)
    for robot in ('r1', 'r3'):
        world.start(robot)
    swarm.run(8.0)
    assert decided(swarm, 'r1', 'three') and decided(swarm, 'r3', 'four')
    logs = {robot: world.disk(robot).stored_range for robot in swarm.robots}
    world.start('r2')
    swarm.run(8.0)
    assert any('contradicts' in text for text in errors(swarm, 'r2'))
    for robot in swarm.robots:
        assert not decided(swarm, robot, 'five')
        codes = [each.code for each in swarm.status(robot).status.findings]
        assert codes.count('logs-differ') == 1, robot
    assert world.disk('r2').stored_range == logs['r2']

    world.leave('r2')
    world.replace_disk('r2')
    world.start('r2')
    swarm.run(10.0)
    assert all(decided(swarm, robot, 'six') for robot in swarm.robots)


@pytest.mark.slow
def test_later_snapshot_does_not_overwrite_diverged_log() -> None:
    """A diverged log is not overwritten by a later snapshot from the other two robots."""
    swarm = VirtualSwarm(3, name_probe_ns=SECOND, snapshot_entries=5, trailing_entries=0)
    world = swarm.world
    swarm.run(2.0)
    swarm.elect()
    assert decided(swarm, 'r1', 'one')
    copy = world.disk('r1').copy()
    world.leave('r3')
    swarm.run(2.0)
    assert decided(swarm, 'r2', 'two')
    world.leave('r1')
    world.leave('r2')
    world.put_back('r1', copy)
    for robot in ('r1', 'r3'):
        world.start(robot)
    swarm.run(8.0)
    assert all(decided(swarm, 'r1', f'three {n}') for n in range(20))
    kept = world.disk('r2').stored_range
    world.start('r2')
    swarm.run(8.0)
    assert any('its snapshot of the state at entry' in text for text in errors(swarm, 'r2'))
    swarm.run(10.0)
    assert not decided(swarm, 'r3', 'four') and not decided(swarm, 'r2', 'five')
    assert world.disk('r2').stored_range == kept


@pytest.mark.slow
def test_a_robot_that_only_rebooted_keeps_its_log() -> None:
    swarm, victim = swarm_of(3)
    for robot in (victim, swarm.leader):
        assert decided(swarm, robot, robot)
        swarm.world.crash(robot)
        swarm.world.start(robot)
        swarm.run(3.0)
    assert [swarm.world.disk(robot).replaced for robot in swarm.robots] == [0, 0, 0]


@pytest.mark.slow
def test_robot_with_new_disk_and_clock_in_past_can_rejoin() -> None:
    """A new incarnation exceeds all that peers have seen, regardless of the robot's clock."""
    swarm, victim = swarm_of(3)
    for _ in range(3):
        swarm.world.crash(victim)
        swarm.world.start(victim)
        swarm.run(2.0)
    before = swarm.status(victim).status.incarnation
    swarm.world.crash(victim)
    swarm.world.replace_disk(victim, clock_ms=0)
    swarm.world.configure(victim, lambda config: replace(config, rejoin=True))
    swarm.world.start(victim)
    swarm.run(8.0)
    assert swarm.status(victim).status.incarnation > before
    assert decided(swarm, victim, 'x')
    swarm.world.crash(victim)
    swarm.world.start(victim)
    swarm.run(3.0)
    assert decided(swarm, victim, 'y')


@pytest.mark.parametrize(
    ('state', 'kept'),
    [
        (AcknowledgedState(), True),
        (AcknowledgedState(2, 'b', 3, 2), True),
        (AcknowledgedState(1, 'c', 9, 1), True),
        (AcknowledgedState(3, 'b'), False),
        (AcknowledgedState(2, 'c'), False),
        (AcknowledgedState(2, '', 4, 2), False),
        # The log has an entry of a different term at that index.
        (AcknowledgedState(2, '', 2, 2), False),
    ],
)
def test_restored_state_is_checked_against_acknowledged_state(
    state: AcknowledgedState, kept: bool
) -> None:
    entries = tuple(Entry(n, term, EntryKind.COMMAND) for n, term in ((1, 1), (2, 1), (3, 2)))
    assert is_on_disk(state, Restored(HardState(2, 'b'), entries)) is kept
