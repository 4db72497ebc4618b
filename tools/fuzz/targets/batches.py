"""
Batches: the codec raises only `MalformedError` and can encode what it decodes; no message crashes
a follower, a leader or a station.

An input is [signed, receiver, [[sender, wait in ms, batch], ...]]. Any other input is one batch.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from enum import IntEnum
from typing import Any

import msgspec

from fuzz.examples import examples
from fuzz.robot import (
    KEYS,
    ROBOT,
    ROBOTS,
    SIGNERS,
    STATION,
    SWARM,
    Member,
    Robot,
    Station,
    local_inputs,
    messages_of,
    scene,
)
from fuzz.trees import mutate as mutate
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.log.raft.changes import encode_membership
from swarm_consensus.core.log.raft.chunks import digest_of
from swarm_consensus.core.log.raft.entry import Entry, EntryKind, Membership
from swarm_consensus.core.log.raft.messages import AppendEntries, ProposalForward, SnapshotChunk
from swarm_consensus.core.log.state import snapshots
from swarm_consensus.core.log.state.commands import COMMANDS, keyvalue_command
from swarm_consensus.core.radio.runtime.message_kinds import KINDS, MESSAGES
from swarm_consensus.core.radio.wire.codec import Unknown
from swarm_consensus.core.radio.wire.errors import MalformedError
from swarm_consensus.features.admin.access.history import changes
from swarm_consensus.features.admin.access.history.messages import KeyNews, KeyringChange
from swarm_consensus.features.admin.access.runtime import log_key
from swarm_consensus.features.keyvalue.protocol.operations import Put


class Receiver(IntEnum):
    """The role of the member that gets the batches."""

    FOLLOWER = 0
    LEADER = 1
    STATION = 2


_Sent = tuple[str, int, bytes]
_INPUT = msgspec.msgpack.Decoder(tuple[bool, Receiver, list[_Sent]])
_BATCHES_MAX, _WAIT_MS_MAX = 24, 5_000


def _input(
    sent: list[_Sent], receiver: Receiver = Receiver.FOLLOWER, signed: bool = False
) -> bytes:
    return msgspec.msgpack.encode((signed, receiver, sent))


def _calls(signed: bool) -> Iterator[bytes]:
    """Yield both directions of a session between a station and a robot."""
    robot, station = Robot(signed), Station(signed)
    traffic: dict[str, list[_Sent]] = {ROBOT: [], STATION: []}
    for _ in range(4):
        for name, sender, receiver in ((STATION, station, robot), (ROBOT, robot, station)):
            own = [each for each in sender.sent if '.stations.' in type(each).__module__]
            sender.sent.clear()
            for message in own:
                traffic[name].append((name, 0, MESSAGES.encode_batch([message])))
                _deliver(receiver, *traffic[name][-1], message)
    yield _input(traffic[STATION], signed=signed)
    yield _input(traffic[ROBOT], Receiver.STATION, signed)


def _key_changes() -> Iterator[bytes]:
    """Yield an admission and a revocation, as news and as entries of the log."""
    admit = KeyringChange(1, b'', 'guest', SIGNERS['guest'].public_key, 'robot', b'', STATION)
    previous = changes.digest(SWARM, _signed(admit))
    revoke = KeyringChange(2, previous, 'r3', b'', '', SIGNERS['r3'].public_key, STATION)
    news = MESSAGES.encode_batch([KeyNews(2, b'', (ROBOT,), (admit, revoke))])
    for sender in ('r2', 'guest', STATION):
        yield _input([(sender, 5, news)], signed=True)
    yield _input([(ROBOT, 5, news)], Receiver.STATION, signed=True)
    put = Put(log_key(SWARM, _signed(admit)), changes.CHANGES.encode(_signed(admit)))
    yield _input(_committed([COMMANDS.encode(keyvalue_command('a', put, 0, 0))]), signed=True)


def _log_changes() -> Iterator[bytes]:
    """Yield a change of membership, and a snapshot with the effects of all kinds of commands."""
    term, index = scene().term, scene().last_index
    membership = Membership(ROBOTS[1:], (ROBOT,))
    entry = Entry(index + 1, term, EntryKind.CONFIG, encode_membership(membership))
    append = AppendEntries(term, 'r2', index, term, (entry,), index + 1)
    yield _input([('r2', 5, MESSAGES.encode_batch([append]))])
    robot = Robot(signed=False)
    commands = [each for cls in COMMANDS.table.values() for each in examples(COMMANDS, cls, 2)]
    _deliver(robot, *_committed(commands)[0], append)
    state = robot.runtime.state
    image = snapshots.encode_state(state)[len(_snapshot(b'')) :]
    chunk = SnapshotChunk(term, 'r2', state.index, term, Membership(ROBOTS), 0, b'', 0, image)
    yield _input([('r2', 5, MESSAGES.encode_batch([chunk]))])


def _snapshot(image: bytes) -> bytes:
    return snapshots._MAGIC + bytes([snapshots.VERSION]) + snapshots._checksum(image) + image


def _signed(change: KeyringChange) -> KeyringChange:
    return changes.signed(SWARM, change, KEYS[STATION].signing_key)


def _committed(commands: list[bytes]) -> list[_Sent]:
    term, index = scene().term, scene().last_index
    entries = [Entry(n, term, EntryKind.COMMAND, c) for n, c in enumerate(commands, index + 1)]
    append = AppendEntries(term, 'r2', index, term, tuple(entries), index + len(entries))
    return [('r2', 5, MESSAGES.encode_batch([append]))]


def seeds() -> Iterator[bytes]:
    """Yield the real traffic of each protocol, and examples of every message and command."""
    protocols: dict[str, list[_Sent]] = defaultdict(list)
    for frame in scene().frames:
        for message in messages_of(frame):
            sent = protocols[f'{type(message).__module__} {getattr(message, "topic", "")}']
            sent.append((frame.header.sender, 5, MESSAGES.encode_batch([message])))
    for sent in protocols.values():
        yield from (_input(sent[:3]), _input(sent[:_BATCHES_MAX], signed=True))
    yield from (*_calls(signed=False), *_calls(signed=True), *_key_changes(), *_log_changes())
    for cls in MESSAGES.table.values():
        batch = MESSAGES.join(examples(MESSAGES, cls, 2))
        assert MESSAGES.decode_batch(batch), f'{cls.__name__} has no example'
        yield _input([('r2', 5, batch)], Receiver('.raft.' in cls.__module__))
        if '.stations.' in cls.__module__:
            yield _input([(STATION, 5, batch)])
            yield _input([(ROBOT, 5, batch)], Receiver.STATION)
    for cls in COMMANDS.table.values():
        commands = examples(COMMANDS, cls, 4)
        assert commands, f'{cls.__name__} has no example'
        forward = ProposalForward('r2', tuple('abcd'[: len(commands)]), tuple(commands))
        yield _input(_committed(commands))
        yield _input([('r2', 5, MESSAGES.encode_batch([forward]))], Receiver.LEADER)


def _decoded(batch: bytes) -> tuple[Any, ...]:
    try:
        messages = MESSAGES.decode_batch(batch)
    except MalformedError:
        return ()
    known = tuple(each for each in messages if type(each) is not Unknown)
    assert MESSAGES.decode_batch(MESSAGES.encode_batch(known)) == known
    return messages


def _deliver(member: Member, sender: str, wait_ms: int, batch: bytes, first: object) -> None:
    """Send a batch, with right signatures and digests in its first message."""
    to = f'>{ROBOT if isinstance(member, Robot) else STATION}'
    if type(first) is KeyNews:
        to = '' if sender == 'guest' else to
        batch = MESSAGES.encode_batch([replace(first, changes=tuple(map(_signed, first.changes)))])
    elif type(first) is SnapshotChunk and not first.digest:
        data = _snapshot(first.data)
        whole = replace(first, size=len(data), digest=digest_of(data), data=data)
        batch = MESSAGES.encode_batch([whole])
    frame = member.frame(sender, KINDS[type(first)].traffic_class, to, batch)
    member.step([frame], wait_ms % _WAIT_MS_MAX)


def run(data: bytes) -> None:
    """Decode batches, and send the valid ones to a robot."""
    try:
        signed, receiver, sent = _INPUT.decode(data)
    except (msgspec.MsgspecError, ValueError):
        _decoded(data)
        return
    valid = [(*each, found[0]) for each in sent[:_BATCHES_MAX] if (found := _decoded(each[2]))]
    if not valid:
        return
    member = Station(signed) if receiver is Receiver.STATION else Robot(signed)
    if isinstance(member, Robot):
        if receiver is Receiver.LEADER:
            member.lead()
        member.step(local_inputs(ROBOT))
    for each in valid:
        _deliver(member, *each)
        if isinstance(member, Robot):
            member.acknowledge()
    member.finish()
