"""
Run pytest several times in sequence, with a low-priority run in the background.

Robot tests mostly wait, so CPU-bound tests use the idle time at a low priority. Their output is
printed at the end.

`python build_support/run_tests.py [--beside=ARGUMENTS] ARGUMENTS... [-- MORE...]`: each ARGUMENTS
is one shell word that defines a run; MORE is passed to all runs.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
import os
from pathlib import Path
import shlex
import signal
import subprocess
import sys
import tempfile
import time

# Avoid `python -m pytest`, which would import our launch/ and test/ directories as packages.
PYTEST = str(Path(sys.executable).with_name('pytest'))
BESIDE = '--beside='
# This gives a third of a robot's CPU share. At 19, tests would stall for minutes among many robots.
NICENESS = 5
# Exit code of pytest when no test is selected.
NO_TESTS = 5
LOOK_S = 0.2


class Beside:
    """A low-priority background run whose output is buffered until `finish`."""

    def __init__(self, command: Sequence[str]) -> None:
        self._output = tempfile.TemporaryFile()  # noqa: SIM115 -- read by finish()
        self._process = subprocess.Popen(
            ['nice', '-n', str(NICENESS), *command],
            stdout=self._output,
            stderr=subprocess.STDOUT,
            start_new_session=True,
        )
        # Linux divides CPU time among sessions first (sched(7), autogroups), and robots have their
        # own sessions, so the session's niceness counts, not the process's. Without autogroups, the
        # file is missing or rejects the write.
        with suppress(OSError):
            Path(f'/proc/{self._process.pid}/autogroup').write_text(str(NICENESS))

    def interrupt(self) -> None:
        """Forward Ctrl-C, which does not reach other sessions."""
        if self._process.poll() is None:
            os.killpg(self._process.pid, signal.SIGINT)

    def finish(self) -> int:
        """Print the output until the process exits, and return its exit code."""
        sys.stdout.flush()
        at = 0
        while True:
            ended = self._process.poll() is not None
            # Use pread, because the file offset is shared with the process and must not move.
            while text := os.pread(self._output.fileno(), 65_536, at):
                at += len(text)
                sys.stdout.buffer.write(text)
            sys.stdout.flush()
            if ended:
                return int(self._process.returncode)
            time.sleep(LOOK_S)


def run(command: Sequence[str]) -> int:
    """Run a command, waiting for it even after Ctrl-C, and return its exit code."""
    # Avoid subprocess.call: it kills a child that does not exit immediately, orphaning its robots.
    process = subprocess.Popen(command)
    try:
        return process.wait()
    except KeyboardInterrupt:
        process.wait()
        raise


def main(arguments: Sequence[str]) -> int:
    """Run from the command line; the exit code is 1 when a run failed."""
    # Treat SIGTERM and SIGHUP like Ctrl-C, so that the background run is stopped too.
    for number in (signal.SIGTERM, signal.SIGHUP):
        if signal.getsignal(number) is signal.SIG_DFL:
            signal.signal(number, signal.default_int_handler)
    end = arguments.index('--') if '--' in arguments else len(arguments)
    runs, more = arguments[:end], arguments[end + 1 :]
    besides = []
    try:
        for chosen in runs:
            if chosen.startswith(BESIDE):
                words = shlex.split(chosen.removeprefix(BESIDE))
                besides.append(Beside([PYTEST, *words, *more]))
        codes = [
            run([PYTEST, *shlex.split(chosen), *more])
            for chosen in runs
            if not chosen.startswith(BESIDE)
        ]
        codes += [beside.finish() for beside in besides]
    except KeyboardInterrupt:
        # Each run stops the processes that it started.
        for beside in besides:
            beside.interrupt()
        for beside in besides:
            beside.finish()
        return 130
    return int(any(code not in (0, NO_TESTS) for code in codes))


if __name__ == '__main__':
    sys.exit(main(sys.argv[1:]))
