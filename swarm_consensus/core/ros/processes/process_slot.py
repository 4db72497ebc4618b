"""The life of one supervised command. Only the supervisor's thread uses it."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable
from dataclasses import replace
import os
import selectors
import signal
import sys
import time

from swarm_consensus.core.base.reasons import CANNOT_START, match_reason
from swarm_consensus.core.ros.processes.child_process import ChildProcess, ProcessCommand
from swarm_consensus.core.ros.processes.fork_server import ForkServer
from swarm_consensus.core.ros.processes.hang_watch import STACKS_S, HangWatch
from swarm_consensus.core.ros.processes.hosted import HostedOutput, SharedOutput
from swarm_consensus.core.ros.processes.progress import STACKS_SIGNAL
from swarm_consensus.core.ros.processes.supervision import (
    EXIT_CONFIGURATION,
    FINAL_EVENTS,
    Patience,
    Phase,
    ProcessEvent,
    ProcessEventKind,
    ProcessState,
    Respawn,
)

_LAST_LINES = 20


class ProcessSlot:
    """
    A command, its process and its scheduled action; times use the monotonic clock.

    :param selector: gets the descriptors of the process, with this slot as their data.
    :ivar due: time of the restart, the next signal or the next hang check.
    """

    def __init__(
        self,
        command: ProcessCommand,
        selector: selectors.BaseSelector,
        respawn: Respawn | None,
        patience: Patience,
        on_line: Callable[[str, str], object],
        on_event: Callable[[ProcessEvent], object],
    ) -> None:
        self.command = command
        self._selector = selector
        self._respawn = respawn
        self._patience = patience
        self._on_line = on_line
        self._on_event = on_event
        self.process: ChildProcess | None = None
        self.deaths = 0
        self.due: float | None = None
        self._phase = Phase.DOWN
        self._starts = 0
        self._started_at = 0.0
        self._signals: deque[tuple[signal.Signals, float]] = deque()
        self._exit_code: int | None = None
        self._last_lines: deque[str] = deque(maxlen=_LAST_LINES)
        self._shared_output: SharedOutput | None = None
        self._ended_hosted: set[str] = set()  # labels of hosted nodes that stay down
        self._hang_watch: HangWatch | None = None
        self._hang_reason = ''  # set while the process is killed because it hangs

    def state(self) -> ProcessState:
        """Return a copy of the state, for other threads."""
        pid = 0 if self.process is None else self.process.pid
        return ProcessState(
            self.command.label, self.command.robot, self._phase, pid, self._starts, self._exit_code
        )

    def poll(self) -> bool:
        """Handle a process's exit or due action; return whether its state changed."""
        now = time.monotonic()
        if self.process is not None:
            code = self.process.exit_code()
            if code is not None:
                self._reap_process(code)
                return True
        if self.due is None or now < self.due:
            return False
        self.due = None
        if self._phase is Phase.WAITING:
            self.spawn()
        elif self._phase is Phase.ENDING or self._hang_reason:
            self._send_next_signal()
        else:
            self._check_progress()
            return False
        return True

    def _check_progress(self) -> None:
        """Kill a process that hangs; it is then restarted as after a crash."""
        assert self.process is not None and self._hang_watch is not None
        hang = self._hang_watch.check(self.process.pid)
        if hang is None:
            self.due = time.monotonic() + self._hang_watch.period_s
            return
        self._hang_reason = hang.reason
        self._signals = deque([(signal.SIGKILL, self._patience.kill)])
        if hang.can_print_stacks:
            self._on_line(self.command.label, f'[ERROR] {hang.reason}; the stacks follow')
            self._signals.appendleft((STACKS_SIGNAL, STACKS_S))
        self._send_next_signal()

    def begin_stop(self, signals: Iterable[tuple[signal.Signals, float]]) -> None:
        """Send the signals one by one, each with its timeout, until the process exits."""
        self.due = None
        if self.process is None:
            self._phase = Phase.DOWN
            return
        self._phase = Phase.ENDING
        self._signals = deque(signals)
        self._send_next_signal()

    def _send_next_signal(self) -> None:
        assert self.process is not None
        if not self._signals:
            self._report_event(ProcessEventKind.STUCK, f'did not exit, process {self.process.pid}')
            return
        number, seconds = self._signals.popleft()
        self.process.signal(number)
        self.due = time.monotonic() + seconds

    def spawn(self, server: ForkServer | None = None) -> None:
        """Start the process, or report why that fails."""
        self._starts += 1
        self.due = None
        self._last_lines.clear()
        self._ended_hosted.clear()
        self._hang_reason = ''
        command = self.command
        variables = {}
        if command.hosted:
            self._shared_output = SharedOutput(command.label, command.hosted)
            variables = self._shared_output.variables({**os.environ, **command.environment})
        try:
            if command.hang_timeout_s and sys.platform == 'linux':
                self._hang_watch = HangWatch(command.hang_timeout_s)
                variables |= self._hang_watch.variables
            environment = {**command.environment, **variables}
            process = ChildProcess(replace(command, environment=environment), server)
        except OSError as error:
            self._close_hang_watch()
            self._phase = Phase.FAILED
            self._report_event(ProcessEventKind.FAILED, f'cannot be started: {error}')
            return
        self.process = process
        self._phase = Phase.RUNNING
        self._started_at = time.monotonic()
        if self._hang_watch is not None:
            self.due = self._started_at + self._hang_watch.period_s
        self._selector.register(process.output, selectors.EVENT_READ, self)
        self._selector.register(process.pidfd, selectors.EVENT_READ, self)
        self._report_event(ProcessEventKind.STARTED, f'started, process {process.pid}')

    def read_output(self) -> None:
        """Forward the lines that the process has written."""
        process = self.process
        assert process is not None
        lines, ended = process.read_lines()
        self._forward_lines(lines)
        if ended:
            self._selector.unregister(process.output)
            self._forward_lines(process.close_output())

    def _forward_lines(self, lines: list[str]) -> None:
        host = self.command.label
        shared = self._shared_output
        for line in lines:
            for each in [HostedOutput(host, line)] if shared is None else shared.read(line):
                if each.kind is None:
                    if each.label == host:
                        self._last_lines.append(each.text)
                    self._on_line(each.label, each.text)
                    continue
                if each.kind in FINAL_EVENTS:
                    self._ended_hosted.add(each.label)
                else:
                    self._ended_hosted.discard(each.label)
                self._on_event(ProcessEvent(each.kind, each.label, self.command.robot, each.text))

    def _reap_process(self, code: int) -> None:
        """Read the remaining output of an exited process, and decide whether to restart it."""
        process = self.process
        assert process is not None
        if process.output >= 0:
            self._selector.unregister(process.output)
            self._forward_lines(process.last_lines())
        self._selector.unregister(process.pidfd)
        process.release()
        self._close_hang_watch()
        self.process = None
        self._exit_code = code
        self.due = None
        self._apply_restart_policy(code)

    def _apply_restart_policy(self, code: int) -> None:
        words = f'hung: {self._hang_reason}' if self._hang_reason else _describe_exit(code)
        if self._phase is Phase.ENDING:
            self._phase = Phase.DOWN
            self._report_event(ProcessEventKind.ENDED, f'ended ({words})')
        elif code == 0:
            self._phase = Phase.ENDED
            self._report_event(ProcessEventKind.ENDED, 'exited by itself; not restarted')
        elif code == EXIT_CONFIGURATION:
            self._phase = Phase.FAILED
            reason = _failure_reason(self._last_lines)
            self._report_event(
                ProcessEventKind.FAILED, f'not restarted, fix its configuration: {reason}'
            )
        elif self._respawn is None or not self.command.respawn:
            self._phase = Phase.ENDED
            self._report_event(ProcessEventKind.DIED, f'died ({words}); not restarted')
        else:
            lived = time.monotonic() - self._started_at
            self.deaths = 1 if lived >= self._respawn.healthy_after else self.deaths + 1
            delay = self._respawn.delay(self.deaths)
            self._phase = Phase.WAITING
            self.due = time.monotonic() + delay
            self._report_event(
                ProcessEventKind.RESTARTING, f'died ({words}); restart in {delay:g} s'
            )

    def _report_event(self, kind: ProcessEventKind, text: str) -> None:
        """Report an event of a process, and of the hosted nodes that end with it."""
        command = self.command
        if kind is not ProcessEventKind.STARTED:
            # The configuration at fault is that of the host.
            shared = (kind, text)
            if kind is ProcessEventKind.FAILED:
                shared = (ProcessEventKind.DIED, f'ended with {command.label}; not restarted')
            for node in command.hosted:
                if node.label not in self._ended_hosted:
                    self._on_event(ProcessEvent(shared[0], node.label, command.robot, shared[1]))
        self._on_event(ProcessEvent(kind, command.label, command.robot, text))

    def _close_hang_watch(self) -> None:
        if self._hang_watch is not None:
            self._hang_watch.close()
            self._hang_watch = None


def _describe_exit(code: int) -> str:
    if code >= 0:
        return f'exit code {code}'
    try:
        return signal.Signals(-code).name
    except ValueError:  # a real-time signal
        return f'signal {-code}'


def _failure_reason(lines: Iterable[str]) -> str:
    """Return the final output of a node, which explains why it could not start."""
    words = [line for line in lines if line.strip()]
    begin = [number for number, line in enumerate(words) if match_reason(CANNOT_START, line)]
    return ' '.join(line.strip() for line in words[begin[-1] if begin else -1 :])
