"""`swarm echo` describes the contents of a frame, or why the frame is invalid."""

from __future__ import annotations

import pytest

from swarm_consensus.cli.echo import describe
from swarm_consensus.core.client.cli import silence as _silence
from swarm_consensus.core.decide.values.types import ANY_REVISION, Command, Status
from swarm_consensus.core.log.raft.changes import encode_membership
from swarm_consensus.core.log.raft.entry import Entry, EntryKind, Membership
from swarm_consensus.core.log.raft.messages import AppendEntries, Heartbeat
from swarm_consensus.core.log.state.commands import (
    COMMANDS,
    KeyValueCommand,
    TimeCommand,
    TransactionCommand,
)
from swarm_consensus.core.radio.pieces import BatchPiece, OutgoingLane
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.radio.wire.frame import FrameHeader, TrafficClass
from swarm_consensus.features.fleet.missions.protocol.log_command import MissionCommand
from swarm_consensus.features.fleet.missions.protocol.operations import CancelMission
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task
from swarm_consensus.features.fleet.tasks.protocol.commands import TaskCommand, TaskWithDataCommand
from swarm_consensus.features.fleet.tasks.protocol.operations import (
    AddTask,
    AddTaskWithData,
    CancelTask,
)
from swarm_consensus.features.keyvalue.protocol.operations import Put, Transaction


def header(traffic_class: int = TrafficClass.LOG, to: str = '') -> FrameHeader:
    """Return a frame header as robot_1 would send it."""
    return FrameHeader(1, traffic_class, 5, 'robot_1', to, 9, 7, 42)


@pytest.mark.parametrize('signature', [b'', bytes(64)], ids=['unsigned', 'signed'])
def test_echo_reassembles_fragments_and_shows_their_messages(signature: bytes) -> None:
    """Pieces for two robots are reassembled when interleaved and in reverse order."""
    beat = Heartbeat(3, 'robot_1', 17, 4)
    whole = MESSAGES.encode_batch([beat] * 50) + signature
    lane, lanes = OutgoingLane(7, 256, 1, 10_000), {}
    lane.put(whole)
    *early, for_a, for_b = (
        describe(header(to=to), MESSAGES.encode_batch([piece]), signature, lanes)[1:]
        for piece in reversed(lane.take_due(0, lossy=False))
        for to in ('>a', '>b')
    )
    assert {len(lines) for lines in early} == {1}
    last = f'    BatchPiece of batch 7: bytes 0..256 of {len(whole)}'
    assert for_a == for_b == [last, *[f'        {beat!r}'] * 50]


def test_echo_reports_a_fragment_of_an_oversized_batch() -> None:
    batch = MESSAGES.encode_batch([BatchPiece(1, 0, 1 << 30, 256, 0, 0, bytes(256))])
    assert 'out of range' in describe(header(to='>a'), batch, b'', {})[-1]


def test_echo_shows_messages_with_their_receivers() -> None:
    """A heartbeat for two robots is shown with both receivers."""
    batch = MESSAGES.encode_batch([Heartbeat(3, 'robot_1', 17, 4)], ('robot_2', 'robot_3'))
    first, second = describe(header(TrafficClass.ELECTION), batch)
    assert first == f'robot_1 -> all  election  #42  {len(batch)} bytes'
    assert second.endswith(
        "Heartbeat(term=3, leader='robot_1', commit=17, round=4, log_id=0, is_founded=False)"
        '  (for robot_2, robot_3)'
    )


def test_echo_describes_every_kind_of_log_entry() -> None:
    """Every kind of entry is shown, including kinds from a newer release."""
    expected = {
        b'\xc1what': '5 bytes, not decodable',
        b'\x92\xcc\xfa\x90': 'kind 250, unknown to this release, 4 bytes',
        b'\x92\x03\x90': 'TimeCommand of 3 bytes, not decodable: ',
    }
    for command, text in {
        Command('r', 'robot_2', 'sign', ANY_REVISION, Status.DECIDED, '7', b'', 1.0, (), 0):
            "sign='7' by robot_2",
        KeyValueCommand('r', put=Put('battery', b'71')): "Put(key='battery', value=b'71'",
        TransactionCommand('r', 0, 0, Transaction((Put('battery', b'72'),))):
            "Transaction(operations=(Put(key='battery', value=b'72'",
        TimeCommand('r', 3, 250): "TimeCommand(request_id='r', previous_index=3, elapsed_ms=250)",
        MissionCommand('r', 0, 0, CancelMission('m', 'late')):
            "CancelMission(mission='m', reason='late')",
        TaskCommand('r', cancel=CancelTask('t')): "CancelTask(task='t'",
        TaskWithDataCommand('r', 0, 0, AddTaskWithData(AddTask(Task('t', 0, 0)), b'7')):
            "AddTaskWithData(add=AddTask(task=Task(task='t'",
    }.items():  # fmt: skip
        expected[COMMANDS.encode(command)] = text
    entries = [Entry(4, 2, EntryKind.NOOP)]
    entries.append(Entry(5, 2, EntryKind.CONFIG, encode_membership(Membership(('robot_1',)))))
    entries += [
        Entry(number, 2, EntryKind.COMMAND, data) for number, data in enumerate(expected, start=6)
    ]
    batch = MESSAGES.encode_batch([AppendEntries(2, 'robot_1', 3, 1, tuple(entries), 3)])
    _, line = describe(header(to='robot_2'), batch)
    assert "[4@2 noop; 5@2 Membership(voters=('robot_1',)" in line
    for number, text in enumerate(expected.values(), start=6):
        assert f'; {number}@2 {text}' in line


def test_echo_decodes_known_messages_next_to_an_unknown_kind() -> None:
    """An unknown message is shown by kind and size, and the others are still decoded."""
    known = MESSAGES.encode(Heartbeat(3, 'robot_1', 17, 4))
    unknown = b'\x93\xcd\xff\xf0\x91\x01\x90'
    _, first, second = describe(header(), MESSAGES.join([unknown, known]))
    assert first == '    kind 65520, unknown to this release, 7 bytes'
    assert 'Heartbeat(term=3' in second


def test_echo_warns_with_topic_and_domain_when_no_frames_arrive(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """The warning about silence appears only if no robot is heard."""
    monkeypatch.setattr(_silence, 'SILENCE_S', 0.0)
    monkeypatch.setenv('ROS_DOMAIN_ID', '77')
    for heard in (1, 0):
        _silence.warn_of_silence(lambda heard=heard: heard, '/frames').join()
        said = capsys.readouterr().err
        assert ('no robot is heard on /frames; ROS_DOMAIN_ID is 77' in said) == (not heard)


def test_echo_reports_an_invalid_frame() -> None:
    """An invalid frame is reported instead of raising an error."""
    first, second = describe(header(traffic_class=9), b'\xff\x00garbage')
    assert 'class 9?' in first
    assert 'not decodable' in second
