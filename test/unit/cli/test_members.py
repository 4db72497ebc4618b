"""`swarm members` shows each robot's state, and `swarm keys` also creates keys for guests."""

from __future__ import annotations

from pathlib import Path

from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.cli.main import main
from swarm_consensus.cli.members import describe
from swarm_consensus.core.radio.keys.key_files import load_keys


def lines_of(swarm: VirtualSwarm, robot: str) -> dict[str, str]:
    """Return the line that `swarm members` prints for each robot."""
    lines = describe(swarm.status(robot).status)[1:]
    return {line.split()[0]: line.split(maxsplit=1)[1] for line in lines}


def test_members_shows_role_and_state_of_every_robot() -> None:
    swarm = VirtualSwarm(3, open_membership=True)
    swarm.elect()
    swarm.run(1.0)
    swarm.world.leave('r3')
    swarm.run(0.5)
    shown = lines_of(swarm, 'r1')
    assert shown['r3'] == 'voter, left'
    assert 'voter, alive' in shown['r1'] and 'voter, alive' in shown['r2']
    leader = next(robot for robot, text in shown.items() if text.startswith('leader'))
    assert leader in swarm.robots
    swarm.world.crash('r2')
    swarm.run(2.5)
    assert lines_of(swarm, 'r1')['r2'].startswith('voter, suspect, not heard')
    swarm.run(20.0)
    assert lines_of(swarm, 'r1')['r2'].startswith('voter, dead')


def test_members_shows_the_perception_status_that_robots_report() -> None:
    swarm = VirtualSwarm(2)
    swarm.elect()
    lines = describe(swarm.status('r1').status, sees={'r1': 'yes', 'r2': 'no frame on /r2/image'})
    assert [line.partition('sees: ')[2] for line in lines[1:]] == ['yes', 'no frame on /r2/image']


def test_keys_command_creates_guest_keys(tmp_path: Path) -> None:
    file = tmp_path / 'swarm.yaml'
    file.write_text(
        'swarm: team\nrobots: [a, b]\nsubjects: {mode: {}}\nconsensus: {membership: open}\n'
    )
    out = tmp_path / 'keys'
    assert main(['keys', str(file), '--out', str(out), '--guests', 'scout']) == 0
    assert load_keys(out, 'team', 'scout', ['a', 'b']).robot == 'scout'
    assert main(['keys', str(file), '--out', str(out), '--force', '--guests', 'a']) == 2
