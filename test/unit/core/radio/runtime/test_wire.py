"""The codecs are built from the manifests, and import a feature's messages only when used."""

from __future__ import annotations

from collections.abc import Iterator
from importlib import import_module
from pathlib import Path
import subprocess
import sys

import pytest

from swarm_consensus.core.base.records import Record
from swarm_consensus.core.log.state.commands import COMMANDS, format_of, replicated_types
from swarm_consensus.core.manifest import (
    LogCommandKind,
    Manifest,
    MessageKind,
    RecordKind,
    manifests,
)
from swarm_consensus.core.members.messages import Resync
from swarm_consensus.core.members.name_claim import Presence
from swarm_consensus.core.radio.runtime.message_kinds import (
    KINDS,
    MESSAGES,
    check_records,
    message_kinds,
    record_codec,
)
from swarm_consensus.core.radio.wire.codec import Codec, Unknown
from swarm_consensus.core.radio.wire.errors import EncodeError, MalformedError
from swarm_consensus.core.radio.wire.frame import TrafficClass
from swarm_consensus.features.stop.protocol.releases import ReleaseStops

MODULE = 'deferred_messages'
PRESENCE = MESSAGES.encode(Presence(False))
# [7, [5]] and [7, ['']]
NOTE, INVALID_NOTE = b'\x92\x07\x91\x05', b'\x92\x07\x91\xa0'


@pytest.fixture
def codec(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Codec[object]]:
    """A codec whose kind 7 is in a module that is not imported yet."""
    (tmp_path / f'{MODULE}.py').write_text(
        'import dataclasses\n@dataclasses.dataclass(frozen=True)\nclass Note:\n    number: int\n'
    )
    monkeypatch.syspath_prepend(tmp_path)
    yield Codec({48: Presence, 7: f'{MODULE}:Note'})
    sys.modules.pop(MODULE, None)


def test_other_messages_do_not_import_a_deferred_class(codec: Codec[object]) -> None:
    assert codec.decode_batch(codec.join([PRESENCE, b'\x92\x08\x90'])) == (
        Presence(False),
        Unknown(8),
    )
    with pytest.raises(MalformedError):
        codec.decode(b'\xc1')
    with pytest.raises(EncodeError, match='Unknown has no kind'):
        codec.encode(Unknown(8))
    assert MODULE not in sys.modules


def test_a_deferred_class_is_encoded(codec: Codec[object]) -> None:
    assert codec.encode(import_module(MODULE).Note(5)) == NOTE


def test_a_deferred_class_is_decoded(codec: Codec[object]) -> None:
    assert codec.decode(NOTE) == sys.modules[MODULE].Note(5)


def test_a_deferred_class_is_decoded_in_a_batch_with_unknown_kinds(codec: Codec[object]) -> None:
    found = codec.decode_batch(codec.join([PRESENCE, b'\x92\x08\x90', NOTE]))
    assert found == (Presence(False), Unknown(8), sys.modules[MODULE].Note(5))


def test_an_invalid_first_message_is_reported_like_a_later_one(codec: Codec[object]) -> None:
    for _ in range(2):
        with pytest.raises(MalformedError, match=r'Expected `int`, got `str`$'):
            codec.decode_batch(codec.join([PRESENCE, INVALID_NOTE]))


@pytest.mark.slow
def test_only_the_messages_that_arrive_are_imported() -> None:
    program = """
import sys
from swarm_consensus.core.manifest import manifests
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES

def show():
    print(*[
        each.name for each in manifests()
        if any(each.module_name(k.reference.split(':')[0]) in sys.modules for k in each.messages)
    ])

show()
MESSAGES.decode_batch(bytes.fromhex(sys.argv[1]))
show()
"""
    batch = MESSAGES.encode_batch([MESSAGES.table[67]('sign', 1)])
    output = subprocess.check_output([sys.executable, '-c', program, batch.hex()], text=True)
    assert output.splitlines() == ['', 'agreed']


# Numbers, traffic class, named robots only, admitted guests too.
RULES = [
    ((1, 2, 5, 6, 11, 14, 15), 'ELECTION', True, False),
    ((3, 4, 7, 8, 9, 10), 'LOG', True, False),
    ((12, 13, 67, 68, 69, 70, 79), 'BULK', True, False),
    ((32, 33, 34, 35, 96, 97), 'BELIEF', False, False),
    ((36, 37), 'BELIEF', True, False),
    ((38,), 'BELIEF', False, False),
    ((48, 49, *range(52, 58)), 'ELECTION', False, False),
    ((50, 51), 'ELECTION', True, True),
    ((58, 98, 99, 100), 'BULK', False, False),
    ((60, 63), 'ELECTION', False, False),
    ((61,), 'ELECTION', False, False),
    ((64, 65, 66), 'AGREEMENT', True, False),
    ((80,), 'ELECTION', False, False),
    ((81,), 'ELECTION', False, False),
    ((84, 85, 86), 'LOG', False, False),
    ((88, 89, 90), 'BULK', False, False),
    (range(104, 108), 'BULK', True, True),
    (range(112, 116), 'BELIEF', True, True),
    (range(120, 127), 'BULK', True, False),
]


def test_messages_have_their_traffic_class_and_receivers() -> None:
    table = MESSAGES.table
    for numbers, of_class, *expected in RULES:
        for number in numbers:
            rules = KINDS[table[number]]
            assert rules.traffic_class is TrafficClass[of_class], number
            assert [rules.named_only, rules.log_guests] == expected, number


def test_stop_command_has_declared_number_and_format() -> None:
    command = ReleaseStops('r', 0, 0, ())
    assert COMMANDS.table[16] is ReleaseStops and format_of(command) == 7


@pytest.mark.parametrize(('number', 'first'), [(48, 'Presence'), (80, 'StopNews')])
def test_a_duplicate_message_number_is_an_error(number: int, first: str) -> None:
    toy = Manifest(name='toy', messages=(MessageKind(number, 'messages:Note'),))
    with pytest.raises(ValueError, match=f'duplicate message {number}: .*{first} and .*toy.*Note'):
        message_kinds([*manifests(), toy])


@pytest.mark.parametrize('number', [3, 16])
def test_a_duplicate_command_number_is_an_error(number: int) -> None:
    again = Manifest(
        name='stop', commands=(LogCommandKind(number, 'protocol.releases:StopReleases', 7),)
    )
    with pytest.raises(ValueError, match=f'duplicate command {number}'):
        replicated_types([*manifests(), again])


@pytest.mark.parametrize('key', ['stops', 'said/', 'said/toy'])
def test_a_duplicate_record_key_is_an_error(key: str) -> None:
    toy = Manifest(name='toy', records=(RecordKind(key, 1, 'records:Note'),))
    with pytest.raises(ValueError, match=f'duplicate record {key}'):
        check_records([*manifests(), toy])


def test_a_duplicate_record_number_in_one_codec_is_an_error() -> None:
    toy = Manifest(name='toy', records=(RecordKind('a', 1, 'x:A'), RecordKind('b', 1, 'x:B')))
    with pytest.raises(ValueError, match='duplicate record 1'):
        record_codec(toy)


def test_each_feature_gets_only_its_own_records() -> None:
    owned = {
        'stop': ['stops'],
        'agreed': ['said/1/stops', 'input/1/0/a', 'subject/shared', 'accused/r1'],
        'shared_state': ['shared', 'shared/r1/1', 'shared_request/0'],
    }
    records = [Record(key, b'') for keys in (*owned.values(), ['stops2', 'other/']) for key in keys]
    for manifest in manifests():
        assert [each.key for each in manifest.own_records(records)] == owned.get(manifest.name, [])


def test_unknown_message_kind_does_not_discard_its_batch() -> None:
    fewer = Codec({kind: cls for kind, cls in MESSAGES.table.items() if cls is not Resync})
    batch = MESSAGES.encode_batch([Presence(probing=False), Resync(2), Presence(probing=True)])
    assert fewer.decode_batch(batch) == (Presence(False), Unknown(62), Presence(True))
    assert [item.kind for item in fewer.inspect_batch(batch)] == [48, 62, 48]
    for broken in (batch[:-1], MESSAGES.join([b'\x92\x30\x92\xc2\x01', b'\x92\x3e\x91\x02'])):
        with pytest.raises(MalformedError):
            fewer.decode_batch(broken + b'\xc1')
