"""
Operations on the key-value store, their results and the events that they cause.

Keys are ordered by their Unicode code points, which is the order of their UTF-8 bytes too.
"""

from __future__ import annotations

from enum import IntEnum
from typing import Annotated

from swarm_consensus.core.base.bounds import SIGNED, Bounds, Kinds
from swarm_consensus.core.base.values import value

# These limits are part of the state machine, so they are identical on every robot.
KEY_CHARACTERS_MAX = 256
VALUE_BYTES_MAX = 1 << 20
# One year. Leases are meant for data that should disappear with its owner.
TTL_MS_MAX = 366 * 24 * 3600 * 1000
# Maximum time that one command can advance; a longer leader stall extends the leases.
ELAPSED_MS_MAX = 10_000
# Maximum number of keys in a transaction.
TRANSACTION_MAX = 128

ANY = -1
# Prefix of the package's own keys. Users cannot change them and see them only on explicit request.
RESERVED_PREFIX = 'swarm_consensus/'
# Prefix of the admissions and revocations of the members' signing keys.
KEY_CHANGES_PREFIX = f'{RESERVED_PREFIX}keys/'

_CODE_POINT_MAX = 0x10FFFF
_SURROGATES = range(0xD800, 0xE000)

_Key = Annotated[str, Bounds(length_max=KEY_CHARACTERS_MAX)]


@value
class Item:
    """
    A key with its value.

    :param version: number of changes since the key was created, from 1.
    :param created_index: log index of the change that created it.
    :param modified_index: log index of the last change; unlike the version, it never repeats after
        a deletion.
    :param lease: lease whose expiry deletes the key; 0 if there is none.
    """

    key: str
    value: bytes
    version: int
    created_index: int
    modified_index: int
    lease: int


@value
class Expected:
    """
    Preconditions on a key; all given ones must hold for the operation to apply.

    :param version: expected version; 0 if the key must not exist; ANY to skip the check.
    :param modified_index: expected index of the last change; 0 if the key must not exist; ANY to
        skip the check.
    :param value: expected value; None to skip the check.
    """

    version: Annotated[int, SIGNED] = ANY
    modified_index: Annotated[int, SIGNED] = ANY
    value: bytes | None = None

    def met_by(self, item: Item | None) -> bool:
        """Return whether an item meets the preconditions; None stands for a missing key."""
        version, index, value = self.version, self.modified_index, self.value
        return (
            (version == ANY or version == (0 if item is None else item.version))
            and (index == ANY or index == (0 if item is None else item.modified_index))
            and (value is None or (item is not None and item.value == value))
        )


@value
class Put:
    """
    Set a key.

    :param lease: lease to attach the key to, replacing any other; 0 for no lease.
    """

    key: _Key
    value: bytes
    lease: int = 0
    expected: Expected = Expected()


@value
class Delete:
    """Delete a key."""

    key: _Key
    expected: Expected = Expected()


@value
class Grant:
    """
    Create a lease.

    :param lease: ID of the lease; 0 lets the store assign one.
    :param ttl_ms: minimum lifetime without a KeepAlive, in committed time from the request; longer
        while there is no leader.
    """

    ttl_ms: int
    lease: int = 0


@value
class KeepAlive:
    """Renew a lease for its full TTL."""

    lease: int


@value
class Revoke:
    """Revoke a lease and delete its keys."""

    lease: int


Operation = Put | Delete | Grant | KeepAlive | Revoke


@value
class Check:
    """Check a key's preconditions without changing it."""

    key: _Key
    expected: Expected


KeyOperation = Put | Delete | Check


@value
class Transaction:
    """
    Atomic operation on several keys, applied only if all preconditions hold.

    :param operations: the operations, at most one per key.
    """

    operations: Annotated[
        tuple[Annotated[KeyOperation, Kinds(((1, Put), (2, Delete), (3, Check)))], ...],
        Bounds(length_max=TRANSACTION_MAX),
    ]


class ResultStatus(IntEnum):
    """Status of an operation; the values are stored in snapshots."""

    DONE = 1
    CONFLICT = 2  # a precondition failed; the result has the key's current state
    NOT_FOUND = 3  # no such key to delete
    LEASE_NOT_FOUND = 4  # the lease was never granted or has ended
    LEASE_EXISTS = 5  # a lease with this ID exists
    FULL = 6  # a store limit is reached
    INVALID = 7  # a key, value or TTL is out of bounds
    SESSION_EXPIRED = 8  # not applied now, and whether it was applied earlier is no longer known


@value
class Result:
    """
    Result of one operation.

    :param index: log index of the operation's entry.
    :param version: version of the key afterward; 0 if it does not exist.
    :param modified_index: index of the key's last change; 0 if it does not exist.
    :param lease: the lease that was granted, kept alive or revoked.
    :param ttl_ms: TTL of that lease.
    """

    status: ResultStatus
    index: int
    version: int = 0
    modified_index: int = 0
    lease: int = 0
    ttl_ms: int = 0


class EventKind(IntEnum):
    """Type of a key change."""

    PUT = 1
    DELETE = 2
    EXPIRED = 3  # the key's lease expired


@value
class Event:
    """
    One change of a key. All keys of an ending lease are deleted at the same index.

    :param value: the new value for a PUT; otherwise empty.
    :param version: version of the key afterward; 0 if it was deleted.
    :param index: log index of the change.
    """

    kind: EventKind
    key: str
    value: bytes
    version: int
    index: int


def key_after(key: str) -> str:
    """Return the smallest key greater than `key`, at which the next page starts."""
    return key + '\0'


def prefix_end(prefix: str) -> str:
    """Return the end of the key range with `prefix`, or '' if it is unbounded."""
    for place in range(len(prefix) - 1, -1, -1):
        code = ord(prefix[place]) + 1
        if code in _SURROGATES:
            code = _SURROGATES.stop
        if code <= _CODE_POINT_MAX:
            return prefix[:place] + chr(code)
    return ''
