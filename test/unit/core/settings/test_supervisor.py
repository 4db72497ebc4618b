"""Tests of the supervisor with real processes: start, restart, kill, shutdown and orphans."""

from __future__ import annotations

from collections.abc import Iterator
import os
from pathlib import Path
import signal
import subprocess
import sys
import threading
import time

import pytest
from swarm_testing.idleness import assert_idle, threads_of
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until

from swarm_consensus.core.ros.processes.child_process import ProcessCommand
from swarm_consensus.core.ros.processes.supervision import (
    Patience,
    Phase,
    ProcessEvent,
    ProcessEventKind,
    Respawn,
)
from swarm_consensus.core.ros.processes.supervisor import Supervisor

QUICK = Respawn(delay_min=0.01, delay_max=0.08)

# Prints a message and exits cleanly on SIGINT.
POLITE = """
import signal, sys, time
def end(*_):
    print('bye', flush=True)
    sys.exit(0)
signal.signal(signal.SIGINT, end)
print('ready', flush=True)
while True: time.sleep(0.1)
"""
STUBBORN = """
import signal, time
signal.signal(signal.SIGINT, signal.SIG_IGN)
signal.signal(signal.SIGTERM, signal.SIG_IGN)
print('ready', flush=True)
while True: time.sleep(0.1)
"""
# Installs no signal handlers, like most nodes.
PLAIN = """
import time
print('ready', flush=True)
while True: time.sleep(0.1)
"""
# Simulates slow imports, and unblocks signals only after installing its handler.
SLOW = """
import signal, sys, time
print('imports', flush=True)
time.sleep(0.5)
signal.signal(signal.SIGINT, lambda *_: sys.exit(0))
signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGINT, signal.SIGTERM})
while True: time.sleep(0.1)
"""
# Starts a child process; both run until they are stopped.
PARENT = """
import signal, subprocess, sys, time
signal.signal(signal.SIGINT, lambda *_: sys.exit(0))
child = subprocess.Popen([sys.executable, '-c', 'import time; time.sleep(600)'])
print(child.pid, flush=True)
while True: time.sleep(0.1)
"""


def command(code: str, robot: str = 'a', name: str = 'node') -> ProcessCommand:
    # -S -E skips the site and environment setup, which these tests do not need.
    return ProcessCommand(f'{robot}/{name}', robot, (sys.executable, '-SEu', '-c', code))


def alive(pid: int) -> bool:
    """Return whether a process is running; a zombie is not."""
    try:
        stat = Path(f'/proc/{pid}/stat').read_text()
    except (FileNotFoundError, ProcessLookupError):
        return False
    return stat.rpartition(')')[2].split()[0] not in 'ZX'


class Watch:
    """A supervisor factory that records all output lines and events."""

    def __init__(self) -> None:
        self.lines: list[tuple[str, str]] = []
        self.events: list[ProcessEvent] = []
        self.opened: list[Supervisor] = []

    def __call__(
        self,
        *commands: ProcessCommand,
        respawn: Respawn | None = None,
        patience: Patience = Patience(WAIT_S, WAIT_S, WAIT_S),  # noqa: B008
    ) -> Supervisor:
        supervisor = Supervisor(
            commands,
            respawn=respawn,
            patience=patience,
            on_line=lambda label, line: self.lines.append((label, line)),
            on_event=self.events.append,
        )
        self.opened.append(supervisor)
        return supervisor

    def said(self, kind: ProcessEventKind) -> list[str]:
        return [event.text for event in self.events if event.kind is kind]

    def has_line(self, label: str, line: str) -> bool:
        return wait_until(lambda: (label, line) in self.lines)


@pytest.fixture
def watch() -> Iterator[Watch]:
    watch = Watch()
    yield watch
    for supervisor in watch.opened:
        supervisor.close()


def test_supervisor_starts_forwards_output_and_stops_with_sigint(watch: Watch) -> None:
    supervisor = watch(command(POLITE, 'a'), command(POLITE, 'b'))
    assert all(state.phase is Phase.DOWN for state in supervisor.states().values())
    supervisor.start()
    assert watch.has_line('a/node', 'ready')
    assert watch.has_line('b/node', 'ready')
    pids = [state.pid for state in supervisor.states().values()]
    supervisor.stop()
    assert ('a/node', 'bye') in watch.lines
    assert ('b/node', 'bye') in watch.lines
    assert not any(alive(pid) for pid in pids)
    states = supervisor.states().values()
    assert [(s.phase, s.pid, s.exit_code) for s in states] == [(Phase.DOWN, 0, 0)] * 2


def test_sigint_stops_children_even_if_parent_ignores_it(watch: Watch) -> None:
    """SIGINT stops children even if the parent ignores it, as a script's background job does."""
    supervisor = watch(command(PLAIN))
    before = signal.signal(signal.SIGINT, signal.SIG_IGN)
    try:
        supervisor.start()
    finally:
        signal.signal(signal.SIGINT, before)
    assert watch.has_line('a/node', 'ready')
    supervisor.stop()
    assert supervisor.states()['a/node'].exit_code == -signal.SIGINT


def test_signal_is_deferred_while_child_is_importing(watch: Watch) -> None:
    arguments = (sys.executable, '-SEu', '-c', SLOW)
    supervisor = watch(ProcessCommand('a/node', 'a', arguments, signals_wait=True))
    supervisor.start()
    assert watch.has_line('a/node', 'imports')
    supervisor.stop()
    assert supervisor.states()['a/node'].exit_code == 0
    assert ('a/node', 'Traceback (most recent call last):') not in watch.lines


@pytest.mark.slow
def test_individual_robots_can_be_stopped_killed_and_started(watch: Watch) -> None:
    supervisor = watch(
        command(POLITE, 'a', 'x'), command(POLITE, 'a', 'y'), command(POLITE, 'b', 'x')
    )
    supervisor.start(['a'])
    assert {s.label for s in supervisor.states().values() if s.pid} == {'a/x', 'a/y'}
    supervisor.start()
    supervisor.kill(['a/x'])
    assert supervisor.states()['a/x'].exit_code == -signal.SIGKILL
    assert supervisor.states()['a/x'].phase is Phase.DOWN
    assert supervisor.states()['a/y'].phase is Phase.RUNNING
    supervisor.start(['a'])
    states = supervisor.states()
    assert (states['a/x'].starts, states['a/y'].starts, states['b/x'].starts) == (2, 1, 1)


def test_process_killed_on_request_is_not_respawned(watch: Watch) -> None:
    supervisor = watch(command(POLITE), respawn=QUICK)
    supervisor.start()
    supervisor.kill()
    assert supervisor.states()['a/node'].phase is Phase.DOWN
    assert watch.said(ProcessEventKind.RESTARTING) == []


@pytest.mark.slow
def test_crashed_process_is_restarted_with_backoff(watch: Watch) -> None:
    supervisor = watch(command('raise SystemExit(3)'), respawn=QUICK)
    supervisor.start()
    wait_until(lambda: supervisor.states()['a/node'].starts >= 6)
    delays = [
        f'died (exit code 3); restart in {delay} s' for delay in (0.01, 0.02, 0.04, 0.08, 0.08)
    ]
    assert watch.said(ProcessEventKind.RESTARTING)[:5] == delays


def test_externally_killed_process_is_restarted(watch: Watch) -> None:
    supervisor = watch(command(POLITE), respawn=QUICK)
    supervisor.start()
    first = supervisor.states()['a/node'].pid
    os.kill(first, signal.SIGKILL)
    wait_until(lambda: supervisor.states()['a/node'].starts == 2)
    assert watch.said(ProcessEventKind.RESTARTING) == ['died (SIGKILL); restart in 0.01 s']
    assert supervisor.states()['a/node'].pid not in (0, first)


def test_restart_delay_doubles_up_to_maximum() -> None:
    rule = Respawn(delay_min=0.5, delay_max=10.0)
    assert [rule.delay(n) for n in (1, 2, 3, 4, 5, 6, 1000)] == [0.5, 1, 2, 4, 8, 10, 10]


@pytest.mark.slow
def test_healthy_run_resets_restart_backoff(watch: Watch) -> None:
    rule = Respawn(delay_min=0.01, delay_max=10.0, healthy_after=0.0)
    supervisor = watch(command('raise SystemExit(3)'), respawn=rule)
    supervisor.start()
    wait_until(lambda: supervisor.states()['a/node'].starts >= 4)
    assert set(watch.said(ProcessEventKind.RESTARTING)) == {'died (exit code 3); restart in 0.01 s'}


def test_configuration_error_is_reported_and_not_restarted(watch: Watch) -> None:
    code = (
        'import sys\nprint("hello")\n'
        'print("cannot start: model m.onnx is missing;\\n  give its path", file=sys.stderr)\n'
        'sys.exit(2)'
    )
    supervisor = watch(command(code), respawn=QUICK)
    supervisor.start()
    wait_until(lambda: supervisor.states()['a/node'].phase is Phase.FAILED)
    assert watch.said(ProcessEventKind.FAILED) == [
        'not restarted, fix its configuration: cannot start: model m.onnx is missing; give its path'
    ]
    assert supervisor.states()['a/node'].starts == 1


def test_missing_executable_is_reported_as_failed(watch: Watch) -> None:
    supervisor = watch(ProcessCommand('a/node', 'a', ('/no/such/program',)), respawn=QUICK)
    supervisor.start()
    assert supervisor.states()['a/node'].phase is Phase.FAILED
    (text,) = watch.said(ProcessEventKind.FAILED)
    assert text.startswith('cannot be started: ')
    assert '/no/such/program' in text


def test_clean_exit_is_not_restarted(watch: Watch) -> None:
    supervisor = watch(command('print("done")'), respawn=QUICK)
    supervisor.start()
    wait_until(lambda: supervisor.states()['a/node'].phase is Phase.ENDED)
    assert watch.said(ProcessEventKind.ENDED) == ['exited by itself; not restarted']
    assert ('a/node', 'done') in watch.lines


def test_crash_without_respawn_is_reported(watch: Watch) -> None:
    supervisor = watch(command('raise SystemExit(3)'))
    supervisor.start()
    wait_until(lambda: supervisor.states()['a/node'].phase is Phase.ENDED)
    assert watch.said(ProcessEventKind.DIED) == ['died (exit code 3); not restarted']


def test_process_ignoring_signals_gets_sigkill(watch: Watch) -> None:
    supervisor = watch(command(STUBBORN), patience=Patience(0.05, 0.05, WAIT_S))
    supervisor.start()
    assert watch.has_line('a/node', 'ready')
    pid = supervisor.states()['a/node'].pid
    supervisor.stop()
    assert supervisor.states()['a/node'].exit_code == -signal.SIGKILL
    assert not alive(pid)


def test_grandchildren_end_with_their_process(watch: Watch) -> None:
    supervisor = watch(command(PARENT))
    supervisor.start()
    wait_until(lambda: bool(watch.lines))
    grandchild = int(watch.lines[0][1])
    assert alive(grandchild)
    # Killing only the parent, not its process group, must also stop the grandchild.
    os.kill(supervisor.states()['a/node'].pid, signal.SIGKILL)
    wait_until(lambda: supervisor.states()['a/node'].pid == 0)
    wait_until(lambda: not alive(grandchild))


@pytest.mark.skipif(sys.platform != 'linux', reason='PR_SET_PDEATHSIG is of Linux')
def test_no_orphan_when_the_supervisor_is_killed(repository: Path) -> None:
    code = f"""
import sys, time
sys.path.insert(0, {str(repository)!r})
from swarm_consensus.core.ros.processes.child_process import ProcessCommand
from swarm_consensus.core.ros.processes.supervisor import Supervisor
sleep = (sys.executable, '-S', '-c', 'import time; time.sleep(600)')
s = Supervisor([ProcessCommand('a/n', 'a', sleep)])
s.start()
print(s.states()['a/n'].pid, flush=True)
time.sleep(600)
"""
    process = subprocess.Popen([sys.executable, '-c', code], stdout=subprocess.PIPE, text=True)
    assert process.stdout is not None
    child = int(process.stdout.readline())
    assert alive(child)
    process.kill()
    process.wait()
    process.stdout.close()
    wait_until(lambda: not alive(child))


def test_children_outlive_requesting_thread(watch: Watch) -> None:
    """The kernel kills a child when the forking thread exits, so the owner thread must fork."""
    supervisor = watch(command(POLITE))
    thread = threading.Thread(target=supervisor.start)
    thread.start()
    thread.join()
    assert watch.has_line('a/node', 'ready')
    time.sleep(0.05)
    assert alive(supervisor.states()['a/node'].pid)


def test_unterminated_line_and_invalid_utf8_are_forwarded(watch: Watch) -> None:
    code = 'import os\nos.write(1, b"a\\xffb\\r\\n")\nos.write(2, b"no newline")'
    supervisor = watch(command(code))
    supervisor.start()
    wait_until(lambda: supervisor.states()['a/node'].phase is Phase.ENDED)
    assert watch.lines == [('a/node', 'a\ufffdb'), ('a/node', 'no newline')]


@pytest.mark.slow
def test_output_flood_and_endless_line_are_split_and_forwarded(watch: Watch) -> None:
    code = 'import os\nfor _ in range(200): os.write(1, b"x" * 9999)\nprint()\nprint("end")'
    supervisor = watch(command(code), command(POLITE, 'b'))
    supervisor.start()
    assert watch.has_line('a/node', 'end')
    text = ''.join(line for label, line in watch.lines if label == 'a/node')
    assert text == 'x' * 9999 * 200 + 'end'
    assert max(len(line) for _, line in watch.lines) < 100_000


def test_idle_supervisor_sleeps(watch: Watch) -> None:
    others = threads_of()
    supervisor = watch(command(POLITE))
    supervisor.start()
    assert watch.has_line('a/node', 'ready')
    assert_idle(threads_of() - others, wake_ups_per_s_max=20, seconds=0.3)


def test_unknown_name_and_use_after_close_raise_errors(watch: Watch) -> None:
    supervisor = watch(command(POLITE))
    with pytest.raises(KeyError, match='no process belongs to "c"'):
        supervisor.start(['c'])
    supervisor.close()
    supervisor.close()
    with pytest.raises(RuntimeError, match='closed'):
        supervisor.start()


def test_owner_thread_failure_reaches_caller_and_leaves_no_process() -> None:
    pids: list[int] = []

    def fail(label: str, line: str) -> None:
        pids.append(int(line))
        raise ValueError('broken callback')

    supervisor = Supervisor([command(f'import os\nprint(os.getpid())\n{POLITE}')], on_line=fail)
    supervisor.start()
    with pytest.raises(RuntimeError, match='the supervisor has failed'):
        while True:
            supervisor.states()
            time.sleep(0.005)
    with pytest.raises(RuntimeError, match='the supervisor has failed'):
        supervisor.close()
    (pid,) = pids
    wait_until(lambda: not alive(pid))


def test_shutdown_timeouts_scale_to_requested_duration() -> None:
    assert Patience.lasting(Patience().before_kill) == Patience()
    longer = Patience.lasting(60.0)
    assert longer.before_kill == pytest.approx(60.0) and longer.interrupt > longer.terminate > 5.0
