"""A player that breaks does not fall silent."""

from __future__ import annotations

from queue import SimpleQueue
from types import SimpleNamespace

import pytest

pytest.importorskip('rclpy')

from swarm_consensus.nodes.stream_player import Player


def test_an_error_that_ends_the_thread_is_handed_on() -> None:
    def read(*_):
        raise RuntimeError('broken')

    errors = SimpleQueue()
    player = Player(None, SimpleNamespace(read=read), 'song', 'echo', 1.0, errors.put)
    assert str(errors.get(timeout=60)) == 'broken'
    player.close()
