"""`swarm recover` with real processes. Each robot has its own storage, as on its own machine."""

from __future__ import annotations

import os
import re
import sys

import pytest
from swarm_testing.keyed_swarm import OPERATOR, write_keys_section
from swarm_testing.polling import wait_until
from swarm_testing.robot_processes import IN_CONTACT, RobotProcesses
from swarm_testing.seeds import rest_in_soak

FENCED = 'the swarm was recovered without'


def command(processes, *words):
    """Run `swarm`; return its exit code and all of its output."""
    done = processes.start([sys.executable, '-m', 'swarm_consensus.cli.main', *map(str, words)])
    return done.wait(), done.output


def repeated(run, expected):
    """Repeat a command until its output has a text; discovery is slow on a loaded machine."""
    return wait_until(lambda: run()[1], lambda text: expected in text)


class Fleet:
    """Robots robot_1..robot_N, of which the last ones get lost."""

    def __init__(self, processes, folder, count, link):
        self.names = [f'robot_{number}' for number in range(1, count + 1)]
        self._processes, self._folder = processes, folder
        content = f'swarm: lost\nrobots: {count}\nconsensus: {{replace_after: 2 s}}\n'
        content += f'network: {{link: {link}, domain_id: {os.environ["ROS_DOMAIN_ID"]}}}\n'
        self._station = ()
        if link != 'shared':
            content += write_keys_section(folder, 'lost', self.names)
            self._station = ('--as', OPERATOR)
        self._machines = {
            x: RobotProcesses.from_text(processes, folder / x, content) for x in self.names
        }

    def __getitem__(self, robot):
        return self._machines[robot][robot]

    def start(self, robots, until=None):
        for robot in robots:
            self._machines[robot].start(robot)
        for robot in robots if until else ():
            self[robot].wait_for_output(until)

    def kill(self, robots):
        for robot in robots:
            self._machines[robot].kill([robot])

    def recover(self, robot, *words):
        return command(self._processes, 'recover', self._folder / robot / 'swarm.yaml', *words)

    def ask(self, robot, *words, timeout=30):
        file = self._folder / robot / 'swarm.yaml'
        options = ('--swarm-file', file, '--robot', robot, '--timeout', timeout, *self._station)
        return command(self._processes, *words, *options)

    def put(self, robot, key):
        code, text = self.ask(robot, 'kv', 'put', key, 'value')
        assert code == 0, text


@pytest.mark.parametrize(
    ('count', 'link'), rest_in_soak([(3, 'shared'), (5, 'shared'), (3, 'private'), (3, 'zenoh')])
)
def test_a_swarm_is_recovered_and_its_old_voters_are_fenced(processes, tmp_path, count, link):
    fleet = Fleet(processes, tmp_path, count, link)
    survivors, old = fleet.names[: count // 2], fleet.names[count // 2 :]
    first, *others = survivors
    fleet.start(fleet.names, IN_CONTACT)
    fleet.put(first, 'before')
    fleet.kill([first])
    repeated(lambda: fleet.recover(first, '--dry-run', '--listen', 3), 'a quorum is alive')

    # The old majority gets a longer log, in a later term.
    fleet.kill(others)
    fleet.put(old[0], 'old')
    assert fleet.ask(old[0], 'state', 'put', 'old', 'value')[0] == 0
    fleet.kill(old)
    listening = ('--offline',)
    if others:
        # It has run longer, so its log is at least as advanced.
        first, *others = reversed(survivors)
        fleet.start(others)
        listening = ('--listen', 5, '--survivor', *others)
        repeated(lambda: fleet.recover(first, '--dry-run'), 'running, log ends in term')
    code, text = fleet.recover(first, '--yes', *listening)
    assert code == 0 and f'fenced if they return: {", ".join(old)}' in text, text
    fleet.start([first], 'in contact with a quorum')
    for robot in others:
        fleet[robot].wait_for_output(f'{first} leads in term 100')
    fleet.put(survivors[0], 'after')

    fleet.start(old, FENCED)
    advice = re.search(r'`swarm recover FILE (.*?)`', fleet[old[0]].output)[1].split()
    fleet.kill([first, *others, old[0]])
    fleet.start(old[:1], FENCED)
    for words in (('kv', 'put', 'late', 'value'), ('state', 'get', 'old')):
        code, text = fleet.ask(old[0], *words)
        assert code == 1 and FENCED in text, text
    repeated(lambda: fleet.ask(old[0], 'stop', timeout=5), f'stops in force: {old[0]}')

    fleet.start(survivors, 'in contact with a quorum')
    fleet.kill(old)
    for robot in old:
        code, text = fleet.recover(robot, '--yes', *advice[2:], '--robot', robot)
        assert code == 0, text
        assert list((tmp_path / robot).rglob('before-recovery-*/log.sqlite'))
    fleet.start(old, 'readmitted as a learner')
    # It may also have become the leader.
    is_voter = re.compile(rf'{old[0]} +(leader, )?voter').search
    wait_until(lambda: fleet.ask(old[0], 'members')[1], is_voter)
    code, text = fleet.ask(old[0], 'kv', 'list')
    assert code == 0 and re.findall('after|before|old|late', text) == ['after', 'before'], text
    assert fleet.ask(first, 'state', 'get', 'old')[0] == 1
    fleet[first].wait_for_output(f'this robot stops: {old[0]}')
