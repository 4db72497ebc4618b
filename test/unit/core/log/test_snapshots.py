"""Tests that snapshots are deterministic and that damaged ones are rejected."""

from __future__ import annotations

import hashlib
import os
from pathlib import Path
from random import Random
import subprocess
import sys

import pytest

from swarm_consensus.core.decide.values.types import Command, Status
from swarm_consensus.core.log.state import sessions as sessions_module
from swarm_consensus.core.log.state.commands import COMMANDS, TimeCommand, keyvalue_command
from swarm_consensus.core.log.state.replicated import FORMAT_KEY
from swarm_consensus.core.log.state.snapshots import SnapshotError, encode_state, restore_state
from swarm_consensus.features.fleet.fleet_state.state import FleetState
from swarm_consensus.features.keyvalue.protocol.operations import (
    Delete,
    Grant,
    KeepAlive,
    Put,
    Revoke,
)


def random_entries(seed: int, length: int) -> list[bytes]:
    """Return random log entry payloads of all kinds; an odd seed starts format 18 halfway."""
    draw = Random(seed)
    entries: list[bytes] = []
    time_index = 0
    for index in range(1, length + 1):
        kind = draw.random()
        request_id = f'{draw.choice(["r1:1", "r2:1", "user", "other"])}#{draw.randint(1, 99)}'
        acked, base = draw.choice([0, 1, 30]), max(0, index - draw.randint(1, 9))
        lease = draw.randint(1, 6)
        if seed % 2 and index == length // 2:
            upgrade = keyvalue_command('r3:1#1', Put(FORMAT_KEY, b'18'), 1, index - 1)
            entries.append(COMMANDS.encode(upgrade))
        elif kind < 0.1:
            entries.append(draw.choice([b'', *entries]))
        elif kind < 0.3:
            subject = f'object/{draw.randint(1, 30)}'
            entries.append(
                COMMANDS.encode(
                    Command(
                        request_id=draw.choice([request_id, f'once {index}']),
                        proposer='é',
                        subject=subject,
                        expected_revision=draw.choice([-1, 0, 1]),
                        status=Status.DECIDED,
                        choice='x',
                        value=draw.randbytes(draw.randint(0, 20)),
                        confidence=draw.random(),
                        voters=('r1', 'r2'),
                        elapsed_us=draw.randint(0, 10**6),
                        acked=acked,
                        base_index=base,
                    )
                )
            )
        elif kind < 0.45:
            previous = draw.choice([time_index, time_index, index - 1])
            entries.append(COMMANDS.encode(TimeCommand('t', previous, draw.randint(0, 300))))
            time_index = index if previous == time_index else time_index
        else:
            operation = draw.choice(
                [
                    Put(f'key/{draw.randint(1, 40)}', draw.randbytes(9), draw.choice([0, lease])),
                    Put(f'key/{draw.randint(1, 40)}', b''),
                    Delete(f'key/{draw.randint(1, 40)}'),
                    Grant(draw.randint(1, 900), lease),
                    KeepAlive(lease),
                    Revoke(lease),
                ]
            )
            entries.append(COMMANDS.encode(keyvalue_command(request_id, operation, acked, base)))
    return entries


def replay(state: FleetState, entries: list[bytes]) -> None:
    """Apply entries as the runtime does."""
    for data in entries[state.index :]:
        state.apply(state.index + 1, 1, data, COMMANDS.decode(data) if data else None)


@pytest.mark.parametrize('seed', range(25))
def test_snapshot_plus_log_suffix_equals_full_replay(
    seed: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Replaying through any number of snapshots gives a byte-identical state."""
    monkeypatch.setattr(sessions_module, 'SESSIONS_MAX', 20)
    entries = random_entries(seed, 400)
    whole = FleetState()
    replay(whole, entries)
    cuts = sorted(Random(seed).sample(range(401), 3))
    state = FleetState()
    for cut in cuts:
        replay(state, entries[:cut])
        data = encode_state(state)
        state = FleetState()
        restore_state(state, data)
        assert encode_state(state) == data, f'seed {seed}, cut {cut}'
    replay(state, entries)
    assert encode_state(state) == encode_state(whole), f'seed {seed}, cuts {cuts}'
    assert len(whole.keyvalue) > 5


@pytest.mark.slow
def test_state_encoding_is_independent_of_hash_seed() -> None:
    """The encoded state does not depend on the iteration order of sets and dicts."""
    program = (
        'import hashlib, importlib.util, sys\n'
        f'spec = importlib.util.spec_from_file_location("t", {__file__!r})\n'
        'module = importlib.util.module_from_spec(spec)\n'
        'spec.loader.exec_module(module)\n'
        'state = module.FleetState()\n'
        'module.replay(state, module.random_entries(7, 800))\n'
        'print(hashlib.sha256(module.encode_state(state)).hexdigest())\n'
    )
    root = str(Path(__file__).parents[4])
    digests = set()
    for hash_seed in ('0', '1', '4711'):
        environment = {**os.environ, 'PYTHONHASHSEED': hash_seed, 'PYTHONPATH': root}
        result = subprocess.run(
            [sys.executable, '-c', program], env=environment, capture_output=True, text=True
        )
        assert result.returncode == 0, result.stderr
        digests.add(result.stdout)
    state = FleetState()
    replay(state, random_entries(7, 800))
    digests.add(hashlib.sha256(encode_state(state)).hexdigest() + '\n')
    assert len(digests) == 1


@pytest.fixture(scope='module')
def snapshot() -> bytes:
    """Return a snapshot that contains every kind of state."""
    state = FleetState()
    replay(state, random_entries(3, 300))
    return encode_state(state)


def test_corrupt_snapshot_is_rejected_and_state_is_unchanged(snapshot: bytes) -> None:
    """A snapshot with a flipped bit or a wrong length is rejected."""
    state = FleetState()
    state.apply(1, 1, b'', None)
    before = encode_state(state)
    draw = Random(1)
    for _ in range(300):
        place = draw.randrange(len(snapshot))
        damaged = bytearray(snapshot)
        damaged[place] ^= 1 << draw.randrange(8)
        with pytest.raises(SnapshotError):
            restore_state(state, bytes(damaged))
        with pytest.raises(SnapshotError):
            restore_state(state, snapshot[: draw.randrange(len(snapshot))])
    with pytest.raises(SnapshotError, match='damaged'):
        restore_state(state, snapshot + b'\0')
    assert encode_state(state) == before


def test_newer_snapshot_version_error_suggests_upgrade(snapshot: bytes) -> None:
    """The error distinguishes a newer snapshot from data that is not a snapshot."""
    state = FleetState()
    with pytest.raises(SnapshotError, match='version 4, this robot reads version 3; update it'):
        restore_state(state, snapshot[:4] + b'\4' + snapshot[5:])
    with pytest.raises(SnapshotError, match='not a snapshot'):
        restore_state(state, b'')
    with pytest.raises(SnapshotError, match='not a snapshot'):
        restore_state(state, b'x' + snapshot[1:])


@pytest.mark.parametrize('seed', range(5))
def test_corrupt_body_with_valid_checksum_raises_only_snapshot_error(
    snapshot: bytes, seed: int
) -> None:
    """A corrupt body with a matching checksum is either rejected or yields a valid state."""
    draw = Random(seed)
    for _ in range(200):
        body = bytearray(snapshot[21:])
        for _ in range(draw.randint(1, 3)):
            body[draw.randrange(len(body))] = draw.randrange(256)
        check = hashlib.blake2b(body, digest_size=16).digest()
        state = FleetState()
        try:
            restore_state(state, snapshot[:5] + check + bytes(body))
        except SnapshotError:
            assert state.index == 0
        else:
            encode_state(state)
