"""Tests that a slow disk neither makes a robot appear dead nor the leader step down."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator, Sequence
from pathlib import Path
from random import Random
import threading
import time
from typing import Any
from unittest.mock import Mock

import pytest
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until
from swarm_testing.virtual_swarm import VirtualSwarm, names

from swarm_consensus.core.base.records import Record
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.log.raft.effects import Persist
from swarm_consensus.core.loop.disk_wait import WatchedStorage
from swarm_consensus.core.loop.driver import Driver, MonotonicClock
from swarm_consensus.core.loop.robot import RobotRuntime
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import Arrival, FrameArrived, Output, StatusReport
from swarm_consensus.core.radio.wire.frame import Frame, direct_receiver
from swarm_consensus.core.storage.port import Storage
from swarm_consensus.core.storage.recovery import SqlitePlace, open_recovering
from swarm_consensus.features.keyvalue.messages import KeyValueRequest, KeyValueResponse
from swarm_consensus.features.keyvalue.protocol.operations import Put


def test_leader_stays_while_all_follower_disks_stall() -> None:
    """The leader outlasts a stall beyond its timeout and commits once the writes finish."""
    swarm = VirtualSwarm(3)
    leader = swarm.elect()
    term = swarm.status(leader).status.term
    for robot in swarm.robots:
        if robot != leader:
            swarm.world.slow_disk(robot, 2 * SECOND)
    key = swarm.change(leader, Put('k', b'1'), timeout=5.0)
    swarm.run(1.9)
    assert swarm.response(key, KeyValueResponse) is None
    swarm.run(1.1)
    answer = swarm.response(key, KeyValueResponse)
    assert answer is not None and answer.status is Status.DECIDED
    assert (swarm.leader, swarm.status(leader).status.term) == (leader, term)


def test_leader_with_stalled_disk_is_replaced() -> None:
    """Presence messages are not heartbeats, so a leader with a stalled disk is replaced."""
    swarm = VirtualSwarm(3)
    leader = swarm.elect()
    other = next(robot for robot in swarm.robots if robot != leader)
    swarm.world.slow_disk(leader, 8 * SECOND)
    swarm.change(leader, Put('k', b'1'))
    swarm.run(2.0)
    key = swarm.change(other, Put('k', b'2'), timeout=3.0)
    swarm.run(3.0)
    answer = swarm.response(key, KeyValueResponse)
    assert answer is not None and answer.status is Status.DECIDED
    assert swarm.leader != leader


class Slow:
    """A storage wrapper that delays each write."""

    def __init__(self, storage: Storage) -> None:
        self._storage = storage
        self.write_s = 0.0
        self.last_boot, self.note_committed = storage.last_boot, storage.note_committed
        self.load, self.boot, self.close = storage.load, storage.boot, storage.close

    def write(self, persist: Persist, records: Sequence[Record] = ()) -> None:
        time.sleep(self.write_s)
        self._storage.write(persist, records)

    def write_records(self, records: Sequence[Record]) -> None:
        time.sleep(self.write_s)
        self._storage.write_records(records)


class Robot:
    """A runtime in its own thread, with a real disk and clock and a transport to its peers."""

    def __init__(self, name: str, folder: Path, others: list[Robot]) -> None:
        self.name = name
        self.storage: Slow | None = None
        self.told: list[Output] = []
        self._folder = folder
        self._others = others
        self._frames: deque[Arrival] = deque()
        self._awake = threading.Event()
        self.driver = Driver(self._open, self, self.told.extend, self._failed)

    def _open(self) -> RobotRuntime:
        opened = open_recovering(
            SqlitePlace(self._folder, 'zoo', self.name), robot=self.name, now_ms=1
        )
        self.storage = Slow(opened.storage)
        robots = names(3)
        return RobotRuntime(
            RuntimeConfig(
                swarm='zoo', robot=self.name, robots=robots, policies=(), name_probe_ns=0
            ),
            clock=MonotonicClock(),
            transport=self,
            storage=self.storage,
            incarnation=opened.incarnation,
            restored=opened.restored,
            random=Random(self.name),
        )

    def _failed(self, error: Exception) -> None:
        raise error

    def send(self, frames: Sequence[Frame]) -> None:
        for other in self._others:
            if other is not self:
                other._frames.extend(
                    FrameArrived(*frame)
                    for frame in frames
                    if direct_receiver(frame.header) in ('', other.name)
                )
                other.wake()

    def wait(self, timeout_s: float) -> None:
        self._awake.wait(timeout_s)
        self._awake.clear()

    def wake(self) -> None:
        self._awake.set()

    def take(self, count_max: int) -> list[Arrival]:
        return [self._frames.popleft() for _ in range(min(count_max, len(self._frames)))]

    def last(self, kind: type[Output]) -> Output | None:
        return next((each for each in reversed(self.told) if isinstance(each, kind)), None)

    @property
    def leader(self) -> tuple[str, int]:
        report = self.last(StatusReport)
        return (report.status.leader, report.status.term) if report else ('', 0)


@pytest.fixture
def robots(tmp_path: Path) -> Iterator[list[Robot]]:
    swarm: list[Robot] = []
    swarm += [Robot(name, tmp_path / name, swarm) for name in names(3)]
    for robot in swarm:
        robot.driver.start()
    yield swarm
    for robot in swarm:
        robot.driver.stop()


def test_standby_thread_keeps_robot_alive_during_disk_stall(robots: list[Robot]) -> None:
    """The leader stays in office, and followers report their slow disks."""
    wait_until(lambda: len({robot.leader for robot in robots}) == 1 and robots[0].leader[0] != '')
    before = robots[0].leader
    leader = next(robot for robot in robots if robot.name == before[0])
    followers = [robot for robot in robots if robot is not leader]
    for follower in followers:
        assert follower.storage is not None
        follower.storage.write_s = 1.0
    leader.driver.put(KeyValueRequest(1, Put('k', b'1'), '', 5 * SECOND))
    wait_until(lambda: leader.last(KeyValueResponse) is not None)
    answer = leader.last(KeyValueResponse)
    assert isinstance(answer, KeyValueResponse) and answer.status is Status.DECIDED
    wait_until(lambda: any('a disk write took' in str(follower.told) for follower in followers))
    assert leader.leader == before


def test_fast_writes_do_not_wake_standby_thread(tmp_path: Path) -> None:
    """Fast writes do not wake the standby thread, which would cost the runtime the GIL."""
    disk = WatchedStorage(Mock())
    disk.writing = writing = Mock(wraps=disk.writing)
    runtime = Mock(disk=disk, sleep_ns=lambda: SECOND)
    inbox = Robot(names(3)[0], tmp_path, [])
    driver = Driver(lambda: runtime, inbox, print, print, patience_s=WAIT_S)
    driver.start()
    try:
        disk.write(Persist(None))
        wait_until(lambda: writing.clear.called)
        for _ in range(20):
            disk.write(Persist(None))
            time.sleep(0.002)
        assert writing.clear.call_count == 1
    finally:
        driver.stop()


class ClearedLate(threading.Event):
    """An event whose `clear` blocks until it has been set a second time."""

    def __init__(self) -> None:
        super().__init__()
        self._sets = threading.Semaphore(0)

    def set(self) -> None:
        super().set()
        self._sets.release()

    def clear(self) -> None:
        for _ in range(2):
            assert self._sets.acquire(timeout=WAIT_S)
        super().clear()


def test_driver_stops_right_after_a_write(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The standby thread does not miss a stop request that directly follows a write."""
    disks: list[WatchedStorage] = []

    def attended(*arguments: Any) -> None:
        create(*arguments)
        disks.append(arguments[0])
        arguments[0].writing = ClearedLate()

    create = WatchedStorage.__init__
    monkeypatch.setattr(WatchedStorage, '__init__', attended)
    robot = Robot(names(3)[0], tmp_path, [])
    robot.driver.start()
    robot.driver.put(KeyValueRequest(1, Put('k', b'1'), '', SECOND))
    wait_until(lambda: disks[0].writing.is_set())
    robot.driver.stop()
