"""
Nodes that run as threads in the process of another node, their host.

Each hosted node has its own thread, executor and ROS arguments. If it fails, it alone is destroyed
and created again, by the rules of the supervisor, while its host keeps running. All nodes end when
the host ends.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import ExitStack
from functools import partial
import gc
import os
from pathlib import Path
import sys
import threading
import time
import traceback

import msgspec

from swarm_consensus.core.base.reasons import CANNOT_START
from swarm_consensus.core.ros.context import make_executor
from swarm_consensus.core.ros.executor import PERMANENT_START_ERRORS, run, spin, spin_until_left
from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.processes.hosted import HostedNode, report
from swarm_consensus.core.ros.processes.supervision import (
    EXIT_CONFIGURATION,
    ProcessEventKind,
    Respawn,
)

# A model that does not return must not delay the exit or restart of its host any longer.
END_WAIT_S = 3.0


class NodeThread:
    """
    Runs a hosted node until `stop`, and restarts it after a failure.

    :param build: creates the node.
    :param respawn: restart policy; None disables restarts.
    """

    def __init__(
        self, label: str, build: Callable[[], ManagedNode], respawn: Respawn | None
    ) -> None:
        self._build_node = build
        self._respawn = respawn
        self._report = partial(report, label)
        self._stopping = threading.Event()
        # Guards `_interrupt`, which must not reach an executor that is shut down.
        self._lock = threading.Lock()
        self._interrupt: Callable[[], object] | None = None
        self._thread = threading.Thread(target=self._supervise, name=label, daemon=True)

    @property
    def running(self) -> bool:
        """Whether the thread has started and not ended."""
        return self._thread.is_alive()

    def start(self) -> None:
        """Start the thread."""
        self._thread.start()

    def stop(self) -> None:
        """Ask the node to shut down, without waiting."""
        with self._lock:
            self._stopping.set()
            if self._interrupt is not None:
                self._interrupt()

    def join(self, deadline: float) -> None:
        """Wait for the node to end, at most until a time of the monotonic clock."""
        if self.running:
            self._thread.join(max(0.0, deadline - time.monotonic()))
        if self.running:
            self._report(f'[WARN] still busy {END_WAIT_S:g} s after shutdown; the process ends now')

    def _supervise(self) -> None:
        deaths = 0
        while not self._stopping.is_set():
            self._report(f'started, process {os.getpid()}', ProcessEventKind.STARTED)
            began = time.monotonic()
            try:
                code, reason = self._run_node()
            except Exception as error:  # noqa: BLE001 -- reported; the host must go on
                self._report(traceback.format_exc().rstrip())
                code = 1
                reason = type(error).__name__
            reason = ' '.join(reason.split())
            if self._stopping.is_set():
                return
            if code == 0:
                self._report('exited by itself; not restarted', ProcessEventKind.ENDED)
                return
            if code == EXIT_CONFIGURATION:
                text = f'not restarted, fix its configuration: {reason}'
                self._report(text, ProcessEventKind.FAILED)
                return
            if self._respawn is None:
                self._report(f'died ({reason}); not restarted', ProcessEventKind.DIED)
                return
            deaths = 1 if time.monotonic() - began >= self._respawn.healthy_after else deaths + 1
            delay = self._respawn.delay(deaths)
            self._report(f'died ({reason}); restart in {delay:g} s', ProcessEventKind.RESTARTING)
            # Reference cycles keep the old node and its model. The oldest generation is rarely
            # collected, and the objects of the start are frozen, which keeps this pause short.
            gc.collect()
            self._stopping.wait(delay)

    def _run_node(self) -> tuple[int, str]:
        """Run the node once; return the exit code that its process would have, and the reason."""
        with ExitStack() as cleanup:
            node = None
            ended = threading.Event()
            try:
                node = self._build_node()
                cleanup.callback(node.destroy_node)
                executor = make_executor()
                cleanup.callback(executor.shutdown)
                cleanup.callback(node.end)
                executor.add_node(node)
                node.call_after_shutdown(ended.set)
                if node.autostart and not self._stopping.is_set():
                    node.start()
            except PERMANENT_START_ERRORS as error:
                reason = CANNOT_START.format(reason=error)
                self._report(reason)
                return EXIT_CONFIGURATION if node is None else node.exit_code or 1, reason
            self._set_stop_callback(partial(executor.create_task, ended.set))
            cleanup.callback(self._set_stop_callback, None)
            if not self._stopping.is_set():
                spin(executor, ended, f'{node.get_name()} executor')
            spin_until_left(executor, node)
        return node.exit_code, node.failure

    def _set_stop_callback(self, interrupt: Callable[[], object] | None) -> None:
        with self._lock:
            self._interrupt = interrupt


def hosted_by_command_line() -> list[HostedNode]:
    """Return the nodes in the arguments of `host_arguments`."""
    return msgspec.json.decode(Path(sys.argv[1]).read_bytes(), type=list[HostedNode])


class NodeThreads:
    """
    The hosted nodes of this process.

    :param node_class: returns the class of a node, in its thread.
    """

    def __init__(
        self,
        nodes: Sequence[HostedNode],
        node_class: Callable[[HostedNode], Callable[..., ManagedNode]],
    ) -> None:
        def build(node: HostedNode) -> ManagedNode:
            return node_class(node)(cli_args=list(node.arguments), use_global_arguments=False)

        respawn = None if '--no-respawn' in sys.argv else Respawn()
        self._threads = [NodeThread(node.label, partial(build, node), respawn) for node in nodes]

    def start(self) -> None:
        """Start the nodes."""
        for thread in self._threads:
            thread.start()

    def stop(self) -> None:
        """End the nodes, and wait a bounded time for them."""
        for thread in self._threads:
            thread.stop()
        deadline = time.monotonic() + END_WAIT_S
        for thread in self._threads:
            thread.join(deadline)

    def run_host(self, build: Callable[[], ManagedNode]) -> int:
        """Run the host, which starts and stops the nodes; return its exit code."""
        code = run(build)
        if any(thread.running for thread in self._threads):
            # Unloading the libraries under a running model would crash the process.
            os._exit(code)
        return code
