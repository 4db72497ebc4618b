"""Tests that the caching codec decodes the same messages as the plain one."""

from __future__ import annotations

import pytest

from swarm_consensus.core.log.raft.messages import Heartbeat
from swarm_consensus.core.members.name_claim import Presence
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.radio.wire.errors import MalformedError
from swarm_consensus.simulation import in_process as shared_reading
from swarm_consensus.simulation.in_process import CachingCodec


def batch(number: int) -> bytes:
    messages = [
        MESSAGES.encode(Heartbeat(number, 'a', 1, 1), ('b', 'c')),
        MESSAGES.encode(Presence(False, number)),
    ]
    return MESSAGES.join(messages)


@pytest.mark.parametrize('receiver', ['b', 'd', None])
def test_caching_codec_matches_the_plain_codec_for_each_receiver(receiver: str | None) -> None:
    codec, data = CachingCodec(), batch(3)
    for _ in range(2):
        assert codec.decode_batch(data, receiver) == MESSAGES.decode_batch(data, receiver)
    assert codec.decode_batch(bytearray(data), receiver) == codec.decode_batch(data, receiver)


def test_malformed_batch_raises_on_every_decode() -> None:
    codec = CachingCodec()
    for _ in range(2):
        with pytest.raises(MalformedError):
            codec.decode_batch(b'\xc1', 'b')


def test_decode_cache_is_bounded(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(shared_reading, 'BATCHES_MAX', 3)
    codec = CachingCodec()
    for number in range(10):
        assert codec.decode_batch(batch(number)) == MESSAGES.decode_batch(batch(number))
    assert len(codec._read) == 3
