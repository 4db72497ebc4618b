"""The decisions that a snapshot covers are published again, but not as new ones."""

from __future__ import annotations

import pytest
from swarm_testing.archives import backed_up, boot_from, write_swarm_file
from swarm_testing.commands import swarm as run_swarm
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.decide.beliefs.messages import DecisionsRestored
from swarm_consensus.features.keyvalue.protocol.operations import Put

IN_FORCE = [('goal', 'dock'), ('mode', 'night')]


def decide_and_compact(swarm):
    leader = swarm.elect()
    for subject, choice in (('mode', 'day'), *IN_FORCE):
        swarm.propose(leader, choice, subject)
        swarm.run(0.1)
    for _ in range(60):
        swarm.change(leader, Put('busy', b''))
        swarm.run(0.02)
    swarm.told.clear()


def restored(swarm, robot):
    (output,) = swarm.outputs(robot, DecisionsRestored)
    return [(each.subject, each.choice) for each in output.decisions]


@pytest.mark.slow
def test_restart_republishes_snapshot_decisions_once_as_restored():
    swarm = VirtualSwarm(snapshot_entries=20, trailing_entries=5)
    decide_and_compact(swarm)
    for _ in range(2):
        swarm.world.crash('r2')
        swarm.world.start('r2')
        swarm.run(3)
        assert restored(swarm, 'r2') == IN_FORCE
        assert not swarm.decisions('r2')
        swarm.told.clear()


@pytest.mark.slow
def test_a_restored_swarm_announces_the_decisions_of_the_archive(tmp_path):
    old, new = VirtualSwarm(), VirtualSwarm()
    decide_and_compact(old)
    archive, file = backed_up(old, tmp_path), write_swarm_file(tmp_path, new.robots)
    assert run_swarm('restore', str(archive), '--swarm-file', str(file))[0] == 0
    boot_from(new, tmp_path)
    new.run(3)
    assert [restored(new, robot) for robot in new.robots] == [IN_FORCE] * 3


def test_the_decisions_of_a_snapshot_from_the_leader_are_published_in_log_order():
    swarm = VirtualSwarm(snapshot_entries=20, trailing_entries=5)
    swarm.world.crash('r3')
    swarm.run(3)
    swarm.elect()
    decide_and_compact(swarm)
    swarm.world.start('r3')
    swarm.run(5)
    assert [(each.subject, each.choice) for each in swarm.decisions('r3')] == IN_FORCE
