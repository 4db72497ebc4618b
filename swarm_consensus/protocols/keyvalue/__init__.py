"""
An ordered key-value store with versions, compare-and-set, leases and watches, as a state machine.

`store.py` and `leases.py` are deterministic: their state depends only on the sequence of
operations, so equal logs give equal stores. `watch.py` is local to a robot and not part of the
replicated state. Versions, indexes and leases follow etcd's semantics.
"""

from swarm_consensus.protocols.keyvalue.operations import (
    ANY,
    ELAPSED_MS_MAX,
    KEY_CHARACTERS_MAX,
    RESERVED_PREFIX,
    TRANSACTION_MAX,
    TTL_MS_MAX,
    VALUE_BYTES_MAX,
    Check,
    Delete,
    Expected,
    Grant,
    Item,
    KeepAlive,
    KeyOperation,
    Operation,
    Put,
    Result,
    ResultStatus,
    Revoke,
    Transaction,
    key_after,
    prefix_end,
)
from swarm_consensus.protocols.keyvalue.store import KeyPage, KeyValueImage, KeyValueStore
from swarm_consensus.protocols.keyvalue.watch import Event, EventKind, WatchEnd, WatchEnded, Watches

__all__ = [
    'ANY',
    'ELAPSED_MS_MAX',
    'KEY_CHARACTERS_MAX',
    'RESERVED_PREFIX',
    'TRANSACTION_MAX',
    'TTL_MS_MAX',
    'VALUE_BYTES_MAX',
    'Check',
    'Delete',
    'Event',
    'EventKind',
    'Expected',
    'Grant',
    'Item',
    'KeepAlive',
    'KeyOperation',
    'KeyValueImage',
    'KeyValueStore',
    'Operation',
    'KeyPage',
    'Put',
    'Result',
    'ResultStatus',
    'Revoke',
    'Transaction',
    'WatchEnd',
    'WatchEnded',
    'Watches',
    'key_after',
    'prefix_end',
]
