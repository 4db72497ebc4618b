"""Backup: one archive of a running swarm, from which new robots start."""

from __future__ import annotations

import asyncio

from swarm_testing import commands
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.smoke_swarms import run_command
from swarm_testing.swarm_processes import shared_processes

from swarm_consensus.client import SwarmClient

# The same swarm, with nothing stored yet.
REPLACEMENT = 'swarm: depot\nrobots: 3\n'


async def test_new_robots_start_from_a_backup(robot_1, tmp_path):
    archive = tmp_path / 'depot.tar'
    assert (await robot_1.put('backed_up', 'in the log')).done
    assert (await robot_1.shared.put('backed_up', 'in the shared state')).done
    output = await asyncio.to_thread(run_command, f'swarm backup {archive} --robot robot_2')
    assert output.endswith('\ncomplete\n')

    # The new robots have a domain of their own, so they do not meet the old ones.
    with shared_processes(tmp_path) as group:
        restored = RobotProcesses.from_text(group, tmp_path, REPLACEMENT)
        file = tmp_path / 'swarm.yaml'
        code, _, errors = commands.swarm('restore', str(archive), '--swarm-file', str(file))
        assert code == 0, errors
        restored.start_all(['robot_1', 'robot_2'])
        async with SwarmClient.connect('robot_1') as client:
            assert (await client.get('backed_up')).value == b'in the log'
            assert (await client.shared.get('backed_up')).value == b'in the shared state'
