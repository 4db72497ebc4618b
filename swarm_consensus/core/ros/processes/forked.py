"""
Code that runs inside the fork server: preloads modules and turns each fork into a program.

No thread may be started and no ROS library loaded before a fork. Threads are not copied, and these
libraries start threads as soon as they are loaded.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
import ctypes
import gc
import importlib
import io
import json
import os
from pathlib import Path
import runpy
import signal
import socket
import sys
from typing import Any, TextIO

from swarm_consensus.core.ros.patches.interface_imports import import_type_support_alone

_PR_SET_PDEATHSIG = 1
_REQUEST_BYTES = 1 << 20

# Modules that nodes need and that load no ROS code other than generated Python.
PRELOADED = (
    # These come first, because `ros.node` would make them lazy, and the forks would share nothing.
    'swarm_consensus.msg',
    'swarm_consensus.srv',
    'swarm_consensus.action',
    'std_msgs.msg',
    'swarm_consensus.core.loop.robot',
    'swarm_consensus.core.loop.driver',
    'swarm_consensus.core.loop.recording',
    'swarm_consensus.core.settings.consensus_parameters',
    'swarm_consensus.core.settings.given_parameters',
    'swarm_consensus.core.ros.processes.middleware',
    'swarm_consensus.core.decide.policy.settings',
    'swarm_consensus.core.ros.node.consensus_settings',
    'swarm_consensus.core.ros.convert',
    'ament_index_python',
    'diagnostic_msgs.msg',
    'lifecycle_msgs.msg',
    'lifecycle_msgs.srv',
    'rcl_interfaces.msg',
    'rcl_interfaces.srv',
    'rosgraph_msgs.msg',
    'service_msgs.msg',
    'type_description_interfaces.msg',
    'type_description_interfaces.srv',
    'unique_identifier_msgs.msg',
)


def serve(descriptor: int) -> Callable[[], object]:
    """
    Fork a process for each request, until the client disconnects.

    :param descriptor: file descriptor of the request socket.
    :return: in each fork, the program to run; in the server, a no-op.
    """
    # Imported objects are permanent, and collecting them would take a tenth of the time.
    gc.disable()
    for name in PRELOADED:
        importlib.import_module(name)
    import_type_support_alone()
    gc.freeze()
    with socket.socket(fileno=descriptor) as requests:
        while True:
            data, descriptors, _, _ = socket.recv_fds(requests, _REQUEST_BYTES, 2)
            if not data:
                return lambda: None
            process = _fork()
            if process is None:
                break
            for each in descriptors:
                os.close(each)
            requests.send(process)
    # The imported objects are frozen, so collections skip them and copy fewer pages.
    gc.enable()
    return _set_up_fork(json.loads(data), *descriptors)


def _fork() -> bytes | None:
    """
    Fork into a new session; return the PID in the parent (empty on failure), None in the child.

    The intermediate process exits immediately, so that the subreaper becomes the parent.
    """
    told, tell = os.pipe()
    between = os.fork()
    if between:
        os.close(tell)
        process = os.read(told, 32)
        os.close(told)
        os.waitpid(between, 0)
        return process
    try:
        if os.fork():
            os._exit(0)
    except OSError:
        os._exit(1)
    os.setsid()
    os.write(tell, b'%d' % os.getpid())
    os.close(tell)
    os.close(told)
    return None


def _set_up_fork(request: dict[str, Any], output: int, go: int) -> Callable[[], object]:
    """Set up the fork like a newly started process, and return the program to run."""
    if not os.read(go, 1):
        sys.exit(0)  # the client has exited or cancelled the start
    os.close(go)
    for descriptor in (1, 2):
        os.dup2(output, descriptor)
    os.close(output)
    # The server's streams cache properties of its own output, such as being seekable.
    sys.stdout = _unbuffered_stream(1, like=sys.stdout)
    sys.stderr = _unbuffered_stream(2, like=sys.stderr)
    ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, signal.SIGKILL, 0, 0, 0)
    if os.getppid() != request['parent']:  # the parent died before the prctl call
        os.kill(os.getpid(), signal.SIGKILL)
    signal.signal(signal.SIGINT, signal.default_int_handler)
    signal.pthread_sigmask(signal.SIG_SETMASK, request['blocked'])
    os.chdir(request['folder'])
    os.environ.clear()
    os.environ.update(request['environment'])
    arguments = request['arguments']
    _set_process_title(arguments)
    sys.orig_argv = arguments
    sys.argv = arguments[2:]
    return lambda: _run_module(arguments[2])


def _run_module(name: str) -> None:
    """Run a module as `python -m` does, but without a traceback if it is stopped."""
    try:
        runpy.run_module(name, run_name='__main__', alter_sys=True)
    except KeyboardInterrupt:
        # The supervisor stops programs with SIGINT, also those that are still importing.
        sys.exit(128 + signal.SIGINT)


def _unbuffered_stream(descriptor: int, like: TextIO) -> TextIO:
    """Return a stdout or stderr stream as Python creates it with PYTHONUNBUFFERED."""
    raw = io.FileIO(descriptor, 'w', closefd=False)
    return io.TextIOWrapper(raw, like.encoding, like.errors, write_through=True)


def _set_process_title(arguments: Sequence[str]) -> None:
    """Set the command line that `ps` shows, truncated to the available space."""
    status = Path('/proc/self/stat').read_text()
    # Fields 48 and 49 are the start and end of the command line in memory. Field 2, the name, may
    # contain any character.
    begin, end = map(int, status.rpartition(')')[2].split()[45:47])
    room = end - begin - 1
    text = b'\0'.join(map(os.fsencode, arguments))[:room]
    if begin:
        ctypes.memmove(begin, text.ljust(room, b'\0'), room)
