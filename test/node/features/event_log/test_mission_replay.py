"""`swarm replay --mission` explains a mission of real robots from their streams alone."""

from __future__ import annotations

import asyncio
import re
import shutil

from swarm_testing.mission_robots import CODE, PARAMETERS, begun, ended
from swarm_testing.patience import WAIT_S
from swarm_testing.robot_processes import LABELS, RobotProcesses
from swarm_testing.swarm_probe import SwarmProbe

from swarm_consensus.cli.main import main
from swarm_consensus.client import SwarmClient

LEVELS = {'animal': 'committed', 'track': 'fused', 'sound': 'agreed'}
POLICY = {'labels': LABELS, 'quorum': 'all', 'deadline': WAIT_S, 'evidence_age_max': 3600.0}
POLICY |= {'correlation': 0.0, 'confidence': 0.8}
BELIEFS = [
    'robot_1 believed cat 0.90, dog 0.05, fox 0.05',
    'robot_2 believed cat 0.80, dog 0.10, fox 0.10',
]


def test_mission_replay_shows_decisions_and_evidence_from_the_streams(processes, tmp_path, capsys):
    disks, kept = tmp_path / 'disks', tmp_path / 'kept'
    parameters = {
        'missions': [f'{CODE}:decide_each'],
        'activities': PARAMETERS['activities'][1:2],
        'storage_folder': str(disks),
        'subjects': list(LEVELS),
    }
    for subject, level in LEVELS.items():
        parameters |= {f'subject.{subject}.{k}': v for k, v in {**POLICY, 'level': level}.items()}
    swarm = RobotProcesses(processes, 2, parameters)
    swarm.start_all()
    with SwarmProbe(swarm.names) as probe:
        probe.wait_until_ready()
        for subject in LEVELS:

            def is_decided(subject: str = subject) -> bool:
                probe.believe('robot_1', 'cat', subject, 0.9)
                probe.believe('robot_2', 'cat', subject, 0.8)
                probe.turn(0.2)
                return all(probe.published(robot, subject) for robot in swarm.names)

            probe.wait_for(is_decided)

    async def run() -> None:
        async with SwarmClient.connect('robot_1', timeout=WAIT_S) as client:
            await client.propose('before', 'x', timeout=WAIT_S)
            await begun(client, 'm', 'decide_each', list(LEVELS))
            await client.propose('route', 'north', timeout=WAIT_S)
            await client.signal_mission('m', 'go', timeout=WAIT_S)
            await ended(client, 'm')
            await client.propose('after', 'x', timeout=WAIT_S)

    asyncio.run(run())
    for robot in swarm.names:
        assert swarm[robot].interrupt() == 0
    for folder in disks.rglob('streams'):
        shutil.copytree(folder, kept / folder.parent.name)

    def replay(mission: str = 'm', folder=kept) -> tuple[int, str, str]:
        return (main(['replay', '--mission', mission, str(folder)]), *capsys.readouterr())

    code, out, error = replay()
    assert (code, error) == (0, '')
    lines = [line[16:].strip() for line in out.splitlines()]
    for subject, how in (
        ('animal', r'proposed by robot_\d, committed at \d+'),
        ('track', r'fused by robot_\d from 2 robots'),
        ('sound', 'agreed'),
    ):
        (at,) = [n for n, line in enumerate(lines) if line.startswith(f'uses {subject} ')]
        assert re.fullmatch(rf"uses \w+ = 'cat', DECIDED with [.\d]+, {how}", lines[at]), out
        assert lines[at + 1 : at + 3] == BELIEFS, out
    assert out.count("meanwhile route = 'north', DECIDED, proposed by robot_1") == 1
    assert not re.search('before|after|missing', out), out
    assert out.count('a new run with') == 3 and lines[-1] == 'the end with null'

    assert replay('x') == (2, '', "the streams have no mission 'x'; their newest ones: m\n")
    assert 'not a directory' in replay(folder=kept / 'nothing')[2]
    # Damage on one disk is reported, and the data is read from another.
    (file,) = (kept / 'robot_1' / 'evidence').glob('*.mcap')
    file.write_bytes(file.read_bytes().replace(b'sound', b'SOUND'))
    code, out, error = replay()
    assert code == 2 and 'damaged' in error and 'uses sound' in out
    assert 'without a belief in these streams' in replay(folder=kept / 'robot_1')[1]
