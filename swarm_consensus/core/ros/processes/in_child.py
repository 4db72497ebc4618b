"""Calls a function in a fork, so that the modules that it imports do not stay in memory."""

from __future__ import annotations

from collections.abc import Callable
import os
import pickle
import signal
import sys
import traceback
from typing import TypeVar

T = TypeVar('T')


def in_child(work: Callable[[], T]) -> T:
    """
    Return the result of `work`, which must be picklable. Call this before any thread is started.

    :raises ChildProcessError: the child raised an exception, which it has printed, or was killed.
    """
    _flush()
    read, write = os.pipe()
    child = os.fork()
    if not child:
        code = 1
        try:
            os.close(read)
            with open(write, 'wb') as pipe:
                pickle.dump(work(), pipe)
            code = 0
        except (KeyboardInterrupt, BrokenPipeError):
            pass  # the parent is ending too
        except BaseException:  # noqa: BLE001 -- the child must not return to the caller
            traceback.print_exc()
        finally:
            try:
                _flush()
            finally:
                os._exit(code)
    os.close(write)
    try:
        with open(read, 'rb') as pipe:
            # Do not wait for the end of the pipe: `work` may have forked a lasting process.
            result: T = pickle.load(pipe)  # noqa: S301 -- written by our own fork
    except (EOFError, pickle.UnpicklingError):
        code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
        how = f'exit code {code}' if code >= 0 else f'signal {-code}'
        raise ChildProcessError(f'process {child} ended with {how}') from None
    except BaseException:
        os.kill(child, signal.SIGKILL)
        os.waitpid(child, 0)
        raise
    os.waitpid(child, 0)
    return result


def _flush() -> None:
    sys.stdout.flush()
    sys.stderr.flush()
