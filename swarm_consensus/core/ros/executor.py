"""
Startup, spinning and shutdown of a node process, shared by all nodes.

Each process has one executor, in the main thread. A signal only asks the loop to stop, so nothing
is torn down during a callback, and the process exits with code 0. A startup failure prints one
sentence to stderr, without a traceback, and exits with code 2 (1 if a restart may help). An
exception from a callback is a broken invariant and ends the process with a traceback.
"""

from __future__ import annotations

import atexit
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from functools import partial
import gc
import os
import signal
import sys
import threading
from typing import TYPE_CHECKING, Any, NoReturn

import rclpy
from rclpy.exceptions import NameValidationException
from rclpy.impl.implementation_singleton import rclpy_implementation
from rclpy.signals import SignalHandlerOptions

from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.base.parameter import Parameter
from swarm_consensus.core.base.reasons import CANNOT_START
from swarm_consensus.core.ros.context import SPIN_PERIOD, init_ros, make_executor
from swarm_consensus.core.ros.exit_deadline import ExitDeadline, skip_cleanup
from swarm_consensus.core.ros.host_addresses import cyclone_with_loopback
from swarm_consensus.core.ros.managed import EXIT_CONFIGURATION, ManagedNode, StartError
from swarm_consensus.core.ros.node_log import bounded_log
from swarm_consensus.core.ros.patches.catalog import UnknownPatchError
from swarm_consensus.core.ros.patches.interface_imports import import_type_support_alone
from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_consensus.core.ros.processes.installation import warn_of_hidden_numpy
from swarm_consensus.core.ros.processes.progress import PROGRESS
from swarm_consensus.core.ros.processes.receive_watch import ReceiveWatch
from swarm_consensus.core.ros.processes.shared_memory import SegmentWatch, resume_udp
from swarm_consensus.core.ros.processes.stacks import save_stacks
from swarm_consensus.core.ros.processes.supervision import RESTART_SIGNAL
from swarm_consensus.core.ros.processes.watchdog_timer import Watchdog, WatchdogTimer
from swarm_consensus.core.ros.sockets.descriptors import open_descriptors
from swarm_consensus.core.ros.stall_watch import StallWatch
from swarm_consensus.core.settings.given_parameters import why_unreadable

if TYPE_CHECKING:
    from rclpy.executors import Executor

# Polling period while a node finishes its pending work before exiting.
LEAVE_PERIOD = 0.05  # s
# Errors that a restart does not fix.
PERMANENT_START_ERRORS = (StartError, NameValidationException, UnknownPatchError)


def init_ros_for_node(args: Sequence[str] | None = None, **options: Any) -> None:
    """
    Call `init_ros` for a node, whose arguments may name parameter files.

    :param args: command line with ROS arguments; None uses that of the process.
    :raises StartError: a parameter file cannot be read; the message says where and why.
    """
    import_type_support_alone()
    try:
        with bounded_log() as further:
            init_ros(
                is_node=True, args=[*(sys.argv if args is None else args), *further], **options
            )
    except rclpy_implementation.RCLError as error:
        if 'parse params file' not in str(error):
            raise
        raise StartError(why_unreadable(str(error))) from None


def spin(executor: Executor, stop: threading.Event, name: str = 'executor') -> None:
    """
    Run callbacks until `stop` is set or the context is shut down.

    :param name: names this thread in the log if it hangs.
    """
    turns = 0
    with PROGRESS.watching(name, lambda: turns, wake=lambda: executor.create_task(lambda: None)):
        while not stop.is_set() and rclpy.ok():
            executor.spin_once(timeout_sec=SPIN_PERIOD)
            turns += 1


def spin_until_left(executor: Executor, node: ManagedNode) -> None:
    """Run callbacks until the node has finished its pending work, which it keeps brief."""
    # The progress checks may have ended already.
    with PROGRESS.slow_work():
        has_left = node.leave()
        while not has_left() and rclpy.ok():
            executor.spin_once(timeout_sec=LEAVE_PERIOD)


class StopOnSignal:
    """
    Sets an event immediately on SIGINT and SIGTERM, even if the main thread is in native code.

    Python runs signal handlers only between bytecodes, and the executor may stay in C++ for a
    second. The C handler writes to a wake-up pipe instead, which a helper thread reads. Create this
    object in the main thread.

    :ivar event: the stop event; other code may set it too.
    :ivar signalled: whether a signal was received.
    :ivar is_restart: whether that was RESTART_SIGNAL.
    """

    def __init__(self) -> None:
        self.event = threading.Event()
        self.signalled = False
        self.is_restart = False
        self._wake: Callable[[], object] = lambda: None
        self._lock = threading.Lock()
        self._read, self._write = os.pipe()
        os.set_blocking(self._write, False)
        signal.set_wakeup_fd(self._write, warn_on_full_buffer=False)
        for number in (signal.SIGINT, signal.SIGTERM, RESTART_SIGNAL):
            # The pipe is written only if a Python handler is installed.
            signal.signal(number, lambda *_: None)
        # The parent may have blocked these signals until now (processes/child_process.py).
        signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGINT, signal.SIGTERM})
        threading.Thread(target=self._read_signals, name='signals', daemon=True).start()

    def set_wake_callback(self, wake: Callable[[], object]) -> None:
        """Also call `wake` from the signal thread when a signal arrives."""
        with self._lock:
            self._wake = wake

    def close(self) -> None:
        """Ignore further signals, because the process is exiting."""
        with self._lock:
            self._wake = lambda: None
        signal.set_wakeup_fd(-1)
        os.close(self._write)  # stops the thread, which closes the other end

    def _read_signals(self) -> None:
        # Launchers often send SIGINT twice and then SIGTERM; treat them all the same.
        while numbers := os.read(self._read, 64):
            with self._lock:
                self.signalled = True
                self.is_restart |= RESTART_SIGNAL in numbers
                self.event.set()
                self._wake()
        os.close(self._read)


def _wants_help(arguments: Sequence[str] | None = None) -> bool:
    """
    Return whether a command line asks for help, ignoring anything after --ros-args.

    :param arguments: command line including ROS arguments; None uses `sys.argv`.
    """
    for argument in sys.argv if arguments is None else arguments:
        if argument == '--ros-args':
            return False
        if argument in ('-h', '--help'):
            return True
    return False


def node_main(
    build: Callable[[], ManagedNode],
    name: str,
    about: str | None,
    parameters: Iterable[Parameter],
    arguments: Sequence[str] | None = None,
) -> int:
    """
    Handle --help or run a node (see `run`), and return the exit code.

    :param name: name of the executable.
    :param about: docstring of the node's module.
    :param parameters: parameters that the node declares.
    """
    if _wants_help(arguments):
        from swarm_consensus.core.ros.usage import usage

        print(usage(name, about, parameters))
        return 0
    return run(build, arguments)


def run(build: Callable[[], ManagedNode], arguments: Sequence[str] | None = None) -> int:
    """
    Run one node until it is asked to stop.

    :param build: creates the node; called after rclpy.init.
    :param arguments: command line with ROS arguments; None uses that of the process.
    :return: exit code: 0 after a signal or a `shutdown` transition; 2 for a failure that a restart
        does not fix; 1 for any other startup failure. If the node requests a restart, the process
        re-executes itself and this function does not return.
    """
    stop = StopOnSignal()
    warn_of_hidden_numpy()
    PROGRESS.connect()
    deadline = ExitDeadline()
    code = 1
    try:
        code, restart_requested = _run_node(build, arguments, stop, deadline)
        # Reference cycles keep the node and its DDS participant alive. Collect them before Python
        # exits, because leftover DDS threads occasionally crash the process.
        gc.collect()
    finally:
        # The caller may have more work, so restart the deadline at exit, when libraries are
        # unloaded.
        deadline.cancel()
        atexit.register(deadline.start, code)
    if restart_requested and not stop.signalled:
        _reexecute_process()
    skip_cleanup(code)
    return code


def _run_node(
    build: Callable[[], ManagedNode],
    arguments: Sequence[str] | None,
    stop: StopOnSignal,
    deadline: ExitDeadline,
) -> tuple[int, bool]:
    """Run one node until it stops; return the exit code and whether to restart."""
    node = None
    executor = None
    spinning = False
    resume_udp()
    try:
        with cyclone_with_loopback():
            init_ros_for_node(arguments, signal_handler_options=SignalHandlerOptions.NO)
            node = build()
        executor = make_executor()
        # An empty task wakes spin_once in both executors; wake() works in neither.
        stop.set_wake_callback(lambda: executor.create_task(lambda: None))
        executor.add_node(node)
        # A node that hangs without being asked to stop counts as failed, so launchers restart it.
        node.call_before_release(lambda: deadline.start(node.exit_code or int(not stop.signalled)))
        node.call_after_shutdown(stop.event.set)
        if node.autostart and not stop.event.is_set():
            node.start()
        restart = partial(executor.create_task, _restart_blocked, node, stop, deadline)
        blocked = partial(_report_blocked, node.get_fully_qualified_name(), restart)
        receiving = ReceiveWatch(node.context.get_domain_id(), blocked)
        with tamed_garbage_collector():
            spinning = True
            with _run_watchdogs(node, executor, receiving):
                spin(executor, stop.event)
            node.is_restarted = stop.is_restart
            spin_until_left(executor, node)
    except (*PERMANENT_START_ERRORS, rclpy_implementation.RCLError) as error:
        if spinning:
            raise
        print(CANNOT_START.format(reason=error), file=sys.stderr, flush=True)
        if node is not None:
            return node.exit_code or 1, False
        is_permanent = not isinstance(error, rclpy_implementation.RCLError)
        return EXIT_CONFIGURATION if is_permanent else 1, False
    finally:
        stop.close()
        if node is not None:
            node.end()
        if executor is not None:
            executor.shutdown()
        if node is not None:
            destroy_last_node(node)
        rclpy.try_shutdown()
    return node.exit_code, node.restart_requested


@contextmanager
def _run_watchdogs(
    node: ManagedNode, executor: Executor, receiving: ReceiveWatch
) -> Iterator[None]:
    """Run the progress check and the watchdogs of DDS, to which the node reacts in its executor."""
    watchdogs: list[Watchdog] = [
        StallWatch(partial(executor.create_task, node.on_stall)),
        receiving,
    ]
    segments = SegmentWatch(partial(executor.create_task, node.restart_or_log_error))
    if segments.has_segments:
        watchdogs.append(segments)
    if PROGRESS.timeout_s:
        watchdogs.append(PROGRESS)
    with closing(segments), closing(WatchdogTimer(watchdogs)):
        yield


def _report_blocked(name: str, restart: Callable[[str], object], reason: str) -> None:
    """Save the stacks in the watchdog's thread, since the executor may hang too."""
    try:
        # No progress is reported meanwhile.
        with PROGRESS.slow_work():
            saved = f'its stacks are in {save_stacks(f"{name}: {reason}")}'
    except OSError as error:
        saved = f'its stacks cannot be saved: {error}'
    restart(f'{reason} ({saved})')


def _restart_blocked(
    node: ManagedNode, stop: StopOnSignal, deadline: ExitDeadline, reason: str
) -> None:
    """Deactivate and restart a node without destroying its DDS entities, which would hang."""
    if node.can_restart:
        deadline.start(1)
        node.call_before_release(lambda: os._exit(0) if stop.signalled else _reexecute_process())
    node.restart_or_log_error(reason)


def _reexecute_process() -> NoReturn:
    """
    Restart by re-executing the same program in this process.

    Calling rclpy.init again is not enough, because Fast DDS caches its network information.
    """
    # Block signals until the new program can handle them (StopOnSignal).
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT, signal.SIGTERM})
    sys.stdout.flush()
    sys.stderr.flush()
    # Fast DDS opens its sockets without close-on-exec.
    for descriptor in set(open_descriptors()) - {0, 1, 2}:
        with suppress(OSError):  # closed meanwhile
            os.set_inheritable(descriptor, False)
    # This report stays in force while the new program imports its modules.
    with PROGRESS.slow_work():
        os.execv(sys.executable, [sys.executable, *sys.orig_argv[1:]])  # noqa: S606
