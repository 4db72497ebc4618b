"""
Shared state: a map of registers, sets and counters that every robot may write at any time.

These are delta-state CRDTs: despite loss, duplication, reordering and partitions, replicas that
have seen the same writes hold byte-identical state. `kinds.py` defines the types, `state.py` the
join, `replica.py` and `anti_entropy.py` the synchronization, and `settlement.py` the pruning of
departed robots.

Byzantine faults are not tolerated: any admitted robot can write, remove or hide anything. It cannot
crash a peer, exhaust its memory or push its clock arbitrarily far ahead.
"""

from swarm_consensus.protocols.crdt.config import ReplicaConfig
from swarm_consensus.protocols.crdt.effects import (
    Image,
    Own,
    ReplicaEffects,
    ReplicaMetadata,
    ReplicaSend,
    ReplicaWrite,
)
from swarm_consensus.protocols.crdt.kinds import SharedKind, Write
from swarm_consensus.protocols.crdt.local_writes import WriteRefusedError
from swarm_consensus.protocols.crdt.messages import (
    MESSAGE_TYPES,
    Delta,
    Dots,
    Message,
    Pull,
    Pulled,
    StateDigest,
)
from swarm_consensus.protocols.crdt.operations import (
    Action,
    SharedItem,
    SharedOperation,
    items_at,
    page,
)
from swarm_consensus.protocols.crdt.replica import Replica
from swarm_consensus.protocols.crdt.settlement import Settlement
from swarm_consensus.protocols.crdt.state import ReplicaState

__all__ = [
    'MESSAGE_TYPES',
    'Action',
    'Delta',
    'StateDigest',
    'Dots',
    'ReplicaEffects',
    'Image',
    'SharedItem',
    'ReplicaWrite',
    'SharedKind',
    'Message',
    'SharedOperation',
    'Own',
    'Pull',
    'Pulled',
    'WriteRefusedError',
    'Replica',
    'ReplicaConfig',
    'ReplicaSend',
    'Settlement',
    'ReplicaMetadata',
    'ReplicaState',
    'Write',
    'items_at',
    'page',
]
