"""
Slow reference model that defines the CRDT types by a causal log of all operations.

Each operation records the operations that its robot had seen. A write is live until an operation
that has seen it overwrites or removes it. The model uses no dots, contexts or joins.
"""

from __future__ import annotations

from dataclasses import dataclass

from crdt_ops import Op

from swarm_consensus.features.shared_state.protocol.kinds import SharedKind

WRITES = {
    'put': SharedKind.REGISTER,
    'assign': SharedKind.MULTI,
    'add': SharedKind.ADD_SET,
    'grow': SharedKind.GROW_SET,
    'increment': SharedKind.COUNTER,
}


@dataclass(frozen=True)
class Logged:
    """An operation in the log."""

    number: int
    robot: str
    op: Op
    time: int
    seen: frozenset[int]

    def removes(self, other: Logged) -> bool:
        """Return whether this operation has seen `other` and overwrites or removes it."""
        if other.number not in self.seen or other.op.name not in WRITES:
            return False
        mine, its = self.op, other.op
        if mine.name == 'remove':
            return mine.key == its.key
        if mine.name == 'remove_map':
            return its.key.startswith('a/')
        if mine.name == 'discard':
            return its.name == 'add' and (mine.key, mine.item) == (its.key, its.item)
        if mine.name in ('put', 'assign'):
            return (mine.name, mine.key) == (its.name, its.key)
        if mine.name in ('add', 'grow'):
            return (mine.name, mine.key, mine.item) == (its.name, its.key, its.item)
        return False

    def goes_on(self, other: Logged) -> bool:
        """Return whether this increment includes and supersedes `other`."""
        return (
            other.number in self.seen
            and self.op.name == other.op.name == 'increment'
            and (self.robot, self.op.key) == (other.robot, other.op.key)
        )


class Twin:
    """Log of all operations, used as the reference model."""

    def __init__(self) -> None:
        self.log: list[Logged] = []

    def append(self, robot: str, op: Op, time: int, seen: set[int]) -> int:
        """Append an operation and return its number."""
        self.log.append(Logged(len(self.log), robot, op, time, frozenset(seen)))
        return len(self.log) - 1

    def is_closed(self, seen: set[int]) -> bool:
        """Return whether `seen` is causally closed."""
        return all(self.log[number].seen <= seen for number in seen)

    def read(self, seen: set[int]) -> dict[tuple[str, SharedKind], object]:
        """Return the values that a robot reads after seeing these operations."""
        ops = [self.log[number] for number in sorted(seen)]
        force: dict[tuple[str, SharedKind], list[Logged]] = {}
        for op in ops:
            kind = WRITES.get(op.op.name)
            if kind is not None and not any(
                other.removes(op) or other.goes_on(op) for other in ops
            ):
                force.setdefault((op.op.key, kind), []).append(op)
        found: dict[tuple[str, SharedKind], object] = {}
        for (key, kind), writes in force.items():
            if kind is SharedKind.REGISTER:
                found[key, kind] = max(writes, key=lambda w: (w.time, w.robot)).op.item
            elif kind is SharedKind.COUNTER:
                found[key, kind] = self._count(key, ops)
            else:
                found[key, kind] = tuple(sorted({write.op.item for write in writes}))
        return found

    def _count(self, key: str, ops: list[Logged]) -> int:
        """
        Return a counter's value: the sum of each robot's live increments.

        An increment that no removal has seen also keeps the same robot's earlier increments, back
        to the last one that this robot had seen removed.
        """
        total = 0
        for robot in {op.robot for op in ops}:
            chain: list[Logged] = []
            for op in ops:
                if (op.robot, op.op.name, op.op.key) != (robot, 'increment', key):
                    continue
                visible = [self.log[number] for number in op.seen]
                if chain and any(other.removes(chain[-1]) for other in visible):
                    chain = []
                chain.append(op)
            if chain and not any(other.removes(chain[-1]) for other in ops):
                total += sum(op.op.amount for op in chain)
        return total
