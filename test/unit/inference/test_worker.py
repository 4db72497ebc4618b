"""Tests of the inference worker: newest frame first, fairness, queue and rate limits."""

from __future__ import annotations

from itertools import combinations
import random
import threading
import time
from types import SimpleNamespace

import pytest
from swarm_testing.idleness import assert_idle, threads_of
from swarm_testing.patience import WAIT_S

from swarm_consensus.inference import worker as module
from swarm_consensus.inference.worker import InferenceWorker


class Bench:
    """Worker whose runs the test releases one at a time."""

    def __init__(self, **arguments) -> None:
        self.done: list[object] = []
        self.errors: list[Exception] = []
        self.entered = threading.Semaphore(0)
        self.allowed = threading.Semaphore(0)
        self.worker: InferenceWorker[object] = InferenceWorker(
            self._process, self.errors.append, **arguments
        )
        self.worker.start()

    def _process(self, frame: object) -> None:
        self.entered.release()
        assert self.allowed.acquire(timeout=WAIT_S)
        if isinstance(frame, Exception):
            raise frame
        self.done.append(frame)

    def wait_until_busy(self) -> None:
        assert self.entered.acquire(timeout=WAIT_S)

    def finish(self, runs: int) -> None:
        """Allow `runs` more runs to start, let them all finish and stop the worker."""
        for _ in range(runs):
            self.allowed.release()
            self.wait_until_busy()
        self.allowed.release()
        self.worker.stop()


@pytest.fixture
def bench():
    benches = []

    def make(**arguments) -> Bench:
        benches.append(Bench(**arguments))
        return benches[-1]

    yield make
    for one in benches:
        one.allowed.release(1000)
        one.worker.stop()


def test_worker_processes_only_the_newest_frame_of_a_burst(bench):
    it = bench()
    it.worker.put('s', 0)
    it.wait_until_busy()
    for frame in range(1, 101):
        it.worker.put('s', frame)
    it.finish(1)
    assert it.done == [0, 100]
    assert it.worker.superseded == 99


def test_subjects_run_round_robin_and_a_newer_frame_keeps_its_queue_position(bench):
    it = bench(slots=4)
    it.worker.put('a', 'a0')
    it.wait_until_busy()
    for frame in ('b0', 'c0', 'b1', 'a1', 'c1'):
        it.worker.put(frame[0], frame)
    it.finish(3)
    assert it.done == ['a0', 'b1', 'c1', 'a1']
    assert it.worker.superseded == 2


def test_full_queue_evicts_the_oldest_waiting_subject(bench):
    it = bench(slots=2)
    it.worker.put('x', 'x')
    it.wait_until_busy()
    for name in 'abcd':
        it.worker.put(name, name)
    it.finish(2)
    assert it.done == ['x', 'c', 'd']
    assert it.worker.superseded == 2


def test_stop_finishes_the_current_run_and_drops_queued_frames(bench):
    it = bench()
    it.worker.put('s', 1)
    it.wait_until_busy()
    it.worker.put('s', 2)
    stopping = threading.Thread(target=it.worker.stop)
    stopping.start()
    while it.worker.running:
        time.sleep(0.001)
    it.worker.put('s', 3)
    it.allowed.release()
    stopping.join(WAIT_S)
    assert it.done == [1]
    assert it.worker.superseded == 1  # frame 2 was discarded; frame 3 arrived too late to count


def test_a_stopped_worker_can_start_again(bench):
    it = bench()
    it.worker.stop()
    it.worker.start()
    it.worker.put('s', 1)
    it.wait_until_busy()
    it.finish(0)
    assert it.done == [1]


def test_unexpected_error_is_reported_and_stops_the_worker(bench):
    it = bench()
    error = RuntimeError('broken invariant')
    it.worker.put('s', error)
    it.wait_until_busy()
    it.finish(0)
    assert it.errors == [error]


class Clock:
    """
    Clock that records when the worker reads it.

    :ivar now: time of the last reading; during a run, this is the start of the run.
    """

    def __init__(self) -> None:
        self.now = 0.0

    def monotonic(self) -> float:
        self.now = time.monotonic()
        return self.now


def test_worker_keeps_the_rate_limit_and_runs_the_newest_frame_next(monkeypatch):
    clock = Clock()
    monkeypatch.setattr(module, 'time', clock)
    begun: list[tuple[float, int]] = []
    # Use a low rate, so that frames arrive between runs even if this thread is delayed.
    worker: InferenceWorker[int] = InferenceWorker(
        lambda frame: begun.append((clock.now, frame)), print, rate_max=5.0
    )
    worker.start()
    start = time.monotonic()
    frame = 0
    while len(begun) < 5 and time.monotonic() - start < WAIT_S:
        frame += 1
        worker.put('s', frame)
        time.sleep(0.002)
    worker.stop()
    gaps = [later[0] - earlier[0] for earlier, later in zip(begun, begun[1:], strict=False)]
    assert len(gaps) >= 4
    # One run may be half a period early, and the limit has a tolerance of 1 %.
    for (first, (first_s, _)), (last, (last_s, _)) in combinations(enumerate(begun), 2):
        assert last_s - first_s >= 0.198 * (last - first - 0.5)
    assert all(later[1] > earlier[1] + 1 for earlier, later in zip(begun, begun[1:], strict=False))


def test_rate_change_applies_to_an_already_queued_frame():
    done = threading.Event()
    seen: list[int] = []

    def process(frame: int) -> None:
        seen.append(frame)
        if frame == 2:
            done.set()

    worker: InferenceWorker[int] = InferenceWorker(process, print, rate_max=0.001)
    worker.start()
    worker.put('s', 1)
    while not seen:
        time.sleep(0.001)
    worker.put('s', 2)
    assert not done.wait(0.05)
    worker.set_rate_max(0.0)
    assert done.wait(WAIT_S)
    worker.stop()


def test_idle_worker_sleeps():
    others = threads_of()
    worker: InferenceWorker[int] = InferenceWorker(lambda _: None, print, rate_max=30.0)
    worker.start()
    assert_idle(threads_of() - others, wake_ups_per_s_max=10, seconds=0.3)
    worker.stop()


def test_frames_of_a_camera_at_the_rate_limit_do_not_wait(monkeypatch):
    jitter = random.Random(1)
    arrivals_s = [number / 30.2 + jitter.uniform(0, 0.008) for number in range(3000)]
    begun_s = []
    clock = SimpleNamespace(now=0.0)
    clock.monotonic = lambda: clock.now
    monkeypatch.setattr(module, 'time', clock)
    worker = InferenceWorker(lambda _: begun_s.append(clock.now), print, rate_max=30.0)

    def wait_for_frame():
        if len(begun_s) == len(arrivals_s):
            return None
        clock.now = max(arrivals_s[len(begun_s)], clock.now + worker._remaining_s())
        return 'frame'

    monkeypatch.setattr(worker, '_wait_for_frame', wait_for_frame)
    worker._process_frames()
    assert begun_s == arrivals_s
