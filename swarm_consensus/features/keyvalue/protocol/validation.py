"""Validation of a user's requests to the key-value store, for the services and the channel."""

from __future__ import annotations

from collections.abc import Iterable
import math

from swarm_consensus.core.base.bounds import COMMAND_OVERHEAD_BYTES
from swarm_consensus.core.settings.size_limits import VALUE, SizeLimit
from swarm_consensus.features.keyvalue.protocol.operations import (
    ANY,
    KEY_CHARACTERS_MAX,
    TRANSACTION_MAX,
    TTL_MS_MAX,
    Delete,
    Grant,
    KeyOperation,
    Operation,
    Put,
    Transaction,
    key_after,
    prefix_end,
)

CHANGE = SizeLimit(
    VALUE.maximum + COMMAND_OVERHEAD_BYTES,
    'bytes of keys and values',
    described=f'about {COMMAND_OVERHEAD_BYTES:,} more than {VALUE.described}',
)


def check_size(operations: Iterable[KeyOperation]) -> None:
    """Raise ValueError if the keys and values exceed the size limit of one change."""
    size = 0
    for each in operations:
        size += len(each.key.encode()) + len(each.expected.value or b'')
        size += len(each.value) if type(each) is Put else 0
    if size > CHANGE.maximum:
        raise ValueError(CHANGE.exceeded('the change', size))


def check_operation(operation: Operation) -> None:
    """Raise ValueError if an operation is invalid."""
    if isinstance(operation, (Put, Delete)):
        _check_key('the key', operation)
    elif isinstance(operation, Grant):
        _check_ttl(operation.ttl_ms / 1000)
    elif not operation.lease:
        raise ValueError('0 is not a valid lease id')


def check_transaction(transaction: Transaction) -> None:
    """Raise ValueError if a transaction is invalid."""
    operations = transaction.operations
    for each in operations:
        _check_key('a key', each)
    if not 0 < len(operations) <= TRANSACTION_MAX:
        raise ValueError(f'{len(operations)} operations, give 1 to {TRANSACTION_MAX}')
    if len({operation.key for operation in operations}) < len(operations):
        raise ValueError('duplicate key in the transaction')


def ttl_ms(ttl_s: float) -> int:
    """
    Return a lease TTL in ms, rounded up so that the lease never expires early.

    :raises ValueError: the TTL is out of range.
    """
    _check_ttl(ttl_s)
    return min(math.ceil(ttl_s * 1000), TTL_MS_MAX)


def key_bounds(key: str, prefix: str, first: str, last: str, after: str) -> tuple[str, str]:
    """
    Return the bounds of a read with the fields of the service `range`: `first` <= key < `last`.

    :returns: (first, last); an empty last means no upper bound.
    :raises ValueError: the key or the prefix is longer than any key.
    """
    what, text = ('the key', key) if key else ('the prefix', prefix)
    if len(text) > KEY_CHARACTERS_MAX:
        raise ValueError(SizeLimit(KEY_CHARACTERS_MAX, 'characters').exceeded(what, len(text)))
    if key:
        return key, key_after(key)
    firsts = (first, prefix, key_after(after) if after else '')
    return max(firsts), min(filter(None, (last, prefix_end(prefix))), default='')


def _check_key(what: str, operation: KeyOperation) -> None:
    key, expected = operation.key, operation.expected
    if not 0 < len(key) <= KEY_CHARACTERS_MAX:
        raise ValueError(
            f'{what} has {len(key)} characters, it must have 1 to {KEY_CHARACTERS_MAX}'
        )
    version, index = expected.version, expected.modified_index
    if version < ANY or index < ANY:
        raise ValueError(f'expected version {version} and index {index} must not be below -1')


def _check_ttl(ttl_s: float) -> None:
    if not 0.0 < ttl_s <= TTL_MS_MAX / 1000:
        raise ValueError(
            f'the ttl is {ttl_s} s, it must be above 0 s and at most {TTL_MS_MAX // 1000} s'
        )
