"""Tests that a swarm of mixed releases uses only formats that all members support."""

from __future__ import annotations

from collections.abc import Sequence
from typing import ClassVar

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decisions.types import Status
from swarm_consensus.core.manifest import Manifest, MessageKind
from swarm_consensus.core.membership.name_claim import Presence
from swarm_consensus.core.runtime.formats import (
    NEWEST_FORMAT,
    SILENT_NS,
    KnownFormat,
    newest_format,
)
from swarm_consensus.core.runtime.wire import MESSAGES
from swarm_consensus.core.runtime_types.events import Outdated
from swarm_consensus.core.state.replicated import FORMAT_KEY
from swarm_consensus.core.transport.codec import Codec, Unknown
from swarm_consensus.core.transport.compression import Decompressor
from swarm_consensus.core.transport.errors import MalformedError
from swarm_consensus.core.transport.frame import Frame, FrameCounters
from swarm_consensus.core.transport.guard import FrameVerdict, Guard
from swarm_consensus.core.transport.hashes import swarm_hash
from swarm_consensus.features.keyvalue.messages import (
    KeyValueRequest,
    KeyValueResponse,
    RangeResponse,
)
from swarm_consensus.features.keyvalue.protocol.operations import Put
from swarm_consensus.features.keyvalue.runtime import FORMAT_PROPOSAL
from swarm_consensus.simulation.network import Faults
from swarm_consensus.simulation.observer import Observer


def formats(swarm: VirtualSwarm) -> set[int]:
    """Return the active formats that the robots report."""
    return {swarm.status(robot).status.format for robot in swarm.robots}


@pytest.mark.slow
def test_swarm_negotiates_newest_common_format() -> None:
    """The format is negotiated despite 30 % loss, and its key is hidden from users."""
    swarm = VirtualSwarm(3, faults=Faults(loss=0.3))
    swarm.elect()
    watch = swarm.watch('r1')
    swarm.run(12.0)
    assert formats(swarm) == {NEWEST_FORMAT}
    swarm.change('r1', Put('swarm', b'1'))
    swarm.change('r1', Put('tail', b'1'))
    swarm.run(2.0)
    everything, own = swarm.range('r2'), swarm.range('r2', 'swarm_consensus/')
    swarm.run(2.0)
    answer, asked_for = (
        swarm.response(everything, RangeResponse),
        swarm.response(own, RangeResponse),
    )
    assert answer is not None and asked_for is not None
    assert [item.key for item in answer.items] == ['swarm', 'tail']
    assert asked_for.items[0].key == FORMAT_KEY
    assert [event.key for event in swarm.watched(watch)] == ['swarm', 'tail']


@pytest.mark.slow
def test_format_max_on_one_member_blocks_format_upgrade() -> None:
    """The swarm keeps the old format until the last robot restarts without `format_max`."""
    swarm = VirtualSwarm(3, own={'r3': {'format_max': 1}})
    swarm.elect()
    swarm.run(10.0)
    assert formats(swarm) == {1}
    swarm.reconfigure('r3', format_max=0)
    swarm.world.crash('r3')
    swarm.run(0.5)
    swarm.world.start('r3')
    swarm.run(5.0)
    assert formats(swarm) == {NEWEST_FORMAT}


def test_absent_member_blocks_format_upgrade() -> None:
    """An absent member blocks the upgrade, because it may return with any release."""
    swarm = VirtualSwarm(3)
    swarm.world.crash('r3')
    swarm.elect()
    swarm.run(10.0)
    assert {swarm.status(robot).status.format for robot in ('r1', 'r2')} == {1}


@pytest.mark.slow
def test_downgraded_robot_is_reported_as_lagging() -> None:
    swarm = VirtualSwarm(3)
    swarm.elect()
    swarm.run(5.0)
    swarm.reconfigure('r3', format_max=1)
    swarm.world.crash('r3')
    swarm.run(0.5)
    swarm.world.start('r3')
    swarm.run(SILENT_NS / SECOND + 5.0)
    assert swarm.status('r1').status.lagging == ('r3',)


def test_robot_stops_before_applying_unknown_format() -> None:
    """An outdated robot stops with its log intact, so that a newer release can resume."""
    swarm = VirtualSwarm(3)
    leader = swarm.elect()
    swarm.run(5.0)
    newer = str(NEWEST_FORMAT + 1).encode()
    swarm.world.put(leader, KeyValueRequest(FORMAT_PROPOSAL, Put(FORMAT_KEY, newer), '', SECOND))
    late = swarm.change(leader, Put('k', b'1'))
    swarm.run(2.0)
    [told] = swarm.outputs(leader, Outdated)
    assert f'uses format {newer.decode()}' in told.reason
    assert swarm.response(late, KeyValueResponse) is None


def test_writes_to_reserved_keys_are_refused() -> None:
    swarm = VirtualSwarm(1)
    swarm.elect()
    asked = swarm.change('r1', Put(FORMAT_KEY, b'99'))
    swarm.run(0.5)
    answer = swarm.response(asked, KeyValueResponse)
    assert answer is not None and answer.status is Status.REFUSED
    assert "begin with 'swarm_consensus/'" in answer.reason


def test_first_release_drops_frames_of_new_formats_unread() -> None:
    class Radio(Observer):
        frames: ClassVar[list[Frame]] = []

        def sent(self, now_ns: int, robot: str, frames: Sequence[Frame]) -> None:
            self.frames.extend(frames)

    swarm = VirtualSwarm(3, observer=Radio())
    swarm.elect()
    swarm.run(3.0)
    expand = Decompressor(60_000).decompress
    first = Guard(
        robot='r9', nonce=1, swarm=swarm_hash('zoo'), robots=swarm.robots, frame_bytes_max=60_000,
        counters=FrameCounters(), codec=MESSAGES,
    )  # fmt: skip
    new = 0
    for frame in Radio.frames:
        kinds = {type(message) for message in MESSAGES.decode_batch(expand(frame.batch))}
        receipt = first.receive(*frame)
        if KnownFormat in kinds:
            new += 1
            assert kinds == {KnownFormat} and receipt.verdict is FrameVerdict.NOT_FOR_US
    assert new and not first.counters.malformed


def test_unknown_message_kind_does_not_discard_its_batch() -> None:
    older = Codec({kind: cls for kind, cls in MESSAGES.table.items() if cls is not KnownFormat})
    batch = MESSAGES.encode_batch([Presence(probing=False), KnownFormat(2), Presence(probing=True)])
    assert older.decode_batch(batch) == (
        Presence(probing=False), Unknown(59), Presence(probing=True),
    )  # fmt: skip
    assert [item.kind for item in older.inspect_batch(batch)] == [48, 59, 48]
    for broken in (batch[:-1], MESSAGES.join([b'\x92\x30\x92\xc2\x01', b'\x92\x3b\x91\x02'])):
        with pytest.raises(MalformedError):
            older.decode_batch(broken + b'\xc1')


def test_two_new_features_cannot_share_a_format() -> None:
    first, second = (
        Manifest(name=name, messages=(MessageKind(number, 'protocol:News', format=1000),))
        for name, number in (('first', 200), ('second', 201))
    )
    assert newest_format([first]) == 1000
    with pytest.raises(ValueError, match=r'feature second: .* first has too.* the format 1001'):
        newest_format([first, second])
