"""Linux calls that the module `os` lacks in a Python built for an old glibc, such as conda's."""

from __future__ import annotations

import ctypes
import os

_LIBC = ctypes.CDLL(None, use_errno=True)
# glibc has a function only from 2.36. The number is the same on x86-64 and ARM.
_SYS_PIDFD_OPEN = 434
_MFD_CLOEXEC = 1


def pidfd_open(pid: int) -> int:
    """Return a descriptor that becomes readable when the process exits; raise OSError."""
    return _checked(_LIBC.syscall(*map(ctypes.c_long, (_SYS_PIDFD_OPEN, pid, 0))))


def memfd_create(name: str) -> int:
    """Return the descriptor of a new file in memory; raise OSError."""
    return _checked(_LIBC.memfd_create(name.encode(), _MFD_CLOEXEC))


def _checked(descriptor: int) -> int:
    if descriptor < 0:
        number = ctypes.get_errno()
        raise OSError(number, os.strerror(number))
    return descriptor
