"""Saves the stacks of all threads of this process, for `swarm report`."""

from __future__ import annotations

import ctypes
from datetime import UTC, datetime
import faulthandler
import os
from pathlib import Path
import shutil
import subprocess
from typing import TextIO

from swarm_consensus.core.ros.processes.ros_home import log_folder

FILES_MAX = 10
# The process is suspended while a tool reads it, so another program must enforce this timeout.
NATIVE_S = 10
# The first installed tool gets the process id. Arguments may hold secrets, and are omitted.
_NATIVE_TOOLS = (
    ('eu-stack', '-p'),
    (
        'gdb',
        '-nx',
        '-batch',
        '--readnever',
        '-iex',
        'set auto-load off',
        '-ex',
        'set print frame-arguments none',
        '-ex',
        'thread apply all bt',
        '-p',
    ),
)
# See prctl(2).
_PR_SET_PTRACER = 0x59616D61


def stack_files() -> list[Path]:
    """Return the saved files of this machine, oldest first."""
    return sorted(_folder().glob('*.txt'))


def save_stacks(title: str) -> Path:
    """
    Write a new file, and delete the oldest ones beyond FILES_MAX.

    :raises OSError: the file cannot be written.
    """
    _folder().mkdir(parents=True, exist_ok=True)
    for old in stack_files()[: 1 - FILES_MAX]:
        old.unlink(missing_ok=True)
    path = _folder() / f'stacks-{datetime.now(UTC):%Y%m%dT%H%M%S.%fZ}-{os.getpid()}.txt'
    with path.open('a') as file:
        print(f'{title}\n\nPython stacks:', file=file, flush=True)
        faulthandler.dump_traceback(file, all_threads=True)
        print('\nNative stacks:', file=file, flush=True)
        _write_native(file)
    return path


def _folder() -> Path:
    return log_folder() / 'swarm-stacks'


def _write_native(file: TextIO) -> None:
    tool = next((each for each in _NATIVE_TOOLS if shutil.which(each[0])), None)
    if tool is None or not shutil.which('timeout'):
        print('none; install elfutils or gdb', file=file)
        return
    pid = os.getpid()
    prctl = ctypes.CDLL(None).prctl
    # Ubuntu lets a child read its parent only with the parent's consent.
    prctl(_PR_SET_PTRACER, ctypes.c_ulong(pid), 0, 0, 0)
    try:
        ended = subprocess.run(
            ['timeout', '--kill-after=1', str(NATIVE_S), *tool, str(pid)],
            stdin=subprocess.DEVNULL,
            stdout=file,
            stderr=file,
            # Both tools would otherwise download symbols.
            env={**os.environ, 'DEBUGINFOD_URLS': ''},
            check=False,
        )
    finally:
        prctl(_PR_SET_PTRACER, ctypes.c_ulong(0), 0, 0, 0)
    if ended.returncode:
        print(f'{tool[0]} ended with the code {ended.returncode}', file=file)
