"""
Each test breaks the log or the membership of a real swarm; the doctor reports only that.

test_doctor_views.py checks the same verdicts on recorded views, so most scenarios are `soak` tests.
"""

from __future__ import annotations

from itertools import count
from pathlib import Path
import shutil

import pytest
from swarm_testing import doctor_swarm_verdicts as verdicts
from swarm_testing.commands import swarm
from swarm_testing.doctor_fleet import SUBJECTS, Fleet
from swarm_testing.doctor_verdict import Verdict
from swarm_testing.keyed_swarm import OPERATOR, write_keys_section
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import Process
from swarm_testing.robot_processes import LABELS, names
from swarm_testing.swarm_probe import SwarmProbe

NO_ELECTION = 'consensus: {election_ticks: 10000, replace_after: 3600 s}\n'
POLICY = f'labels: [{", ".join(LABELS)}], level: agreed, revise: never, confidence: 0.8'
AGREED = f'subjects: {{animal: {{{POLICY}}}}}\n'
LIAR = "import runpy; runpy.run_module('swarm_testing.byzantine_robot', run_name='__main__')"


def node(fleet: Fleet, number: int) -> Process:
    return fleet.nodes[f'robot_{number}/consensus_node']


def kill(fleet: Fleet, *numbers: int) -> None:
    fleet.robots.kill(f'robot_{number}' for number in numbers)


def expect(fleet: Fleet, verdict: Verdict) -> None:
    """Check a verdict. Without the file, the doctor also examines links on one machine."""
    fleet.expect(verdict, words=[])


def deal_keys(fleet: Fleet) -> None:
    """Write the file and the keys of the smallest swarm that tolerates a liar."""
    fleet.write(4, AGREED + 'keys: {folder: keys}\n')
    assert swarm('keys', str(fleet.file))[0] == 0


# -- the log ---------------------------------------------------------------------------------------


@pytest.mark.soak
def test_doctor_reports_voters_that_elect_no_leader(fleet: Fleet) -> None:
    fleet.write(2, SUBJECTS + NO_ELECTION)
    fleet.start(1, 2)
    expect(fleet, verdicts.no_election)


@pytest.mark.soak
def test_doctor_reports_a_lost_log_as_the_cause_of_quorum_loss(fleet: Fleet) -> None:
    fleet.write(1)
    fleet.start(1)
    fleet.wait()
    assert node(fleet, 1).interrupt() == 0
    next(fleet.storage.rglob('log.sqlite')).write_bytes(b'damaged' * 1000)
    fleet.start(1)
    node(fleet, 1).wait_for_output('this robot lost its log')
    expect(fleet, verdicts.lost_log)


@pytest.mark.soak
def test_doctor_reports_split_brain_of_two_swarms_with_one_name(fleet: Fleet) -> None:
    for number in (1, 2):
        fleet.write(f'[robot_{number}]')
        fleet.start(number)
        fleet.wait()
    expect(fleet, verdicts.two_leaders)

    # A restart begins another term, and writes give both logs the same length.
    kill(fleet, 2)
    fleet.start(2)
    with SwarmProbe(names(2)) as probe:

        def index(robot: str) -> int:
            return probe.statuses[robot].applied_index

        probe.wait_for(lambda: len({x.term for x in probe.statuses.values() if x.has_quorum}) == 2)
        while index('robot_1') < index('robot_2'):
            before = index('robot_1')
            fleet.put()
            probe.wait_for(lambda before=before: index('robot_1') > before)
    expect(fleet, verdicts.two_logs)


@pytest.mark.soak
def test_doctor_reports_a_disk_restored_from_an_older_copy(fleet: Fleet) -> None:
    fleet.write(3)
    fleet.start(1, 2, 3)
    fleet.wait()
    kill(fleet, 1, 2, 3)
    disk = next(fleet.storage.glob('**/ward/robot_2'))
    copy = shutil.copytree(disk, fleet.directory / 'copy')
    fleet.start(1, 2)
    fleet.put()
    # A suspended robot remembers what is committed, and cannot tell robot_2 of its past.
    node(fleet, 1).suspend()
    kill(fleet, 2)
    shutil.rmtree(disk)
    copy.rename(disk)
    fleet.start(2, 3)
    fleet.wait()
    node(fleet, 1).resume()
    fleet.expect(verdicts.older_copy_of_disk, words=['--ignore=robot-paused'])


# -- members and keys ------------------------------------------------------------------------------


@pytest.mark.soak
def test_doctor_reports_a_new_robot_missing_from_a_file_or_the_membership(fleet: Fleet) -> None:
    fleet.write(1)
    fleet.start(1)
    fleet.wait()
    fleet.write(2)
    fleet.start(2)
    expect(fleet, verdicts.robot_missing_from_file)
    kill(fleet, 1)
    fleet.start(1)
    node(fleet, 1).wait_for_output('in swarm.yaml and not in the log')
    expect(fleet, verdicts.robot_missing_from_log)


@pytest.mark.soak
def test_doctor_reports_a_swarm_file_that_lists_extra_robots(fleet: Fleet) -> None:
    fleet.write(2)
    fleet.start(1, 2)
    fleet.wait()
    fleet.put()
    kill(fleet, 1, 2)
    # robot_2 does not campaign, so the robot with the other file leads.
    fleet.write(2, SUBJECTS + NO_ELECTION)
    fleet.start(2)
    fleet.write(3)
    fleet.start(1)
    node(fleet, 1).wait_for_output('in swarm.yaml and not in the log')
    expect(fleet, verdicts.file_with_extra_robots)


@pytest.mark.soak
def test_doctor_reports_a_revoked_key(fleet: Fleet) -> None:
    fleet.write(2, SUBJECTS + write_keys_section(fleet.directory, 'ward', names(2)))
    fleet.start(1, 2)
    fleet.wait()
    revoke = ('--revoke', 'robot_2', '--force', '--as', OPERATOR, '--timeout', str(WAIT_S))
    code, *output = swarm('keys', str(fleet.file), *revoke)
    assert code == 0, output
    expect(fleet, verdicts.revoked_key)


@pytest.mark.soak
def test_doctor_reports_a_byzantine_robot(fleet: Fleet, repository: Path) -> None:
    deal_keys(fleet)
    fleet.start(1, 2, 3)
    support = str(repository / 'test/support')
    fleet.start(4, patch=f'import sys; sys.path.append({support!r})\n{LIAR}')
    fleet.wait()
    with SwarmProbe(names(4)) as probe:
        probe.wait_until_ready()
        for number in count():
            for robot in names(4):
                probe.believe(robot, LABELS[0], f'animal/{number}')
            probe.wait_for_decision(f'animal/{number}', names(3))
            if any(status.accused for status in probe.statuses.values()):
                break
            assert number < 1000, 'no lie was proved'
    expect(fleet, verdicts.byzantine_robot)


# -- recovery --------------------------------------------------------------------------------------


def recover_robot_1(fleet: Fleet) -> None:
    """Stop all robots, and recover the swarm from robot_1 while the other disks are away."""
    fleet.robots.kill(fleet.robots.running)
    disks = [each for each in fleet.storage.glob('**/ward/robot_*') if each.name != 'robot_1']
    for disk in disks:
        disk.rename(fleet.directory / disk.name)
    code, *output = swarm('recover', str(fleet.file), '--yes', '--offline')
    assert code == 0, output
    for disk in disks:
        (fleet.directory / disk.name).rename(disk)
    fleet.start(1)


@pytest.mark.soak
def test_doctor_reports_an_old_voter_that_returns_after_recovery(fleet: Fleet) -> None:
    fleet.write(2)
    fleet.start(1, 2)
    fleet.wait()
    fleet.put()
    recover_robot_1(fleet)
    fleet.start(2)
    node(fleet, 2).wait_for_output('the swarm was recovered without')
    expect(fleet, verdicts.fenced_voter)


@pytest.mark.soak
def test_doctor_reports_a_recovery_claimed_by_one_robot_as_unconfirmed(fleet: Fleet) -> None:
    deal_keys(fleet)
    fleet.start(1, 2, 3, 4)
    fleet.wait()
    fleet.put()
    recover_robot_1(fleet)
    fleet.start(2, 3, 4)
    node(fleet, 1).wait_for_output('robot_4 runs in generation 0')
    expect(fleet, verdicts.unconfirmed_recovery)
