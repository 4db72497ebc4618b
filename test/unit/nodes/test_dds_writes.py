"""Where the middleware gives up a write, it is made again."""

from __future__ import annotations

import pytest

dds_writes = pytest.importorskip('swarm_consensus.nodes.dds_writes')
RCLError = dds_writes.rclpy_implementation.RCLError


class Busy:
    """Gives up so many times."""

    def __init__(self, times: int) -> None:
        self.times = times
        self.published: list[str] = []

    def publish(self, message: str) -> None:
        if self.times:
            self.times -= 1
            raise RCLError('cannot publish data')
        self.published.append(message)


@pytest.mark.parametrize('times', [0, 1, dds_writes.WRITE_TRIES - 1])
def test_a_message_that_is_given_up_is_published_once(times: int) -> None:
    busy = Busy(times)
    dds_writes.retrying(busy.publish)('a')
    assert busy.published == ['a']


def test_what_never_succeeds_is_an_error() -> None:
    busy = Busy(1_000)
    with pytest.raises(RCLError):
        dds_writes.retrying(busy.publish)('a')
    assert busy.times == 1_000 - dds_writes.WRITE_TRIES
