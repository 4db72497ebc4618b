"""The value of a counter, from its writes and totals (kinds.py)."""

from __future__ import annotations

from collections.abc import Iterable

from swarm_consensus.features.shared_state.protocol.ids import level_of, robot_of
from swarm_consensus.features.shared_state.protocol.kinds import Write, newest_of_each, unpack_sums


def level_of_total(write: Write) -> int:
    """Return the level of a counter's total, or 0 for its other writes."""
    return int.from_bytes(write[2], 'big')


def count_of(writes: Iterable[Write]) -> int:
    """Return the value of a counter."""
    ordered = sorted(writes, key=lambda write: (write[2], write[3], write[4]))
    totals = {robot_of(write[3]): write for write in ordered if write[2]}
    covered = {robot: level_of_total(write) for robot, write in totals.items()}
    others = newest_of_each(
        write
        for write in ordered
        if not write[2] and level_of(write[3]) >= covered.get(robot_of(write[3]), 0)
    )
    count = 0
    for write in (*totals.values(), *others):
        up, down = unpack_sums(write[6])
        count += up - down
    return count
