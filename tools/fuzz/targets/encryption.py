"""
Encrypted frames: no seal or box crashes a robot, a station or a listener, and a robot accepts only
frames that this target has signed.

An input is [[wait in ms, form, sender, to, batch, seal], ...].
"""

from __future__ import annotations

from collections.abc import Iterator
from enum import IntEnum
from itertools import product

import msgspec

from fuzz.robot import KEYS, ROBOT, STATION, SWARM, Robot, Station
from fuzz.trees import mutate as mutate
from swarm_consensus.cli._support.frame_listener import FrameListener
from swarm_consensus.cli.echo import describe
from swarm_consensus.core.loop.values.events import FrameArrived, StatusReport
from swarm_consensus.core.members.name_claim import Presence
from swarm_consensus.core.radio.keys.cipher import receiver_of
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.radio.wire.frame import KEY_GRANT, KEY_REQUEST, Frame


class Form(IntEnum):
    """What this target does with a batch and a seal."""

    RAW = 0  # sends them as they are
    SIGNED = 1  # signs and encrypts the batch
    UNSIGNED = 2  # encrypts the batch, with the seal as its signature
    WITH_KEY = 3  # sends the batch with the sender's wrapped key


_Sent = tuple[int, int, str, str, bytes, bytes]
_INPUT = msgspec.msgpack.Decoder(list[_Sent])
_FRAMES_MAX, _WAIT_MS_MAX, _SIGNATURE_BYTES_MAX = 40, 2_000, 255
_CIPHERS = {name: keys.authentication(keys.keyring()).cipher for name, keys in KEYS.items()}


def seeds() -> Iterator[bytes]:
    """Yield each form between each kind of sender and receiver, followed by an exchange."""
    robot, presence = Robot(signed=True), MESSAGES.encode_batch([Presence(probing=False)])
    receivers = ('', 'r2', ROBOT, f'>{ROBOT}', '>r3', f'>{STATION}')
    # The raw frames get later sequence numbers than any that `run` uses, so they are forgeries.
    for _ in range(_FRAMES_MAX):
        robot.frame('r2', 0, '', b'')
    for sender, to in product(('r2', ROBOT, STATION), receivers):
        _, box, seal = _frame(robot, (0, Form.SIGNED, sender, to, presence, b''))
        sent: list[_Sent] = [(5, Form.RAW, sender, to, box, seal)]
        sent += [(5, form, sender, to, presence, bytes(16)) for form in Form]
        for batch, whom in product((KEY_REQUEST, KEY_GRANT), (f'>{ROBOT}', STATION)):
            sent.append((5, Form.WITH_KEY, sender, whom, batch, b''))
        yield msgspec.msgpack.encode(sent)


def _frame(robot: Robot, sent: _Sent) -> Frame:
    _, form, sender, to, batch, seal = sent
    signed = robot.frame(sender, 0, to, batch)
    header, cipher = signed.header, _CIPHERS.get(sender)
    if cipher is not None and form == Form.SIGNED:
        return cipher.encrypt(Frame(header, batch, signed.signature))
    if cipher is not None and form == Form.UNSIGNED:
        return cipher.encrypt(Frame(header, batch, seal[:_SIGNATURE_BYTES_MAX]))
    if cipher is not None and form == Form.WITH_KEY:
        return Frame(header, batch, cipher.shared_seal(receiver_of(header)))
    return Frame(header, batch, seal)


def run(data: bytes) -> None:
    """Send frames to a robot, a station and a listener."""
    try:
        frames = _INPUT.decode(data)[:_FRAMES_MAX]
    except (msgspec.MsgspecError, ValueError):
        return
    robot, station = Robot(signed=True), Station(signed=True)
    listener = FrameListener(SWARM, KEYS[STATION])
    for sent in frames:
        arrival = FrameArrived(*_frame(robot, sent))
        for member in (robot, station):
            member.step([arrival], sent[0] % _WAIT_MS_MAX)
        for frame in listener.decrypt([arrival], robot.now_ns()):
            describe(frame.header, frame.batch, frame.signature)
        listener.due_requests(robot.now_ns())
    for report in robot.step([], 5_000):
        if isinstance(report, StatusReport):
            # The robot has also accepted a heartbeat at its boot.
            counters = report.status.frames
            signed = sum(sent[1] == Form.SIGNED for sent in frames)
            assert counters.received == counters.accepted + counters.dropped <= 1 + len(frames)
            assert counters.accepted <= 1 + signed
    station.finish()
    robot.finish()
