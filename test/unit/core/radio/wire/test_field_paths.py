"""Errors of the codec name fields, not positions."""

import msgspec
import pytest

from swarm_consensus.core.members.messages import Resync
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.core.radio.wire.errors import EncodeError, MalformedError
from swarm_consensus.features.fleet.routes.protocol import operations as ops


def test_field_that_is_too_long_is_named():
    area = ops.FloorClosure('a', (0, 0), (1, 1), area=True, by='', reason='x' * 100_000)
    command = ops.RouteCommand('id', 0, 0, ops.CloseFloor(area))
    with pytest.raises(EncodeError, match=r'operation\.closure\.reason: Expected [^$]*$'):
        Codec({1: ops.RouteCommand}).encode(command)


def test_invalid_message_shows_no_positions():
    kind, _ = msgspec.msgpack.decode(MESSAGES.encode(Resync(1)))
    with pytest.raises(MalformedError, match=r'^Expected [^$]*$'):
        MESSAGES.decode(msgspec.msgpack.encode([kind, ['text']]))
