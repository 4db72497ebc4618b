"""The watchdogs of a node share a thread, and none of them may silence another."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import closing
from dataclasses import dataclass
from queue import SimpleQueue
import threading

from swarm_consensus.core.ros.processes import shared_memory
from swarm_consensus.core.ros.processes.watchdog_timer import WatchdogTimer

TIMEOUT_S = 10.0


@dataclass(eq=False)
class Check:
    period_s: float
    check: Callable[[], None]


def checks_go_on(checked: threading.Semaphore) -> bool:
    """Return whether several more checks are made from now on."""
    while checked.acquire(blocking=False):
        pass
    return all(checked.acquire(timeout=TIMEOUT_S) for _ in range(3))


def test_each_watchdog_has_its_own_period():
    checked = threading.Semaphore(0)
    rare = threading.Event()
    with closing(WatchdogTimer([Check(3600.0, rare.set), Check(0.001, checked.release)])):
        assert checks_go_on(checked)
    assert not rare.is_set()


def test_watchdog_that_raises_is_reported_once_and_the_others_go_on(capsys):
    def fail():
        raise OSError('too many open files')

    checked = threading.Semaphore(0)
    with closing(WatchdogTimer([Check(0.001, fail), Check(0.002, checked.release)])):
        assert checks_go_on(checked)
    assert capsys.readouterr().err.count('OSError: too many open files') == 1


def test_blocked_report_of_deleted_shared_memory_does_not_stop_the_other_watchdogs(monkeypatch):
    writing = threading.Event()
    disk_responds = threading.Event()

    def slow_switch():
        writing.set()
        disk_responds.wait()
        return 'UDP replaces it'

    targets = {7: '/dev/shm/fastdds_0a_el'}
    monkeypatch.setattr(shared_memory, 'open_descriptors', targets.keys)
    monkeypatch.setattr(shared_memory, 'descriptor_target', targets.get)
    monkeypatch.setattr(shared_memory, '_replace_deleted_memory', slow_switch)
    monkeypatch.setattr(shared_memory, 'PERIOD_S', 0.001)
    reasons = SimpleQueue()
    segments = shared_memory.SegmentWatch(reasons.put)
    assert segments.has_segments
    checked = threading.Semaphore(0)
    with closing(segments), closing(WatchdogTimer([segments, Check(0.002, checked.release)])):
        try:
            assert checks_go_on(checked)
            assert not writing.is_set()
            targets[7] += ' (deleted)'
            assert writing.wait(TIMEOUT_S)
            assert checks_go_on(checked)
        finally:
            disk_responds.set()
    assert reasons.get_nowait().endswith('UDP replaces it')
    assert reasons.empty()
