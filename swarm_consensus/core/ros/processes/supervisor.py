"""
Supervises a swarm's processes: starts, restarts and stops them, and kills those that hang.

One thread owns all processes and does all the work; the methods of `Supervisor` send it requests
and can be called from any thread. It signals only the processes that it started, by process id.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
import os
import queue
import selectors
import signal
import threading
import time

from swarm_consensus.core.ros.processes.child_process import ProcessCommand
from swarm_consensus.core.ros.processes.fork_server import server_for
from swarm_consensus.core.ros.processes.process_slot import ProcessSlot
from swarm_consensus.core.ros.processes.supervision import (
    RESTART_SIGNAL,
    Patience,
    Phase,
    ProcessEvent,
    ProcessState,
    Respawn,
)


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
        self._patience = patience
        self._requests: queue.SimpleQueue[Callable[[], None]] = queue.SimpleQueue()
        self._selector = selectors.DefaultSelector()
        self._slots = {
            command.label: ProcessSlot(
                command, self._selector, respawn, patience, on_line, on_event
            )
            for command in commands
        }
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
                    slot.spawn(server)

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
        with self._changed:
            held = self._changed.wait_for(
                lambda: self._error is not None or holds(self._states), timeout
            )
            self._raise_if_failed()
            return held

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
                self._slots[label].begin_stop(own)

        self._call_in_owner_thread(unwant)
        limit = sum(seconds for _, seconds in signals) + 1.0
        over = (Phase.DOWN, Phase.ENDED, Phase.FAILED)
        if not self.wait(lambda states: all(states[x].phase in over for x in labels), limit):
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
                slot.read_output()
        while True:
            try:
                request = self._requests.get_nowait()
            except queue.Empty:
                break
            request()
        changed = False
        for slot in self._slots.values():
            changed |= slot.poll()
        if changed:
            self._publish_states()

    def _select_timeout_s(self) -> float | None:
        """Return the select timeout in seconds, or None to wait indefinitely."""
        now = time.monotonic()
        times = [slot.due - now for slot in self._slots.values() if slot.due is not None]
        return max(0.0, min(times)) if times else None
