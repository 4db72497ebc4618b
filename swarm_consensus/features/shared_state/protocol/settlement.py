"""
Pruning of departed replicas, and handling of those that return.

Without pruning, a context would keep a row for every replica that ever existed. The history of
departed replicas is therefore periodically *settled*: one swarm-wide record lists the replicas that
continue and the last dot of each of the others. The swarm then moves to the next *level*, where all
dots of a replica count as seen if its name is from a lower level and it has no row. The settled
replicas' rows are dropped; their writes remain until removed.

Rules and assumptions:

1. There is one record per level. The caller must ensure this; the runtime commits the records to
   the replicated log. Partitions therefore cannot settle each other. Without a quorum no replica is
   pruned, but everything else keeps working.
2. A replica adopts a level only when it has the record and has seen everything that the record
   settles, as shown by its own rows or confirmed by a peer at that level.
3. Any dot after the last one in the record is void everywhere. If its robot returns, it takes a new
   name and reissues the void writes. Nothing is lost, duplicated or resurrected, because the record
   gives the exact cutoff. The one exception is the removal of a void write, which is undone if the
   author has not received it by then.
4. Records list the last dots of the newest RETIRED_MAX settled replicas. A robot that is away long
   enough to drop off this list cannot know which of its last writes the others saw and removed. It
   reports them (`Effects.lost`) instead of reissuing them. Acknowledged writes are not affected, so
   a robot with no unacknowledged writes loses nothing.

The writes of settled replicas are final, so a robot can replace its own in a counter with their
total (kinds.py).

Akka's Distributed Data prunes by moving a removed node's entries under markers that expire, so a
node that is away for longer resurrects them. This design uses levels instead of expiry times.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value
from swarm_consensus.features.shared_state.protocol.context import SEQUENCE_MAX, Context
from swarm_consensus.features.shared_state.protocol.ids import (
    ID_CHARACTERS_MAX,
    LEVEL_MAX,
    age_of,
    is_replica_id,
    level_of,
    robot_of,
)

KEPT_MAX = 1024
RETIRED_MAX = 256

_Id = Annotated[str, Bounds(length_max=ID_CHARACTERS_MAX)]
# name, its last dot, level at which it was settled
_Retired = tuple[
    _Id, Annotated[int, Bounds(maximum=SEQUENCE_MAX)], Annotated[int, Bounds(maximum=LEVEL_MAX)]
]


@value
class Settlement:
    """
    The settlement record of one level.

    :param level: level that this record establishes.
    :param kept: replicas from lower levels that continue, sorted.
    :param retired: settled replicas that are still listed, newest level last.
    :param retired_from: level from which all settled replicas are listed.
    """

    level: Annotated[int, Bounds(minimum=1, maximum=LEVEL_MAX)]
    kept: Annotated[tuple[_Id, ...], Bounds(length_max=KEPT_MAX)]
    retired: Annotated[tuple[_Retired, ...], Bounds(length_max=RETIRED_MAX)]
    retired_from: Annotated[int, Bounds(minimum=1, maximum=LEVEL_MAX)]

    def problem(self) -> str:
        """Return why a record from a peer or the log is invalid, or '' if it is valid."""
        names = (*self.kept, *(name for name, _, _ in self.retired))
        if not all(map(is_replica_id, names)) or len(set(names)) != len(names):
            return 'SETTLEMENT_NAMES'
        if not self.kept or not 1 <= self.retired_from <= self.level:
            return 'SETTLEMENT_RULES'
        if any(level_of(name) >= self.level for name in names):
            return 'SETTLEMENT_LEVELS'
        return ''

    def settles(self, writer: str) -> bool:
        """Return whether this or an earlier record settles a replica."""
        return level_of(writer) < self.level and writer not in self.kept

    def final(self, writer: str) -> int | None:
        """
        Return the last dot of a settled replica, or None if it is no longer known.

        Returns 0 for a replica that no record lists, because the settling robots never saw it.
        """
        for name, sequence, _ in self.retired:
            if name == writer:
                return sequence
        # It was settled above its name's level; if all those levels are listed, none of its dots
        # were seen.
        return 0 if level_of(writer) + 1 >= self.retired_from else None

    def joins(self, context: Context) -> bool:
        """Return whether a context's rows prove that it has seen everything this settles."""
        return context.level == self.level - 1 and all(
            context.rows.get(name, 0) >= sequence
            for name, sequence, level in self.retired
            if level == self.level
        )


def superseded(context: Context) -> set[str]:
    """Return the replicas whose robot has taken another name in a later boot."""
    newest: dict[str, str] = {}
    for writer in context.rows:
        robot = robot_of(writer)
        if robot not in newest or age_of(newest[robot]) < age_of(writer):
            newest[robot] = writer
    return {writer for writer in context.rows if newest[robot_of(writer)] != writer}


def settle(
    context: Context, before: Settlement | None, proposer: str, is_gone: Callable[[str], bool]
) -> Settlement | None:
    """
    Build the next level's record from a context, or None if there is nothing to settle.

    A settled replica's dots become void if this replica has not seen them, even if others have. The
    caller should therefore wait until departed replicas have been quiet for a while.

    :param before: record of this replica's current level; None at level 0.
    :param proposer: name of this replica, which is never settled.
    :param is_gone: returns whether a replica's robot has departed; mistakes do not affect safety.
    """
    old = superseded(context)
    gone = {
        writer: row
        for writer, row in context.rows.items()
        if writer != proposer
        and writer not in context.gaps
        and (writer in old or is_gone(robot_of(writer)))
    }
    if not gone:
        return None
    # Settle no more replicas than one record can list.
    names = sorted(gone)[:RETIRED_MAX]
    kept = tuple(sorted((context.rows.keys() | {proposer}) - set(names)))
    if len(kept) > KEPT_MAX:
        return None
    level = context.level + 1
    retired, retired_from = _retired(before, {name: gone[name] for name in names}, level)
    return Settlement(level, kept, retired, retired_from)


def _retired(
    before: Settlement | None, gone: Mapping[str, int], level: int
) -> tuple[tuple[tuple[str, int, int], ...], int]:
    """Return the replicas to list, and the level from which the list is complete."""
    named = [] if before is None else list(before.retired)
    retired_from = 1 if before is None else before.retired_from
    room = RETIRED_MAX - len(gone)
    while len(named) > room:
        # Drop whole levels, so that `retired_from` describes the list exactly.
        oldest = named[0][2]
        named = [each for each in named if each[2] != oldest]
        retired_from = oldest + 1
    named += [(name, gone[name], level) for name in sorted(gone)]
    return tuple(named), retired_from
