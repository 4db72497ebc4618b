"""An operator admits and revokes keys with `swarm keys` while real robots run."""

from functools import partial
import os
import re

import pytest
from swarm_testing.key_changes import key_change
from swarm_testing.keyed_swarm import OBSERVER, OPERATOR, holder, write_keys_section
from swarm_testing.patience import WAIT_S
from swarm_testing.patient import PATIENT_SWARM, with_support
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.seeds import rest_in_soak
from swarm_testing.swarm_processes import shared_processes

from swarm_consensus.features.admin.access.stored_changes import CHANGES_FILE, write_changes_file

ROBOTS = ['robot_1', 'robot_2']
SWARM = """
swarm: access
robots: 2
subjects: {mode: {}}
consensus: {membership: open, event_streams: false, election_ticks: 100, heartbeat_ticks: 20}
"""


def run_keys(processes, directory, *options: str) -> tuple[int, str]:
    command = [*PATIENT_SWARM, 'keys', str(directory / 'swarm.yaml'), *options]
    process = processes.start(command, 'keys', with_support(processes.environment))
    return process.wait(2 * WAIT_S), f'{process.output}\n'


@pytest.mark.parametrize('link', rest_in_soak(['shared', 'private']))
def test_keys_are_admitted_and_revoked_without_a_restart(link, tmp_path):
    with shared_processes(tmp_path) as processes:
        keys = partial(run_keys, processes, tmp_path)

        def as_operator(*options: str) -> tuple[int, str]:
            return keys(*options, '--as', OPERATOR, '--timeout', str(WAIT_S))

        network = f'network: {{link: {link}, domain_id: {os.environ["ROS_DOMAIN_ID"]}}}\n'
        content = SWARM + network + write_keys_section(tmp_path, 'access', ROBOTS)
        robots = RobotProcesses.from_text(processes, tmp_path, content, guests=['scout'])
        robots.start_all()
        key = re.search('public key: (.*)', keys('--own', 'scout', '--role', 'robot')[1])[1]
        robots.wait_for_quorum()

        admit = ('--admit', 'scout', key, '--role', 'robot')
        code, text = keys(*admit, '--as', OBSERVER, '--timeout', str(WAIT_S))
        assert code == 1 and 'lacks the right `manage_keys`' in text, text
        code, text = as_operator(*admit)
        assert code == 0 and 'change 1 holds on: robot_1, robot_2\n' in text, text
        # The guest has no copy of the operator's file, and learns the change from the robots.
        (tmp_path / 'keys' / CHANGES_FILE).unlink()
        robots.start('scout')
        robots['scout'].wait_for_output('key change 1: olga admitted scout as robot')

        code, text = as_operator('--list', '--robot', 'scout')
        assert code == 0 and 'as scout knows them' in text and key in text, text
        code, text = as_operator('--revoke', 'robot_2')
        assert code == 1 and 'this costs the quorum' in text, text
        code, text = as_operator('--revoke', 'robot_2', '--force')
        assert code == 0 and 'change 2 holds on: robot_1, scout\n' in text, text
        robots['robot_2'].wait_for_output('the key of this robot was revoked')


@pytest.mark.soak
@pytest.mark.parametrize('link', ['shared', 'private'])
def test_an_operator_replaces_and_then_revokes_her_own_key(link, tmp_path):
    with shared_processes(tmp_path) as processes:
        keys = partial(run_keys, processes, tmp_path)

        def succeeds(*options: str, expected: str) -> None:
            code, text = keys(*options, '--as', OPERATOR, '--timeout', str(WAIT_S))
            assert code == 0 and expected in text, text

        network = f'network: {{link: {link}, domain_id: {os.environ["ROS_DOMAIN_ID"]}}}\n'
        stations = {OPERATOR: 'operator', 'bob': 'operator'}
        content = SWARM.replace('robots: 2', 'robots: 3') + network
        content += write_keys_section(tmp_path, 'access', [*ROBOTS, 'robot_3'], stations)
        robots = RobotProcesses.from_text(processes, tmp_path, content)
        robots.start_all(ROBOTS)
        _, text = keys('--own', OPERATOR, '--out', str(tmp_path / 'new'))
        new = re.search('public key: (.*)', text)[1]
        robots.wait_for_quorum()
        succeeds('--replace', OPERATOR, new, expected='change 1 holds on: robot_1, robot_2\n')

        (tmp_path / 'new' / f'{OPERATOR}.key').replace(tmp_path / 'keys' / f'{OPERATOR}.key')
        (tmp_path / 'keys' / CHANGES_FILE).unlink()
        robots.kill(['robot_2'])
        content = content.replace(holder(OPERATOR).key.hex(), new)
        updated = RobotProcesses.from_text(processes, tmp_path, content)
        updated.start_all(['robot_2', 'robot_3'])
        updated.wait_for_quorum()
        updated['robot_3'].wait_for_output('key change 1 does not hold here')
        # A change is confirmed only by the robots in reach.
        for robot in ROBOTS:
            updated['robot_3'].wait_for_output(f'{robot} is reachable')
        everywhere = 'holds on: robot_1, robot_2, robot_3\n'
        succeeds('--replace', OPERATOR, new, '--robot', 'robot_3', expected=f'2 {everywhere}')
        succeeds('--revoke', OPERATOR, expected=f'3 {everywhere}')


def test_robot_without_storage_takes_revocations_from_its_key_directory(tmp_path):
    with shared_processes(tmp_path) as processes:
        network = f'network: {{domain_id: {os.environ["ROS_DOMAIN_ID"]}}}\n'
        content = SWARM.replace('robots: 2', 'robots: 1') + network
        content += write_keys_section(tmp_path, 'access', ROBOTS[:1])
        revocation = key_change(None, OBSERVER, revoke=holder(OBSERVER).key, swarm='access')
        write_changes_file(tmp_path / 'keys' / CHANGES_FILE, 'access', [revocation])
        robots = RobotProcesses.from_text(processes, tmp_path, content)
        robots.start_all()
        robots.wait_for_quorum()
        options = ('--list', '--as', OPERATOR, '--timeout', str(WAIT_S))
        code, text = run_keys(processes, tmp_path, *options)
        assert code == 0 and 'change 1 holds on: robot_1' in text, text
        assert holder(OBSERVER).key.hex() not in text
