"""`swarm decide` and `swarm propose` on real robots."""

from __future__ import annotations

import json
import sys

from swarm_testing.commands import swarm
from swarm_testing.patience import WAIT_S
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_probe import SwarmProbe

from swarm_consensus.core.client import calls as client_calls

AT = '--robot', 'robot_2', '--timeout', str(WAIT_S)


def test_decide_prints_the_answer_and_its_evidence_and_follows_proposals(processes, monkeypatch):
    # UNDECIDED comes from the robot at the timeout, so the client must allow for busy cores.
    monkeypatch.setattr(client_calls, 'GRACE_S', WAIT_S)
    robots = RobotProcesses(processes, 3, {'subject.animal.quorum': 'all'})
    robots.start_all()
    with SwarmProbe(robots.names) as probe:
        probe.wait_until_ready()
        code, out, error = swarm('decide', 'animal', *AT, '--timeout', '0.2')
        assert (code, out) == (1, '') and error.startswith('animal: UNDECIDED: ')
        for robot, choice in zip(robots.names, ('dog', 'dog', 'cat'), strict=True):
            probe.believe(robot, choice, probability=0.99 if choice == 'dog' else 0.6)
        probe.wait_for_decision('animal')

    code, out, _ = swarm('decide', 'animal', '--why', *AT)
    assert code == 0 and out.startswith('animal: DECIDED dog (')
    assert '  robot_3 dissents: cat 60 %' in out and '  robot_1 agrees: dog 99 %' in out
    fields = json.loads(swarm('decide', 'animal', '--json', '--why', *AT)[1])
    assert (fields['status'], fields['level'], fields['choice']) == ('DECIDED', 'committed', 'dog')
    assert fields['why']['quality'] == 'exact' and len(fields['why']['testimonies']) == 3

    command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'decide', 'mode', '--follow']
    following = processes.start([*command, *AT], 'follow')
    day = 'mode: DECIDED day (proposed by robot_2; committed, revision 1)'
    for _ in range(2):
        assert swarm('propose', 'mode', 'day', '--request-id', 'a', *AT) == (0, f'{day}\n', '')
    following.wait_for_output(day)
    code, out, error = swarm('propose', 'mode', 'night', '--if-revision', '0', *AT)
    assert (code, out) == (1, '') and error.startswith('mode: REFUSED: ')
    assert json.loads(swarm('propose', 'mode', 'night', '--json', *AT)[1])['revision'] == 2
    following.wait_for_output('mode: DECIDED night')
    assert "no robot's belief was weighed" in swarm('decide', 'mode', '--why', *AT)[1]
