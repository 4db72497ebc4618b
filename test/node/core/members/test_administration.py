"""Leadership and membership changes through the command line and client, on real robots."""

from __future__ import annotations

import asyncio

import pytest
from swarm_testing.client_paths import PATHS, only_path
from swarm_testing.commands import swarm as run_swarm
from swarm_testing.patience import WAIT_S
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.seeds import rest_in_soak
from swarm_testing.swarm_probe import SwarmProbe

from swarm_consensus.client import Status, SwarmClient


@pytest.fixture
def swarm(processes, request):
    """Four robots, of which three vote."""
    # A voter that stalls for this long, for example at startup, would be replaced.
    replace_after = getattr(request, 'param', 2 * WAIT_S)
    robots = RobotProcesses(processes, 4, {'voters_max': 3, 'replace_after': replace_after})
    robots.start_all()
    return robots


@pytest.fixture
def probe(swarm):
    with SwarmProbe(swarm.names) as it:
        it.wait_until_ready()
        yield it


def swarm_command(*words: str) -> tuple[int, str, str]:
    """Run `swarm`; returns exit code, output and errors."""
    return run_swarm(*words, '--timeout', str(WAIT_S))


def voters(probe: SwarmProbe, robot: str) -> list[str]:
    """Return the voters that a robot reports."""
    return sorted(probe.statuses[robot].voters)


def test_cli_transfers_leadership_and_changes_membership(swarm, probe):
    leader = probe.leader()
    target = next(r for r in voters(probe, 'robot_1') if r != leader)
    code, out, error = swarm_command('transfer', target, '--robot', 'robot_4')
    assert (code, out) == (0, f'{target} leads\n'), error
    probe.wait_for(lambda: all(probe.statuses[r].leader == target for r in swarm.names))
    code, out, error = swarm_command('transfer', 'robot_4', '--robot', 'robot_1')
    assert code == 1
    assert "REFUSED: 'robot_4' is not a reachable voter" in error

    other = next(r for r in voters(probe, 'robot_1') if r != target)
    code, out, error = swarm_command(
        'members', '--robot', 'robot_4', '--promote', 'robot_4', '--demote', other
    )
    assert code == 0, error
    probe.wait_for(lambda: all('robot_4' in voters(probe, r) for r in swarm.names))
    probe.wait_for(lambda: all(other in probe.statuses[r].learners for r in swarm.names))
    code, out, error = swarm_command('members', '--robot', 'robot_1')
    assert (code, error) == (0, '')
    rows = dict(line.split(maxsplit=1) for line in out.splitlines()[1:])
    assert set(rows) == set(swarm.names)
    assert rows[target].startswith('leader, voter')
    assert rows[other].startswith('learner')
    code, out, error = swarm_command('members', '--robot', 'robot_1', '--promote', 'robot_9')
    assert (code, error) == (1, "--promote robot_9: 'robot_9' is not a learner\n")


@pytest.mark.soak
@pytest.mark.parametrize('swarm', [10.0], indirect=True)
def test_permanently_dead_voter_is_replaced_by_a_learner(swarm, probe):
    victim = next(r for r in voters(probe, 'robot_4') if r != probe.leader())
    swarm.kill([victim])
    rest = [robot for robot in swarm.names if robot != victim]
    probe.wait_for(lambda: all('robot_4' in voters(probe, r) for r in rest))
    probe.wait_for(lambda: all(victim not in voters(probe, robot) for robot in rest))
    swarm.start(victim)
    probe.wait_for(lambda: victim in probe.statuses[victim].learners)
    # The restarted robot may not have discovered this client yet; one response proves that it has.
    probe.insist_on_reading(victim, linearizable=False)
    probe.proposed(probe.propose(victim, 'goal', 'go'))
    probe.wait_for_equal_logs()


# The contract test of the two paths has only one robot, which cannot change its voters.
@pytest.mark.parametrize('path', rest_in_soak(PATHS))
def test_client_changes_membership_and_transfers_leadership(swarm, probe, path):
    async def ask():
        async with SwarmClient.connect('robot_1') as client:
            refused = await client.change_membership([], ['robot_1'])
            status = await client.status()
            done = await client.change_membership(
                [*status.voters[:2], 'robot_4'], [status.voters[2]]
            )
            # If the leader was the demoted voter, a new one is elected first.
            handed = await client.transfer_leadership(timeout=WAIT_S)
            return refused, done, handed, status.leader

    with only_path(path):
        refused, done, handed, before = asyncio.run(ask())
    assert refused.status is Status.REFUSED and refused.reason
    assert done.status is Status.DECIDED
    assert 'robot_4' in done.voters and len(done.learners) == 1
    assert handed.status is Status.DECIDED
    assert handed.leader not in ('', before)
