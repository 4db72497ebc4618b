"""Tests that docs/wire.md matches the code: kinds, fields, bounds, signatures and examples."""

from __future__ import annotations

from dataclasses import fields
import hashlib
from itertools import count
from pathlib import Path
import re

from nacl import bindings

from swarm_consensus.core.decide.exchange.evidence_items import BODIES, Evidence
from swarm_consensus.core.decide.protocol.messages import RelayItem
from swarm_consensus.core.log.raft.entry import Entry, EntryKind
from swarm_consensus.core.log.raft.messages import AppendEntries
from swarm_consensus.core.log.state.commands import COMMAND_KINDS
from swarm_consensus.core.log.state.storage_format import STORAGE_FORMAT
from swarm_consensus.core.radio.keys import curve
from swarm_consensus.core.radio.keys.dealing import deal
from swarm_consensus.core.radio.keys.keyring import KeyHolder
from swarm_consensus.core.radio.keys.keys import Keys
from swarm_consensus.core.radio.keys.macs import Macs
from swarm_consensus.core.radio.keys.signing import Signer, signed_bytes, signed_item_bytes
from swarm_consensus.core.radio.keys.threshold_coin import ThresholdCoin
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.radio.wire.compression import MARK, WINDOW_BYTES_MAX, Decompressor
from swarm_consensus.core.radio.wire.frame import VERSION, Frame, FrameHeader
from swarm_consensus.core.radio.wire.hashes import labels_hash, swarm_hash
from swarm_consensus.features.admin.access.history import changes
from swarm_consensus.features.admin.access.history.messages import KeyringChange
from swarm_consensus.features.agreed.protocol.coin import coin_name
from swarm_consensus.features.fleet.missions.protocol.events import COMMANDS, FACTS
from swarm_consensus.features.fleet.missions.protocol.operations import OPERATIONS


def test_documented_message_kinds_match_code(repository: Path) -> None:
    text = (repository / 'docs' / 'wire.md').read_text()
    documented = re.findall(r'^\| (\d+) \| `(\w+)` \| (.*) \|$', text, re.M)
    actual = [
        (str(kind), cls.__name__, ', '.join(field.name for field in fields(cls)))
        for kind, cls in sorted(MESSAGES.table.items())
    ]
    assert documented == actual


def test_documented_commands_match_code(repository: Path) -> None:
    text = (repository / 'docs' / 'wire.md').read_text()
    items = re.findall(r'^- (\d+) `(\w+)`: ((?:[^\n]|\n  )*)$', text, re.M)
    documented = [
        (kind, name, ' '.join(names.split()).partition(';')[0]) for kind, name, names in items
    ]
    actual = [
        (str(kind), cls.__name__, ', '.join(field.name for field in fields(cls)))
        for kind, cls in sorted(COMMAND_KINDS.items())
    ]
    assert documented == actual


def test_documented_mission_operations_and_events_match_code(repository: Path) -> None:
    text = (repository / 'docs' / 'wire.md').read_text()
    for title, table in (
        ('Operations on missions', OPERATIONS),
        ('Events of missions', FACTS + COMMANDS),
    ):
        section = text.partition(f'### {title}\n')[2].partition('\n#')[0]
        documented = re.findall(r'^ {4,}(\d+)  (\w+): ((?:.|\n {8,})*)$', section, re.M)
        actual = [
            (str(kind), cls.__name__, ', '.join(field.name for field in fields(cls)))
            for kind, cls in table
        ]
        assert [(k, n, ' '.join(f.split())) for k, n, f in documented] == actual


def test_documented_bounds_match_code(repository: Path) -> None:
    text = (repository / 'docs' / 'wire.md').read_text()
    limits = MESSAGES.limits
    assert limits.integer_max == 2**63 - 1
    for sentence in (
        f'at most {limits.batch_messages_max:,} messages',
        f'for these; at most {limits.receivers_max}',
        f'| str | valid UTF-8, {limits.text_characters_max} characters |',
        f'| bytes | {limits.bytes_max:,} |',
        f'| array | {limits.items_max:,} items |',
    ):
        assert sentence in text


def hex_blocks(repository: Path, section: str) -> list[bytes]:
    """Return the bytes of each hex block in a section."""
    text = (repository / 'docs' / 'wire.md').read_text()
    [found] = [part for part in text.split('\n## ') if part.startswith(f'{section}\n')]
    blocks = re.findall(r'(?:^ {4,}[0-9a-f ]+\n)+', found, re.M)
    return [bytes.fromhex(''.join(block.split())) for block in blocks]


def test_documented_encoding_example_matches_codec(repository: Path) -> None:
    blocks = hex_blocks(repository, 'Kinds')
    message = AppendEntries(5, 'r1', 7, 4, (Entry(8, 5, EntryKind.COMMAND, b'hi'),), 6)
    encoded = [MESSAGES.encode(message), MESSAGES.encode(message, ['r2'])]
    assert blocks == encoded


def test_documented_compressed_batch_example_decodes(repository: Path) -> None:
    compressed, plain, raw = hex_blocks(repository, 'Compressed batches')
    entries = tuple(Entry(index, 5, EntryKind.COMMAND, b'hi') for index in range(8, 16))
    assert plain == MESSAGES.encode_batch([AppendEntries(5, 'r1', 7, 4, entries, 6)])
    assert Decompressor().decompress(compressed) == plain
    assert Decompressor().decompress(raw) == MESSAGES.join([])
    text = (repository / 'docs' / 'wire.md').read_text()
    assert compressed[0] == MARK and f'a window of at most {WINDOW_BYTES_MAX:,} bytes' in text


def test_documented_wire_version_and_storage_format_match_code(repository: Path) -> None:
    text = (repository / 'docs' / 'wire.md').read_text()
    assert f'(#wire-version), {VERSION} |' in text
    assert f'has not applied format {STORAGE_FORMAT} ' in text and f'| {STORAGE_FORMAT} |' in text


def test_stored_frame_of_wire_version_1_keeps_its_signature() -> None:
    signer = Signer(bytes(range(32)))
    header = FrameHeader(
        1, 1, swarm_hash('team'), 'r1', '', 1_700_000_000_000, 0x0123456789ABCDEF, 1
    )
    assert signer.sign(header, b'\x90').hex() == (
        'dc9bcd81c15bfdcf5326230c797708cfca72dc83bd888a40edd77bec825e2643'
        'eabf5c3377fca5ff17fa84f620d1f9a5a9850b6e2a83a6ab8f50e5629c1d5b0f'
    )


def test_documented_signature_examples_match_code(repository: Path) -> None:
    signer = Signer(bytes(range(32)))
    numbers = (1_700_000_000_000, 0x0123456789ABCDEF, 1)
    plain = FrameHeader(VERSION, 1, swarm_hash('team'), 'r1', '', *numbers)
    full = FrameHeader(
        VERSION, 2, swarm_hash('schwärme'), 'küche', 'r2', 2**64 - 1, 2**64 - 2, 2**64 - 3
    )
    expected = [signer.public_key]
    for header, batch in ((plain, b'\x90'), (full, bytes.fromhex('91923091c3'))):
        expected += [signed_bytes(header, batch), signer.sign(header, batch)]
    labels = labels_hash(('stop', 'yield', 'go'))
    body = BODIES.encode(Evidence(labels, (0.0, -2.5, -7.0), 1.0, 40_000))
    item = RelayItem('küche', 1_700_000_000_000, 3, 'sign', body)
    team = swarm_hash('team')
    expected += [signed_item_bytes(team, item), signer.sign_item(team, item)]
    assert hex_blocks(repository, 'Signatures') == expected


def test_documented_coin_example_matches_code(repository: Path) -> None:
    numbers = count()
    dealt = deal(
        'team',
        ['r1', 'r2', 'r3', 'r4'],
        1,
        lambda size: bytes(next(numbers) % 256 for _ in range(size)),
    )
    r1 = dealt['r1']
    name = coin_name('sign', 1, 0, 2)
    shares = {robot: ThresholdCoin(keys).share(name) for robot, keys in dealt.items()}
    assert hex_blocks(repository, 'The common coin') == [
        b''.join(r1.public.commitments),
        curve.scalar_bytes(r1.coin_share),
        r1.public.digest,
        name,
        curve.hash_to_point(b'swarm_consensus/coin/1/point', name),
        shares['r1'],
        shares['r2'],
    ]
    side = ThresholdCoin(r1).value(name, shares)
    assert f'The side is {side}.' in (repository / 'docs' / 'wire.md').read_text()


def test_documented_examples_of_mac_and_encryption_match_code(repository) -> None:
    seeds = bytes(range(32)), bytes(range(32, 64))
    pairs = [bindings.crypto_sign_seed_keypair(seed) for seed in seeds]
    own, other = (bindings.crypto_sign_ed25519_pk_to_curve25519(public) for public, _ in pairs)
    secret = bindings.crypto_sign_ed25519_sk_to_curve25519(pairs[0][1])
    shared = bindings.crypto_scalarmult(secret, other)
    both = hashlib.blake2b(shared + min(own, other) + max(own, other)).digest()
    sending, receiving = (both[32:], both[:32]) if own < other else (both[:32], both[32:])
    header = FrameHeader(
        VERSION, 1, swarm_hash('team'), 'r1', '>r2', 1_700_000_000_000, 0x0123456789ABCDEF, 1
    )
    mac = bindings.crypto_generichash_blake2b_salt_personal(
        signed_bytes(header, b'\x90'), digest_size=16, key=sending
    )
    assert hex_blocks(repository, 'MACs') == [sending, receiving, mac]
    assert Macs(seeds[0], {'r2': pairs[1][0]}.get).create(header, b'\x90') == mac

    def hashed(data, size, key=b''):
        return hashlib.blake2b(data, digest_size=size, key=key).digest()

    def box(data, nonce, key):
        return bindings.crypto_secretbox(data, nonce.ljust(24, b'\0'), key)

    key_id = hashed(b'swarm_consensus/readers/1' + b''.join(sorted(x for x, _ in pairs)), 8)
    key = hashed(b'swarm_consensus/frame_key/1' + key_id, 32, seeds[0])
    wrapped = box(key, key_id, hashed(b'swarm_consensus/wrapping/1', 32, sending))
    nonce = hashed(mac, 16)
    encrypted = [box(b'\x10' + mac + b'\x90', nonce, key), key_id + nonce]
    assert hex_blocks(repository, 'Encryption') == [*encrypted, wrapped]
    members = KeyHolder('r1', pairs[0][0]), KeyHolder('r2', pairs[1][0])
    keys = Keys('r1', None, seeds[0], members=members)
    cipher = keys.authentication(keys.keyring()).cipher
    assert cipher.encrypt(Frame(header, b'\x90', mac)) == Frame(header, *encrypted)
    assert cipher.shared_seal('r2') == key_id + bytes(16) + wrapped


def test_documented_key_change_example_matches_digest(repository: Path) -> None:
    change = KeyringChange(1, b'', 'r2', b'', '', Signer(bytes(32)).public_key, 'alice')
    change = changes.signed('team', change, bytes(range(32)))
    assert hex_blocks(repository, 'Changes of keys') == [changes.digest('team', change)]
