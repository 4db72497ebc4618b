"""
The two stored forms of a history of keys: a robot's records, and a file in the key directory.

`swarm keys` writes the file, so that a revocation outlives the storage of all robots. Like
`public.yaml` beside it, the file is trusted; its last digest only detects damage.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
import json
from pathlib import Path

import msgspec
import yaml

from swarm_consensus.core.base.owners import chown_to_directory_owner
from swarm_consensus.core.base.records import Record
from swarm_consensus.core.radio.keys.keyring import Keyring
from swarm_consensus.core.radio.wire.errors import KeysError, MalformedError
from swarm_consensus.core.storage.files import atomic_write
from swarm_consensus.features.admin.access.history.changes import CHANGES, describe, digest
from swarm_consensus.features.admin.access.history.key_history import KeyHistory
from swarm_consensus.features.admin.access.history.messages import KeyringChange
from swarm_consensus.features.admin.access.manifest import MANIFEST, RECORD_PREFIX

CHANGES_FILE = 'changes.yaml'

_DAMAGED = (
    'is damaged; copy it again from the machine of an operator. Or delete it, and repeat the last '
    '`swarm keys FILE --revoke NAME` while the robots run'
)


class _Content(msgspec.Struct):
    """The file. The changes and the digest of the last one are hexadecimal."""

    swarm: str
    head: str
    changes: list[str]


def change_records(changes: Iterable[KeyringChange]) -> list[Record]:
    """Return the records that store changes on a robot."""
    return [Record(f'{RECORD_PREFIX}{each.number:09d}', CHANGES.encode(each)) for each in changes]


def recorded_changes(records: Iterable[Record]) -> list[KeyringChange]:
    """
    Return the changes among a robot's records, in order.

    :raises MalformedError: a record is invalid.
    """
    own = sorted(MANIFEST.own_records(records), key=lambda record: record.key)
    return [CHANGES.decode(record.data) for record in own if record.data is not None]


def read_changes_file(path: Path, swarm: str) -> list[KeyringChange]:
    """
    Return the changes in a file; none if it does not exist.

    :raises KeysError: the file is unreadable, damaged, or belongs to another swarm.
    """
    try:
        content = msgspec.convert(yaml.load(path.read_bytes(), yaml.BaseLoader), _Content)
        changes = [CHANGES.decode(bytes.fromhex(each)) for each in content.changes]
    except FileNotFoundError:
        return []
    except OSError as error:
        raise KeysError(path, f'cannot be read: {error.strerror}') from None
    except (yaml.YAMLError, msgspec.ValidationError, MalformedError, ValueError, RecursionError):
        raise KeysError(path, _DAMAGED) from None
    if content.swarm != swarm:
        raise KeysError(
            path,
            f'has the changes of keys of swarm {content.swarm!r}, not of {swarm!r}; remove the '
            'keys that it revokes from swarm.yaml, and then delete it',
        )
    if KeyHistory(swarm, Keyring(), changes).head.hex() != content.head:
        raise KeysError(path, _DAMAGED)
    return changes


def write_changes_file(path: Path, swarm: str, changes: Sequence[KeyringChange]) -> None:
    """
    Replace the file atomically.

    :param changes: a whole history of committed changes; not empty.
    :raises OSError: the file cannot be written.
    """
    lines = [
        '# The signed changes of keys, written by `swarm keys`. Nothing in it is secret.',
        '# `swarm restore` and a starting robot read it, so that revoked keys stay revoked.',
        f'swarm: {json.dumps(swarm, ensure_ascii=False)}',
        f"head: '{digest(swarm, changes[-1]).hex()}'",
        'changes:',
    ]
    for change in changes:
        lines.append(f'# {change.number}: {describe(change)!a}')
        lines.append(f"- '{CHANGES.encode(change).hex()}'")
    with atomic_write(path, shared=True) as file:
        file.write('\n'.join([*lines, '']).encode())
        chown_to_directory_owner(Path(file.name), like=path)
