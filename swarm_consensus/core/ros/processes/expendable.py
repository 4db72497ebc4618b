"""A child process for work that may crash, hang or use up the memory, and must not end its node."""

from __future__ import annotations

from collections.abc import Callable, Sequence
import math
import os
from pathlib import Path
import signal
import subprocess
import sys
import time

POLL_S = 0.1
# The robot's own work goes first.
NICENESS = 10


def run_expendable(
    module: str,
    argument: str,
    timeout_s: float,
    is_wanted: Callable[[], bool],
    descriptors: Sequence[int] = (),
) -> int | None:
    """
    Run a module that calls `become_expendable`, and return its exit code.

    :param descriptors: open files that the child inherits.
    :returns: None if it timed out, or was killed because it is no longer wanted.
    """
    deadline_s = time.monotonic() + timeout_s
    with subprocess.Popen([sys.executable, '-m', module, argument], pass_fds=descriptors) as child:
        while (code := child.poll()) is None and is_wanted() and time.monotonic() < deadline_s:
            time.sleep(POLL_S)
        child.kill()
    return None if code == -signal.SIGALRM else code


def become_expendable(timeout_s: float) -> None:
    """Lower the priority of this process, and end it after a time, also if its parent is gone."""
    signal.alarm(math.ceil(timeout_s))
    os.nice(NICENESS)
    # If memory runs out, the kernel ends this process first.
    Path('/proc/self/oom_score_adj').write_text('1000')


def describe_crash(code: int) -> str:
    """Return why a child ended with an exit code other than 0."""
    cause = signal.strsignal(-code) if code < 0 else f'exit code {code}'
    return f'has crashed the runtime, or used up the memory ({cause})'
