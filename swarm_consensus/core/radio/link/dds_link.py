"""
The private link: frames on a DDS participant of their own, which a relay process holds.

A second participant in the node's process would not do. A process has one middleware, which may be
no DDS at all. Fast DDS also has one default profile in a process, and reads the host's addresses
only once. The relay has its own of each, and restarts alone when the host gets a new address.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence
from contextlib import ExitStack, closing, suppress
import os
import select
import socket
import subprocess
import sys
import threading
import time

import msgspec

from swarm_consensus.core.base.backoff import Backoff
from swarm_consensus.core.loop.values.events import Arrival
from swarm_consensus.core.radio.link.arrivals import Reaches, arrivals
from swarm_consensus.core.radio.link.relay_protocol import (
    EXIT_NEW_ADDRESS,
    QUEUES,
    READY,
    SEPARATOR,
    WARNING,
    message_bytes_max,
)
from swarm_consensus.core.radio.link.settings import LinkSettings
from swarm_consensus.core.radio.wire.frame import Frame, direct_receiver
from swarm_consensus.core.ros.processes.hang_watch import STACKS_S, HangWatch
from swarm_consensus.core.ros.processes.progress import PROGRESS, STACKS_SIGNAL
from swarm_consensus.core.ros.processes.watchdog_timer import WatchdogTimer
from swarm_consensus.core.ros.serialized import frame_to_serialized

_RELAY = 'swarm_consensus.core.radio.link.dds_relay'
# The kernel grants at most twice net.core.wmem_max, which by default holds 180 full packets.
_QUEUE_BYTES = 1 << 20
# A robot also works without its link, so it waits only this long for it.
START_S = 20.0
END_S = 2.0
# A relay that takes no frames for this long is replaced.
STUCK_S = 5.0
RETRY_S_MIN = 0.5
RETRY_S_MAX = 8.0


class DdsLink:
    """
    A `FrameLink` that keeps a relay process running.

    :raises ValueError: the kernel's socket buffers cannot hold the largest frame.
    """

    def __init__(self, settings: LinkSettings, reaches: Reaches | None = None) -> None:
        self._settings = settings
        self._reaches = reaches
        self._buffer = memoryview(bytearray(message_bytes_max(settings.frame_bytes_max)))
        # The relay's ends stay open here, so the sockets outlast a relay.
        pairs = [_socket_pair(len(self._buffer)) for _ in range(1 + QUEUES)]
        self._outgoing, *self._queues = (ours for ours, _ in pairs)
        self._relay_sockets = [theirs for _, theirs in pairs]
        # The queues that the next `take` reads: after a wait, only those with frames.
        self._readable = self._queues
        self._alarm = os.eventfd(0, os.EFD_NONBLOCK | os.EFD_CLOEXEC)
        self._alarm_lock = threading.Lock()
        self._full_since_s: float | None = None
        self._problem = 'the DDS link has not started yet'
        self._warning = ''
        # The reason of the last restart, until `problems` has returned it.
        self._unreported: deque[str] = deque(maxlen=1)
        self._started = threading.Event()
        self._closed = threading.Event()
        self._relay: subprocess.Popen[bytes] | None = None
        self._supervisor_thread = threading.Thread(
            target=self._supervise_relay, name='link', daemon=True
        )
        self._supervisor_thread.start()
        self._started.wait(START_S)

    def send(self, frames: Sequence[Frame]) -> None:
        """Pass frames to the relay; they are lost if it does not keep up."""
        for frame in frames:
            receiver = direct_receiver(frame.header).encode()
            try:
                self._outgoing.send(receiver + SEPARATOR + frame_to_serialized(*frame))
            except BlockingIOError:
                self._record_overflow()
            else:
                self._full_since_s = None

    def _record_overflow(self) -> None:
        now_s = time.monotonic()
        relay = self._relay
        if self._full_since_s is None or self._problem:
            self._full_since_s = now_s
        elif now_s - self._full_since_s > STUCK_S and relay is not None:
            relay.kill()

    def wait(self, timeout_s: float) -> None:
        """Block until a frame arrives, `wake` is or was called, or the timeout expires."""
        # Unlike poll, select has a timeout finer than a millisecond.
        waited: list[socket.socket | int] = [*self._queues, self._alarm]
        ready = select.select(waited, (), (), timeout_s)[0]
        if self._alarm in ready:
            os.eventfd_read(self._alarm)
        self._readable = [queue for queue in self._queues if queue in ready]

    def wake(self) -> None:
        """Interrupt the current wait, or else the next one."""
        with self._alarm_lock:
            if not self._closed.is_set():
                os.eventfd_write(self._alarm, 1)

    def take(self, count_max: int) -> list[Arrival]:
        """Return the available frames, most urgent first."""
        taken: list[bytes] = []
        readable = self._readable
        self._readable = self._queues
        for queue in readable:
            try:
                while len(taken) < count_max:
                    taken.append(bytes(self._buffer[: queue.recv_into(self._buffer)]))
            except BlockingIOError:
                continue
        return arrivals(taken, self._reaches)

    def discard_received(self) -> None:
        """Drop the frames that have arrived so far."""
        for queue in self._queues:
            with suppress(BlockingIOError):
                while True:
                    queue.recv(1)

    def problems(self) -> tuple[str, ...]:
        """Return why the relay is down or has restarted since the last call, or its warning."""
        problem = self._unreported.popleft() if self._unreported else self._problem
        problem = problem or self._warning
        return (problem,) if problem else ()

    def destroy(self) -> None:
        """End the relay, after it has published the remaining frames."""
        with self._alarm_lock:
            self._closed.set()
            os.close(self._alarm)
        self._outgoing.shutdown(socket.SHUT_WR)
        self._supervisor_thread.join(END_S)
        if self._relay is not None:
            self._relay.kill()
        self._supervisor_thread.join()
        for each in (self._outgoing, *self._queues, *self._relay_sockets):
            each.close()

    def _supervise_relay(self) -> None:
        """Run one relay after another until the link is closed."""
        backoff_s = Backoff(RETRY_S_MIN, RETRY_S_MAX)
        while not self._closed.is_set():
            began_s = time.monotonic()
            try:
                code, reason = self._run_relay()
            except OSError as error:
                code = 1
                reason = str(error)
            self._problem = f'the DDS link is down and restarts: {reason}'
            # A restart may be over before the next status, and must be reported all the same.
            self._unreported.append(self._problem)
            self._started.set()
            if code == EXIT_NEW_ADDRESS or time.monotonic() - began_s > RETRY_S_MAX:
                backoff_s.reset()
            self._closed.wait(backoff_s.delay)
            backoff_s.double()

    def _run_relay(self) -> tuple[int, str]:
        """Return the exit code of a relay, and why it has ended."""
        descriptors = [each.fileno() for each in self._relay_sockets]
        watchdog = None
        with ExitStack() as stack:
            # The relay has the timeout of its node.
            watch = HangWatch(PROGRESS.timeout_s) if PROGRESS.timeout_s else None
            if watch is not None:
                stack.callback(watch.close)
            relay = subprocess.Popen(  # noqa: S603 -- this package's own module
                [sys.executable, '-P', '-m', _RELAY, *map(str, descriptors)],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                pass_fds=descriptors,
                env=None if watch is None else os.environ | watch.variables,
                # Ctrl-C in a terminal must not end the link before the robot has left.
                start_new_session=True,
            )
            self._relay = stack.enter_context(relay)
            if watch is not None:
                watchdog = _RelayWatchdog(watch, relay)
                stack.enter_context(closing(WatchdogTimer([watchdog])))
            assert relay.stdin is not None and relay.stdout is not None
            relay.stdin.write(msgspec.json.encode(self._settings))
            relay.stdin.close()
            reason = ''
            for line in relay.stdout:
                reason = line.decode(errors='replace').strip()
                if reason == READY:
                    reason = ''
                    self._problem = ''
                    self._warning = ''
                    self._started.set()
                elif reason.startswith(WARNING):
                    self._warning = reason.removeprefix(WARNING)
                    reason = ''
        code = relay.returncode
        if watchdog is not None and watchdog.hang_reason:
            return code, f'its process hung: {watchdog.hang_reason}'
        how = f'was terminated by signal {-code}' if code < 0 else f'has exited with code {code}'
        return code, reason if reason and code > 0 else f'its process {how}'


class _RelayWatchdog:
    """Kills a relay that hangs. It needs a timer of its own, since it waits for the stacks."""

    def __init__(self, watch: HangWatch, relay: subprocess.Popen[bytes]) -> None:
        self.period_s = watch.period_s
        self.hang_reason = ''
        self._watch = watch
        self._relay = relay

    def check(self) -> None:
        if (hang := self._watch.check(self._relay.pid)) is None:
            return
        self.hang_reason = hang.reason
        if hang.can_print_stacks:
            self._relay.send_signal(STACKS_SIGNAL)
            time.sleep(STACKS_S)
        self._relay.kill()


def _socket_pair(message_bytes: int) -> tuple[socket.socket, socket.socket]:
    """Return our end, which never blocks, and that of the relay."""
    pair = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    for each in pair:
        each.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, _QUEUE_BYTES)
    if pair[0].getsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF) < 2 * message_bytes:
        for each in pair:
            each.close()
        raise ValueError(
            'frame_bytes_max is too large for the socket buffers of this machine: lower it, or '
            f'run `sysctl -w net.core.wmem_max={message_bytes}`'
        )
    pair[0].setblocking(False)
    return pair
