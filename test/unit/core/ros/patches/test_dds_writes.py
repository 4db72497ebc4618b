"""A write that the middleware aborts is retried."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from swarm_consensus.core.ros.patches import dds_writes

RCLError = dds_writes.rclpy_implementation.RCLError


@pytest.fixture(autouse=True)
def pauses(monkeypatch) -> list[float]:
    """The requested sleep durations, recorded without sleeping."""
    slept: list[float] = []
    monkeypatch.setattr(dds_writes, 'time', SimpleNamespace(sleep=slept.append))
    return slept


class Busy:
    """Fake publisher that fails the given number of times."""

    def __init__(self, times: int) -> None:
        self.times = times
        self.published: list[str] = []

    def publish(self, message: str) -> None:
        if self.times:
            self.times -= 1
            raise RCLError('cannot publish data')
        self.published.append(message)


@pytest.mark.parametrize('times', [0, 1, len(dds_writes.PAUSES_S)])
def test_aborted_write_is_retried_and_published_once(times: int, pauses: list[float]) -> None:
    busy = Busy(times)
    dds_writes.retrying(busy.publish)('a')
    assert busy.published == ['a']
    # An immediate retry would fail again, because another thread has to run first.
    assert len(pauses) == times and all(pauses)


def test_write_raises_after_last_retry() -> None:
    busy = Busy(1_000)
    with pytest.raises(RCLError):
        dds_writes.retrying(busy.publish)('a')
    assert busy.times == 1_000 - len(dds_writes.PAUSES_S) - 1
