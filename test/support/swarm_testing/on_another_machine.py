"""
Takes another machine id and an empty shared memory, and then runs a module as `python -m` would.

Usage: `python -m swarm_testing.on_another_machine FILE MODULE [ARGUMENT ...]`, where FILE holds the
id. Fast DDS takes a peer with its own id for a local one, and would not reach it by the network.
Unlike `unshare`, this module can be forked (forked.py).
"""

from __future__ import annotations

import ctypes
import os
from pathlib import Path
import runpy
import subprocess
import sys

CLONE_NEWNS = 0x20000
MACHINE_ID = '/etc/machine-id'

if __name__ == '__main__':
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS):
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    subprocess.run(['mount', '--make-rprivate', '/'], check=True)
    subprocess.run(['mount', '-t', 'tmpfs', 'tmpfs', '/dev/shm'], check=True)
    if Path(MACHINE_ID).exists():
        subprocess.run(['mount', '--bind', sys.argv[1], MACHINE_ID], check=True)
    del sys.argv[:2]
    runpy.run_module(sys.argv[0], run_name='__main__', alter_sys=True)
