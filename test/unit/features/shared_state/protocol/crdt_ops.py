"""Random replica operations and helpers for the shared state tests."""

from __future__ import annotations

from dataclasses import dataclass
from random import Random

from swarm_consensus.features.shared_state.protocol.config import ReplicaConfig
from swarm_consensus.features.shared_state.protocol.kinds import SharedKind
from swarm_consensus.features.shared_state.protocol.messages import Delta, tabled
from swarm_consensus.features.shared_state.protocol.replica import Replica
from swarm_consensus.features.shared_state.protocol.state import ReplicaState

KEYS = ('a', 'a/b', 'a/c', 'd')
ITEMS = (b'x', b'y', b'')
NAMES = ('put', 'assign', 'add', 'grow', 'discard', 'increment', 'remove', 'remove_map')


@dataclass(frozen=True)
class Op:
    """One local operation."""

    name: str
    key: str
    item: bytes = b''
    amount: int = 0
    now_ms: int = 0

    def do(self, replica: Replica) -> None:
        """Apply the operation to a replica."""
        if self.name == 'put':
            replica.put(self.key, self.item, self.now_ms)
        elif self.name == 'assign':
            replica.assign(self.key, self.item)
        elif self.name == 'add':
            replica.add(self.key, self.item)
        elif self.name == 'grow':
            replica.add(self.key, self.item, SharedKind.GROW_SET)
        elif self.name == 'discard':
            replica.discard(self.key, self.item)
        elif self.name == 'increment':
            replica.increment(self.key, self.amount)
        elif self.name == 'remove':
            replica.remove(self.key)
        else:
            replica.remove('a/')


def random_op(random: Random, now_ms: int = 0) -> Op:
    """Return a random operation; the robots' clocks differ by up to 10 ms."""
    return Op(
        random.choice(NAMES),
        random.choice(KEYS),
        random.choice(ITEMS),
        random.randint(-3, 3),
        now_ms + random.randrange(10),
    )


def replica(name: str, seed: int = 0, **changes: int) -> Replica:
    """Return a new replica."""
    return Replica(ReplicaConfig(name, **changes), 1, Random(f'{seed}/{name}'))


def deltas(of: Replica) -> list[Delta]:
    """Take the deltas that a replica broadcasts."""
    effects = of.take_effects()
    return [] if effects is None else [s.message for s in effects.send if type(s.message) is Delta]


def joined(*parts: Delta | ReplicaState) -> ReplicaState:
    """Return the join of states and deltas, in that order."""
    state = ReplicaState()
    for part in parts:
        state.join(whole(part) if isinstance(part, ReplicaState) else part)
    return state


def merge(to: Replica, state: ReplicaState) -> None:
    """Merge a whole state into a replica."""
    to.receive('peer', whole(state), 0)


def read(state: ReplicaState) -> dict[tuple[str, SharedKind], object]:
    """Return the user-visible values by key and type."""
    from swarm_consensus.features.shared_state.protocol import counts, kinds

    found: dict[tuple[str, SharedKind], object] = {}
    for key in state.keys():
        for kind in state.kinds_of(key):
            writes = state.writes_of(key, kind)
            if kind is SharedKind.REGISTER:
                found[key, kind] = kinds.winner(writes)[6]
            elif kind is SharedKind.MULTI:
                found[key, kind] = kinds.values_of(writes)
            elif kind is SharedKind.COUNTER:
                found[key, kind] = counts.count_of(writes)
            else:
                found[key, kind] = kinds.items_of(writes)
    return found


def whole(state: ReplicaState) -> Delta:
    """Return a whole state as one delta."""
    spans = [span for span in state.context.spans() if span[2]]
    writers, wire = tabled(spans)
    places = {writer: place for place, writer in enumerate(writers)}
    writes = [
        (key, kind, item, places.setdefault(writer, len(places)), sequence, time, value)
        for key, kind, item, writer, sequence, time, value in state.writes()
    ]
    return Delta(tuple(places), tuple(writes), wire)
