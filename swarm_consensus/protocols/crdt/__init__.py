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
from swarm_consensus.protocols.crdt.effects import Effects, Image, Keep, Own, Send, Standing
from swarm_consensus.protocols.crdt.kinds import Kind, Write
from swarm_consensus.protocols.crdt.local_writes import RefusedError
from swarm_consensus.protocols.crdt.messages import (
    MESSAGE_TYPES,
    Delta,
    Digest,
    Dots,
    Message,
    Pull,
    Pulled,
)
from swarm_consensus.protocols.crdt.operations import Action, Item, Operation, items_at, page
from swarm_consensus.protocols.crdt.replica import Replica
from swarm_consensus.protocols.crdt.settlement import Settlement
from swarm_consensus.protocols.crdt.state import State

__all__ = [
    'MESSAGE_TYPES',
    'Action',
    'Delta',
    'Digest',
    'Dots',
    'Effects',
    'Image',
    'Item',
    'Keep',
    'Kind',
    'Message',
    'Operation',
    'Own',
    'Pull',
    'Pulled',
    'RefusedError',
    'Replica',
    'ReplicaConfig',
    'Send',
    'Settlement',
    'Standing',
    'State',
    'Write',
    'items_at',
    'page',
]
