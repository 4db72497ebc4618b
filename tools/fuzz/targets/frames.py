"""
Frames: whatever arrives on the link is counted once, and crashes no robot, station or `swarm echo`.
In a swarm with keys, only what this target has signed is accepted.

An input is [signed, [[wait in ms, wrapping, header, batch], ...]]. Any other input is one
serialized frame.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import astuple
from enum import IntFlag
from typing import Annotated

import msgspec
import zstandard

from fuzz.robot import KEYS, ROBOT, SIGNERS, STATION, Robot, Station, scene
from fuzz.trees import mutate as mutate
from swarm_consensus.cli.echo import Lanes, describe
from swarm_consensus.core.loop.values.events import FrameArrived, StatusReport
from swarm_consensus.core.members.name_claim import Presence
from swarm_consensus.core.radio.pieces import BatchPiece
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.radio.wire.frame import FrameHeader
from swarm_consensus.core.ros.serialized import frame_from_serialized, frame_to_serialized
from swarm_consensus.features.admin.stations.protocol.messages import SessionRequest


class Wrapping(IntFlag):
    """What this target does to a batch, so that it passes the checks after a mutation."""

    SIGN = 1
    MAC = 2
    COMPRESS = 4


_Byte = Annotated[int, msgspec.Meta(ge=0, le=255)]
_Number = Annotated[int, msgspec.Meta(ge=0)]
_Header = tuple[_Byte, _Byte, _Number, str, str, _Number, _Number, _Number]
_Sent = tuple[int, int, _Header, bytes]
_INPUT = msgspec.msgpack.Decoder(tuple[bool, list[_Sent]])
_FRAMES_MAX, _WAIT_MS_MAX = 16, 5_000
_MACS = {name: keys.authentication(keys.keyring()).macs for name, keys in KEYS.items()}


def seeds() -> Iterator[bytes]:
    """Yield real traffic, and frames of each kind of sender with each wrapping."""
    real: list[_Sent] = [(5, Wrapping.SIGN, astuple(x.header), x.batch) for x in scene().frames]
    pieces = [each for each in real if len(each[3]) > 800]
    inputs: list[list[_Sent]] = [real[:4], real[4:_FRAMES_MAX], pieces[:5]]
    robot, presence = Robot(signed=False), MESSAGES.encode_batch([Presence(probing=False)])
    whole = zstandard.compress(presence)
    for sender, to, batch in (
        *((each, '', presence) for each in ('r2', ROBOT, 'guest')),
        *(('r2', to, presence) for to in ('r2', 'r3', '@2', f'>{ROBOT}', f'>{STATION}')),
        ('r2', '', whole),
        (
            'r2',
            f'>{ROBOT}',
            MESSAGES.encode_batch([BatchPiece(0, 0, len(whole), 256, 0, 0, whole)]),
        ),
        (STATION, f'>{ROBOT}', MESSAGES.encode_batch([SessionRequest(1, 1)])),
    ):
        headers = [robot.frame(sender, 0, to, batch).header for _ in Wrapping]
        inputs.append([(5, w, astuple(h), batch) for w, h in zip(Wrapping, headers, strict=True)])
    for sent in inputs:
        yield from (msgspec.msgpack.encode((signed, sent)) for signed in (False, True))
    yield from (frame_to_serialized(*frame) for frame in scene().frames[:2])


def _serialized(wrapping: int, header: FrameHeader, batch: bytes) -> tuple[bytes, bool]:
    """Return a frame, and whether it is authentic."""
    if wrapping & Wrapping.COMPRESS:
        batch = zstandard.compress(batch)
    signature = None
    if header.sender in KEYS and wrapping & Wrapping.SIGN:
        signature = SIGNERS[header.sender].sign(header, batch)
    elif header.sender in KEYS and wrapping & Wrapping.MAC:
        signature = _MACS[header.sender].create(header, batch)
    return frame_to_serialized(header, batch, signature or bytes(64)), signature is not None


def run(data: bytes) -> None:
    """Send frames to a robot, a station and `swarm echo`."""
    try:
        signed, sent = _INPUT.decode(data)
    except (msgspec.MsgspecError, ValueError):
        signed, frames = False, [(0, data, False)]
    else:
        frames = [
            (wait_ms % _WAIT_MS_MAX, *_serialized(wrapping, FrameHeader(*header), batch))
            for wait_ms, wrapping, header, batch in sent[:_FRAMES_MAX]
        ]
    robot, station = Robot(signed), Station(signed)
    lanes: Lanes = {}
    for wait_ms, serialized, _ in frames:
        arrival = frame_from_serialized(serialized)
        robot.step([arrival], wait_ms)
        station.step([arrival], wait_ms)
        if isinstance(arrival, FrameArrived):
            describe(arrival.header, arrival.batch, arrival.signature, lanes)
    for report in robot.step([], _WAIT_MS_MAX):
        if isinstance(report, StatusReport):
            # The robot has also accepted a heartbeat at its boot.
            counters = report.status.frames
            assert counters.received == counters.accepted + counters.dropped <= 1 + len(frames)
            assert not signed or counters.accepted <= 1 + sum(each[2] for each in frames)
    station.finish()
    robot.finish()
