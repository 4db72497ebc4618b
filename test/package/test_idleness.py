"""The check for idle threads rejects a busy loop and a polling loop."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
import subprocess
import sys

import pytest
from swarm_testing.idleness import assert_idle, threads_of, wait_until_asleep

pytestmark = pytest.mark.slow


@contextmanager
def looping(statement: str) -> Iterator[set[Path]]:
    code = f'import time\nprint()\nwhile True: {statement}'
    with subprocess.Popen([sys.executable, '-SEuc', code], stdout=subprocess.PIPE) as child:
        try:
            child.stdout.readline()
            yield threads_of(child.pid)
        finally:
            child.kill()


def test_busy_loop_is_rejected() -> None:
    with looping('pass') as threads, pytest.raises(AssertionError, match='never sleeps'):
        wait_until_asleep(threads, timeout_s=0.5)


def test_polling_loop_is_rejected() -> None:
    with looping('time.sleep(0.02)') as threads, pytest.raises(AssertionError, match='wake-ups'):
        assert_idle(threads, wake_ups_per_s_max=1, seconds=1.0)
