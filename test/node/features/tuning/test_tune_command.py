"""`swarm tune` on real robots, whose leader is killed meanwhile."""

import asyncio
import os

from swarm_testing import commands
from swarm_testing.patience import WAIT_S
from swarm_testing.readme import readme_command
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.smoke_swarms import run_command, wait_until_ready
from swarm_testing.swarm_probe import SwarmProbe

from swarm_consensus.client import SwarmClient

FILE = """
swarm: tuned
robots: 3
network: {{domain_id: {domain}}}
consensus: {{name_probe: 0, record: {records}}}
subjects:
  animal: {{labels: [cat, dog], confidence: 0.8}}
"""


def test_policy_that_changes_while_the_leader_is_killed_ends_the_same(processes, tmp_path):
    records = tmp_path / 'records'
    text = FILE.format(domain=os.environ['ROS_DOMAIN_ID'], records=records)
    robots = RobotProcesses.from_text(processes, tmp_path, text)
    robots.start_all()
    wait_until_ready(robots)
    with SwarmProbe(robots.names) as probe:
        probe.wait_until_ready()
        leader = probe.leader()
    follower = min(set(robots.names) - {leader})

    async def tune_and_kill():
        async with SwarmClient.connect(follower, timeout=WAIT_S) as client:
            await client.policies.tune({'animal': {'confidence': 0.85}}, timeout=WAIT_S)
            change = client.policies.tune({'animal': {'confidence': 0.9}}, timeout=WAIT_S)
            await asyncio.gather(change, asyncio.to_thread(robots.kill, [leader]))

    asyncio.run(tune_and_kill())
    file = tmp_path / 'swarm.yaml'
    edited = tmp_path / 'edited.yaml'
    edited.write_text(file.read_text().replace('confidence: 0.8', 'confidence: 0.9'))
    # The outcome may have been unknown, and then a user repeats the change.
    _, verb = readme_command('swarm tune')
    run_command(f'swarm {verb} {edited} --robot {follower}')
    robots.start(leader)
    for robot in robots.names:
        robots[robot].wait_for_output('confidence = 0.9 (file = 0.8)')
        listing = run_command(f'swarm tune --list --robot {robot}')
        assert 'changes to undo: 2' in listing and 'confidence: 0.9\n' in listing
    difference = 'confidence (file = 0.8, swarm = 0.9)'
    assert difference in run_doctor(file)
    for options, expected_code in (((), 0), (('--running',), 1)):
        code, _, warnings = commands.swarm('check', str(file), *options)
        assert code == expected_code and difference in warnings

    edited.write_text(file.read_text().replace('dog', 'fox'))
    errors = run_command(f'swarm tune {edited} --robot {follower}', 1)
    assert 'needs a restart: subjects.animal.labels' in errors and 'held back' in errors
    assert 'held back' not in run_command(f'swarm tune {edited} --robot {follower} --partial', 1)
    robots[leader].wait_for_output("as in this robot's swarm.yaml")
    assert robots[follower].interrupt() == 0
    (recording,) = records.rglob(f'{follower}*.mcap')
    assert commands.swarm('replay', str(recording), '--quiet')[0] == 0


def run_doctor(file):
    return commands.swarm('doctor', str(file), '--json', '--timeout', str(WAIT_S))[1]
