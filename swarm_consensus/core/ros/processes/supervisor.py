"""
Supervises a swarm's processes: starts, restarts and stops them, and kills those that hang.

One thread owns all processes and does all the work; the methods of `Supervisor` send it requests
and can be called from any thread. It signals only the processes that it started, by process id.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass, field, replace
import os
import queue
import selectors
import signal
import sys
import threading
import time

from swarm_consensus.core.base.reasons import CANNOT_START, match_reason
from swarm_consensus.core.ros.processes.child_process import ChildProcess, ProcessCommand
from swarm_consensus.core.ros.processes.fork_server import ForkServer, server_for
from swarm_consensus.core.ros.processes.hang_watch import STACKS_S, HangWatch
from swarm_consensus.core.ros.processes.hosted import HostedOutput, SharedOutput
from swarm_consensus.core.ros.processes.progress import STACKS_SIGNAL
from swarm_consensus.core.ros.processes.supervision import (
    EXIT_CONFIGURATION,
    FINAL_EVENTS,
    RESTART_SIGNAL,
    Patience,
    Phase,
    ProcessEvent,
    ProcessEventKind,
    ProcessState,
    Respawn,
)

# Polling interval on systems that cannot notify us when a process exits.
_POLL = 0.1  # s
_LAST_LINES = 20


@dataclass(slots=True)
class _Slot:
    """A command, its process and its scheduled action; times use the monotonic clock."""

    command: ProcessCommand
    phase: Phase = Phase.DOWN
    process: ChildProcess | None = None
    starts: int = 0
    deaths: int = 0
    started_at: float = 0.0
    due: float | None = None  # time of the restart, the next signal or the next hang check
    signals: deque[tuple[signal.Signals, float]] = field(default_factory=deque)
    exit_code: int | None = None
    last_lines: deque[str] = field(default_factory=lambda: deque(maxlen=_LAST_LINES))
    shared_output: SharedOutput | None = None
    ended_hosted: set[str] = field(default_factory=set)  # labels of hosted nodes that stay down
    hang_watch: HangWatch | None = None
    hang_reason: str = ''  # set while the process is killed because it hangs

    def state(self) -> ProcessState:
        pid = 0 if self.process is None else self.process.pid
        command = self.command
        return ProcessState(
            command.label,
            command.robot,
            self.phase,
            pid=pid,
            starts=self.starts,
            exit_code=self.exit_code,
        )

    def close_hang_watch(self) -> None:
        if self.hang_watch is not None:
            self.hang_watch.close()
            self.hang_watch = None


class Supervisor:
    """
    Context manager that runs commands and stops them all on exit.

    :param respawn: restart policy; None disables restarts.
    :param on_line: called with (label, line) for each line of output. It and `on_event` run in the
        owner thread, must return quickly, and must not call methods of this object.
    """

    def __init__(
        self,
        commands: Iterable[ProcessCommand],
        *,
        respawn: Respawn | None = None,
        patience: Patience = Patience(),  # noqa: B008 -- frozen
        on_line: Callable[[str, str], object] = lambda label, line: None,
        on_event: Callable[[ProcessEvent], object] = lambda event: None,
    ) -> None:
        self._slots = {command.label: _Slot(command) for command in commands}
        self._respawn = respawn
        self._patience = patience
        self._on_line = on_line
        self._on_event = on_event
        self._requests: queue.SimpleQueue[Callable[[], None]] = queue.SimpleQueue()
        self._selector = selectors.DefaultSelector()
        self._wake_read, self._wake_write = os.pipe()
        os.set_blocking(self._wake_write, False)
        self._selector.register(self._wake_read, selectors.EVENT_READ)
        self._is_stopping = False
        self._closed = False
        self._changed = threading.Condition()
        self._states: dict[str, ProcessState] = {}
        self._error: BaseException | None = None
        self._publish_states()
        self._thread = threading.Thread(
            target=self._run_owner_thread, name='supervisor', daemon=True
        )
        self._thread.start()

    def __enter__(self) -> Supervisor:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    # -- thread-safe methods -----------------------------------------------------------------------

    def start(self, robots: Collection[str] | None = None) -> None:
        """
        Start the processes that are not running, without waiting until they are ready.

        :param robots: robot names or process labels; None for all.
        :raises KeyError: a name matches no process.
        """
        labels = self._select_labels(robots)

        def want() -> None:
            slots = [self._slots[x] for x in labels if self._slots[x].process is None]
            with server_for(slot.command.arguments for slot in slots) as server:
                for slot in slots:
                    slot.deaths = 0
                    self._spawn(slot, server)

        self._call_in_owner_thread(want)

    def stop(self, robots: Collection[str] | None = None, restarting: Collection[str] = ()) -> None:
        """
        Stop processes with SIGINT, then SIGTERM, then SIGKILL, and wait until they exit.

        They stay down until `start`.

        :param robots: as for `start`.
        :param restarting: the labels of the nodes that get RESTART_SIGNAL instead of SIGINT.
        :raises TimeoutError: a process survived even SIGKILL.
        """
        patience = self._patience
        self._stop_processes(
            robots,
            (
                (signal.SIGINT, patience.interrupt),
                (signal.SIGTERM, patience.terminate),
                (signal.SIGKILL, patience.kill),
            ),
            restarting,
        )

    def kill(self, robots: Collection[str] | None = None) -> None:
        """
        Kill processes with SIGKILL and wait until they exit. They stay down until `start`.

        :param robots: as for `start`.
        :raises TimeoutError: a process survived SIGKILL.
        """
        self._stop_processes(robots, ((signal.SIGKILL, self._patience.kill),))

    def states(self) -> dict[str, ProcessState]:
        """Return the state of each process, by label."""
        with self._changed:
            self._raise_if_failed()
            return dict(self._states)

    def ping(self) -> None:
        """Return once the owner thread has responded, which proves that it does not hang."""
        self._call_in_owner_thread(lambda: None)

    def wait(
        self, holds: Callable[[dict[str, ProcessState]], bool], timeout: float | None = None
    ) -> bool:
        """
        Wait until a predicate holds for the process states.

        :param timeout: maximum time to wait, s.
        :return: True if the predicate holds, False on timeout.
        """
        return self._wait_until(holds, timeout)

    def close(self) -> None:
        """Stop all processes cleanly, then the owner thread."""
        with self._changed:
            if self._closed:
                return
        try:
            self.stop()
        finally:
            if self._error is None:
                self._call_in_owner_thread(self._stop_owner_thread)
            self._thread.join()
            with self._changed:
                self._closed = True
                self._selector.close()
                os.close(self._wake_read)
                os.close(self._wake_write)

    # -- communication between threads -------------------------------------------------------------

    def _select_labels(self, robots: Collection[str] | None) -> list[str]:
        slots = self._slots.values()
        if robots is None:
            return list(self._slots)
        known = {slot.command.robot for slot in slots} | set(self._slots)
        for name in robots:
            if name not in known:
                raise KeyError(f'no process belongs to "{name}"; there are {sorted(known)}')
        return [
            slot.command.label
            for slot in slots
            if slot.command.robot in robots or slot.command.label in robots
        ]

    def _stop_processes(
        self,
        robots: Collection[str] | None,
        signals: tuple[tuple[signal.Signals, float], ...],
        restarting: Collection[str] = (),
    ) -> None:
        labels = self._select_labels(robots)

        def unwant() -> None:
            (_, first_s), *later = signals
            for label in labels:
                own = ((RESTART_SIGNAL, first_s), *later) if label in restarting else signals
                self._begin_stop(self._slots[label], own)

        self._call_in_owner_thread(unwant)
        limit = sum(seconds for _, seconds in signals) + 1.0
        over = (Phase.DOWN, Phase.ENDED, Phase.FAILED)
        if not self._wait_until(lambda states: all(states[x].phase in over for x in labels), limit):
            stuck = [state for state in self.states().values() if state.phase not in over]
            raise TimeoutError(f'SIGKILL did not end {stuck}')

    def _call_in_owner_thread(self, request: Callable[[], object]) -> None:
        """Run a request in the owner thread and wait for it to finish."""
        done = threading.Event()

        def answer() -> None:
            request()
            self._publish_states()
            done.set()

        with self._changed:
            self._raise_if_failed()
            if self._closed:
                raise RuntimeError('the supervisor is closed')
            self._requests.put(answer)
            self._wake_owner_thread()
        while not done.wait(0.5):
            with self._changed:
                self._raise_if_failed()

    def _wait_until(
        self, holds: Callable[[dict[str, ProcessState]], bool], timeout: float | None
    ) -> bool:
        with self._changed:
            held = self._changed.wait_for(
                lambda: self._error is not None or holds(self._states), timeout
            )
            self._raise_if_failed()
            return held

    def _raise_if_failed(self) -> None:
        if self._error is not None:
            raise RuntimeError('the supervisor has failed') from self._error

    def _wake_owner_thread(self) -> None:
        try:
            os.write(self._wake_write, b'.')
        except BlockingIOError:
            pass  # the pipe is already full of wake-ups

    def _publish_states(self) -> None:
        with self._changed:
            self._states = {label: slot.state() for label, slot in self._slots.items()}
            self._changed.notify_all()

    # -- owner thread ------------------------------------------------------------------------------

    def _run_owner_thread(self) -> None:
        try:
            while not self._is_stopping:
                self._handle_events()
        except BaseException as error:  # noqa: BLE001 -- raised in whoever calls next
            for slot in self._slots.values():
                if slot.process is not None:
                    slot.process.signal(signal.SIGKILL)
            with self._changed:
                self._error = error
                self._changed.notify_all()

    def _stop_owner_thread(self) -> None:
        self._is_stopping = True

    def _handle_events(self) -> None:
        """Wait for events and handle all that are pending."""
        for key, _ in self._selector.select(self._select_timeout_s()):
            slot = key.data
            if slot is None:
                os.read(self._wake_read, 4096)
            elif slot.process is not None and key.fd == slot.process.output:
                self._read_output(slot)
        while True:
            try:
                request = self._requests.get_nowait()
            except queue.Empty:
                break
            request()
        changed = False
        for slot in self._slots.values():
            changed |= self._poll_slot(slot)
        if changed:
            self._publish_states()

    def _select_timeout_s(self) -> float | None:
        """Return the select timeout in seconds, or None to wait indefinitely."""
        now = time.monotonic()
        times = [slot.due - now for slot in self._slots.values() if slot.due is not None]
        if any(
            slot.process is not None and slot.process.pidfd < 0 for slot in self._slots.values()
        ):
            times.append(_POLL)
        return max(0.0, min(times)) if times else None

    def _poll_slot(self, slot: _Slot) -> bool:
        """Handle a process's exit or due action; return whether its state changed."""
        now = time.monotonic()
        if slot.process is not None:
            code = slot.process.exit_code()
            if code is not None:
                self._reap_process(slot, code)
                return True
        if slot.due is None or now < slot.due:
            return False
        slot.due = None
        if slot.phase is Phase.WAITING:
            self._spawn(slot)
        elif slot.phase is Phase.ENDING or slot.hang_reason:
            self._send_next_signal(slot)
        else:
            self._check_progress(slot)
            return False
        return True

    def _check_progress(self, slot: _Slot) -> None:
        """Kill a process that hangs; it is then restarted as after a crash."""
        assert slot.process is not None and slot.hang_watch is not None
        hang = slot.hang_watch.check(slot.process.pid)
        if hang is None:
            slot.due = time.monotonic() + slot.hang_watch.period_s
            return
        slot.hang_reason = hang.reason
        slot.signals = deque([(signal.SIGKILL, self._patience.kill)])
        if hang.can_print_stacks:
            self._on_line(slot.command.label, f'[ERROR] {hang.reason}; the stacks follow')
            slot.signals.appendleft((STACKS_SIGNAL, STACKS_S))
        self._send_next_signal(slot)

    def _begin_stop(self, slot: _Slot, signals: Iterable[tuple[signal.Signals, float]]) -> None:
        slot.due = None
        if slot.process is None:
            slot.phase = Phase.DOWN
            return
        slot.phase = Phase.ENDING
        slot.signals = deque(signals)
        self._send_next_signal(slot)

    def _send_next_signal(self, slot: _Slot) -> None:
        assert slot.process is not None
        if not slot.signals:
            self._report_event(
                ProcessEventKind.STUCK, slot, f'did not exit, process {slot.process.pid}'
            )
            return
        number, seconds = slot.signals.popleft()
        slot.process.signal(number)
        slot.due = time.monotonic() + seconds

    def _spawn(self, slot: _Slot, server: ForkServer | None = None) -> None:
        slot.starts += 1
        slot.due = None
        slot.last_lines.clear()
        slot.ended_hosted.clear()
        slot.hang_reason = ''
        command = slot.command
        variables = {}
        if command.hosted:
            slot.shared_output = SharedOutput(command.label, command.hosted)
            variables = slot.shared_output.variables({**os.environ, **command.environment})
        try:
            if command.hang_timeout_s and sys.platform == 'linux':
                slot.hang_watch = HangWatch(command.hang_timeout_s)
                variables |= slot.hang_watch.variables
            environment = {**command.environment, **variables}
            process = ChildProcess(replace(command, environment=environment), server)
        except OSError as error:
            slot.close_hang_watch()
            slot.phase = Phase.FAILED
            self._report_event(ProcessEventKind.FAILED, slot, f'cannot be started: {error}')
            return
        slot.process = process
        slot.phase = Phase.RUNNING
        slot.started_at = time.monotonic()
        if slot.hang_watch is not None:
            slot.due = slot.started_at + slot.hang_watch.period_s
        self._selector.register(process.output, selectors.EVENT_READ, slot)
        if process.pidfd >= 0:
            self._selector.register(process.pidfd, selectors.EVENT_READ, slot)
        self._report_event(ProcessEventKind.STARTED, slot, f'started, process {process.pid}')

    def _read_output(self, slot: _Slot) -> None:
        process = slot.process
        assert process is not None
        lines, ended = process.read_lines()
        self._forward_lines(slot, lines)
        if ended:
            self._selector.unregister(process.output)
            self._forward_lines(slot, process.close_output())

    def _forward_lines(self, slot: _Slot, lines: list[str]) -> None:
        host = slot.command.label
        shared = slot.shared_output
        for line in lines:
            for each in [HostedOutput(host, line)] if shared is None else shared.read(line):
                if each.kind is None:
                    if each.label == host:
                        slot.last_lines.append(each.text)
                    self._on_line(each.label, each.text)
                    continue
                if each.kind in FINAL_EVENTS:
                    slot.ended_hosted.add(each.label)
                else:
                    slot.ended_hosted.discard(each.label)
                self._on_event(ProcessEvent(each.kind, each.label, slot.command.robot, each.text))

    def _reap_process(self, slot: _Slot, code: int) -> None:
        """Read the remaining output of an exited process, and decide whether to restart it."""
        process = slot.process
        assert process is not None
        if process.output >= 0:
            self._selector.unregister(process.output)
            self._forward_lines(slot, process.last_lines())
        if process.pidfd >= 0:
            self._selector.unregister(process.pidfd)
        process.release()
        slot.close_hang_watch()
        slot.process = None
        slot.exit_code = code
        slot.due = None
        self._apply_restart_policy(slot, code)

    def _apply_restart_policy(self, slot: _Slot, code: int) -> None:
        words = f'hung: {slot.hang_reason}' if slot.hang_reason else _describe_exit(code)
        if slot.phase is Phase.ENDING:
            slot.phase = Phase.DOWN
            self._report_event(ProcessEventKind.ENDED, slot, f'ended ({words})')
        elif code == 0:
            slot.phase = Phase.ENDED
            self._report_event(ProcessEventKind.ENDED, slot, 'exited by itself; not restarted')
        elif code == EXIT_CONFIGURATION:
            slot.phase = Phase.FAILED
            reason = _failure_reason(slot.last_lines)
            self._report_event(
                ProcessEventKind.FAILED, slot, f'not restarted, fix its configuration: {reason}'
            )
        elif self._respawn is None or not slot.command.respawn:
            slot.phase = Phase.ENDED
            self._report_event(ProcessEventKind.DIED, slot, f'died ({words}); not restarted')
        else:
            lived = time.monotonic() - slot.started_at
            slot.deaths = 1 if lived >= self._respawn.healthy_after else slot.deaths + 1
            delay = self._respawn.delay(slot.deaths)
            slot.phase = Phase.WAITING
            slot.due = time.monotonic() + delay
            self._report_event(
                ProcessEventKind.RESTARTING, slot, f'died ({words}); restart in {delay:g} s'
            )

    def _report_event(self, kind: ProcessEventKind, slot: _Slot, text: str) -> None:
        """Report an event of a process, and of the hosted nodes that end with it."""
        command = slot.command
        if kind is not ProcessEventKind.STARTED:
            # The configuration at fault is that of the host.
            shared = (kind, text)
            if kind is ProcessEventKind.FAILED:
                shared = (ProcessEventKind.DIED, f'ended with {command.label}; not restarted')
            for node in command.hosted:
                if node.label not in slot.ended_hosted:
                    self._on_event(ProcessEvent(shared[0], node.label, command.robot, shared[1]))
        self._on_event(ProcessEvent(kind, command.label, command.robot, text))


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
