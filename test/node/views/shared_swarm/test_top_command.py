"""The command `swarm top`, with real robots over DDS."""

from __future__ import annotations

import json
import os
import pty
import select
import signal
import subprocess
import sys
import termios
import time

from swarm_testing.commands import swarm as run_swarm
from swarm_testing.patience import WAIT_S


def top(*words: str) -> tuple[int, str, str]:
    """Run `swarm top`; returns exit code, output and errors."""
    return run_swarm('top', *words)


def test_top_shows_a_running_swarm_as_text_as_json_and_in_a_terminal(swarm, probe):
    leader = probe.leader()
    probe.proposed(probe.propose('robot_2', 'exit', 'ramp'))
    out = ''
    deadline = time.monotonic() + WAIT_S
    # Retry, because `swarm top` listens for at most 10 s, which may be too short on a busy machine.
    while not ('quorum of 2, 3 of 3 robots heard' in out and 'ramp' in out):
        assert time.monotonic() < deadline, out
        code, out, error = top()
    assert (code, error) == (0, '')
    assert f'swarm test_swarm, term {probe.statuses[leader].term}, {leader} leads' in out
    rows = {line.split()[0]: line for line in out.splitlines() if line.strip()}
    assert all('alive' in rows[robot] for robot in swarm.names)
    assert any('exit' in line and 'ramp' in line and 'DECIDED' in line for line in out.splitlines())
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
