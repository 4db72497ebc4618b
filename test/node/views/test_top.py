"""`swarm top` and its listener, with real robots over DDS."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import replace
import json
import os
import pty
import select
import signal
import subprocess
import sys
import termios
import time

from builtin_interfaces.msg import Time
from rclpy.qos import DurabilityPolicy, QoSProfile
from swarm_testing.commands import swarm as run_swarm
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.client import SwarmClient
from swarm_consensus.core.ros.convert import status_to_message
from swarm_consensus.msg import Decision, SwarmStatus
from swarm_consensus.views.live import swarm_observer
from swarm_consensus.views.live.listener import Listener
from swarm_consensus.views.values import SwarmView

LATCHED = QoSProfile(depth=10, durability=DurabilityPolicy.TRANSIENT_LOCAL)


def until(listener: Listener, wanted: Callable[[SwarmView], object]) -> SwarmView:
    """Wait for a snapshot that satisfies `wanted`, and return it."""
    deadline = time.monotonic() + WAIT_S
    while not wanted(snapshot := listener.look()):
        assert time.monotonic() < deadline, snapshot
        time.sleep(0.05)
    return snapshot


def test_top_snapshot_tracks_the_swarm_through_a_leader_kill(swarm, probe):
    """The snapshot tracks beliefs, a decision, a task, and the leader's death and return."""
    with Listener() as listener:
        seen = until(listener, lambda s: s.parts == (tuple(swarm.names),) and s.leader)
        assert (seen.swarm, seen.has_quorum, seen.quorum_size) == ('test_swarm', True, 2)
        assert seen.leader == probe.leader()

        def believed(snapshot: SwarmView) -> bool:
            # Until DDS has matched the listener, only the robots receive the beliefs.
            for robot in swarm.names:
                probe.believe(robot, 'dog', probability=0.7)
            found = snapshot.subjects
            return bool(found and found[0].answer and len(found[0].beliefs) == 3)

        seen = until(listener, believed)
        (subject,) = seen.subjects
        assert (subject.subject, subject.answer.choice, subject.at_one) == ('animal', 'dog', True)
        assert [belief.choice for belief in subject.beliefs] == ['dog'] * 3
        # Each robot reports on /diagnostics that it can see.
        until(listener, lambda s: believed(s) and {row.sees for row in s.robots} == {'yes'})
        seen = until(listener, lambda s: len(s.decisions[-1].known_by) == 3)
        assert (seen.decisions[-1].choice, seen.decisions[-1].level) == ('dog', 'committed')

        async def add() -> None:
            async with SwarmClient.connect('robot_1') as client:
                assert (await client.tasks.add('paint', 1.0, 2.0)).done

        asyncio.run(add())
        seen = until(listener, lambda s: s.work.tasks)
        (task,) = seen.work.tasks
        assert (task.task, task.status, task.place_m) == ('paint', 'OPEN', (1.0, 2.0, 0.0))

        leader = seen.leader
        swarm.kill([leader])
        rest = tuple(robot for robot in swarm.names if robot != leader)
        until(
            listener,
            lambda s: (
                s.leader in rest
                and s.out_of_reach == (leader,)
                and s.parts == (rest,)
                and s.has_quorum
            ),
        )
        # The listener now fetches the tasks from another robot.
        until(listener, lambda s: s.work.robot in rest and not s.work.problem and s.work.tasks)
        swarm.start(leader)
        seen = until(listener, lambda s: s.parts == (tuple(swarm.names),))
        # Decisions that the robot republished at boot are not listed again.
        assert [line.subject for line in seen.decisions] == ['animal']


def test_listener_switches_from_a_stopped_swarm_to_a_running_one(ros_environment, monkeypatch):
    """A listener not bound to a swarm switches to a running one and shows its decisions."""
    monkeypatch.setattr(swarm_observer, 'ENDED_S', 2.0)
    robot = VirtualSwarm(1)
    robot.elect()
    with ExitStack() as stack:
        speakers = {}
        for name in ('old', 'new'):
            node = stack.enter_context(NodeProbe(f'/{name}_1', 'consensus_node'))
            speakers[name] = node.publisher(SwarmStatus, 'swarm_status', LATCHED)
            decisions = node.publisher(Decision, 'decision', LATCHED)
            decision = Decision(subject=name, choice=name, level=3, status=1, index=1)
            # Without a stamp, it would count as restored from a snapshot.
            decision.stamp.sec = 1
            decisions.publish(decision)

        def say(*names: str) -> None:
            for name in names:
                status = replace(robot.status('r1').status, swarm=name, robot=f'{name}_1')
                speakers[name].publish(status_to_message(status, Time()))

        listener, chosen = (stack.enter_context(Listener(name)) for name in ('', 'old'))
        until(listener, lambda s: say('old') or s.swarm == 'old')
        seen = until(listener, lambda s: say('old', 'new') or s.other_swarms)
        assert (seen.swarm, seen.other_swarms) == ('old', ('new',))
        seen = until(listener, lambda s: say('new') or (s.swarm == 'new' and s.decisions))
        assert [line.choice for line in seen.decisions] == ['new']
        assert [row.robot for row in seen.robots] == ['new_1']
        assert chosen.look().swarm == 'old'


def top(*words: str) -> tuple[int, str, str]:
    """Run `swarm top`; returns exit code, output and errors."""
    return run_swarm('top', *words)


def test_top_shows_a_running_swarm_as_text_as_json_and_in_a_terminal(swarm, probe):
    leader = probe.leader()
    probe.proposed(probe.propose('robot_2', 'goal', 'dock'))
    out = ''
    deadline = time.monotonic() + WAIT_S
    # Retry, because `swarm top` listens for at most 10 s, which may be too short on a busy machine.
    while not ('quorum of 2, 3 of 3 robots heard' in out and 'dock' in out):
        assert time.monotonic() < deadline, out
        code, out, error = top()
    assert (code, error) == (0, '')
    assert f'swarm test_swarm, term {probe.statuses[leader].term}, {leader} leads' in out
    rows = {line.split()[0]: line for line in out.splitlines() if line.strip()}
    assert all('alive' in rows[robot] for robot in swarm.names)
    assert any('goal' in line and 'dock' in line and 'DECIDED' in line for line in out.splitlines())
    while (found := top('--json'))[0]:
        assert time.monotonic() < deadline, found
    document = json.loads(found[1])
    assert document['swarm'] == 'test_swarm'
    assert [row['robot'] for row in document['robots']] == list(document['activities'])
    nobody = 'no robot is heard on a swarm_status topic'
    while 'swarm doctor' in (found := top('--swarm', 'other'))[2]:
        assert time.monotonic() < deadline
    assert found == (1, '', f'{nobody}; there are: test_swarm\n')

    for ending, code in ((b'q', 0), (signal.SIGINT, 130), (signal.SIGTERM, 143)):
        run_in_terminal(probe.leader(), ending, code)


def test_top_reports_no_robots_and_rejects_an_invalid_period(ros_environment):
    code, out, error = top()
    assert (code, out) == (1, '') and error.startswith('no robot is heard on a swarm_status topic')
    assert 'ROS_AUTOMATIC_DISCOVERY_RANGE is' in error and '`swarm doctor`' in error
    assert top('--period', '0') == (2, '', '--period is 0 s, give 0.05 to 60\n')


def run_in_terminal(leader: str, ending: bytes | signal.Signals, code: int) -> None:
    """Run `swarm top` in a pseudo-terminal, and end it by a key or a signal."""
    ours, theirs = pty.openpty()
    mode = termios.tcgetattr(theirs)
    environment = {**os.environ, 'TERM': 'xterm', 'COLUMNS': '80', 'LINES': '24'}
    command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'top', '--period', '0.1']

    def read_until(*wanted: str) -> None:
        seen, deadline = b'', time.monotonic() + WAIT_S
        while not all(text.encode() in seen for text in wanted):
            assert time.monotonic() < deadline, seen[-4_000:]
            if select.select([ours], [], [], 0.1)[0]:
                seen += os.read(ours, 65_536)
        assert b'\\x1b' not in seen

    with subprocess.Popen(
        command, stdin=theirs, stdout=theirs, stderr=theirs, env=environment
    ) as process:
        try:
            read_until('\x1b[?1049h', 'q quit')
            assert termios.tcgetattr(theirs) != mode
            if isinstance(ending, bytes):
                read_until(f'{leader} leads', '3 of 3 robots heard')
                os.write(ours, b'2/robot_2 alive\r\x1b[B\r')
                read_until('[2 robots]', 'version', 'esc back')
                os.write(ours, ending)
            else:
                process.send_signal(ending)
            # It leaves the alternate screen and shows the cursor.
            read_until('\x1b[?1049l', '\x1b[?25h')
            assert process.wait(WAIT_S) == code
            assert termios.tcgetattr(theirs) == mode
        finally:
            process.kill()
            os.close(ours)
            os.close(theirs)
