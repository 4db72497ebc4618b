"""
The effects of a replica, as one immutable batch.

The caller must first persist `keep` atomically, and only then send `send` and acknowledge the
writes it contains. A dot that was sent but not persisted could be reused after a reboot, and the
two writes would be mistaken for one.
"""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value
from swarm_consensus.features.shared_state.protocol.context import Context, Dot, context_of
from swarm_consensus.features.shared_state.protocol.ids import ID_CHARACTERS_MAX, LEVEL_MAX
from swarm_consensus.features.shared_state.protocol.kinds import Write
from swarm_consensus.features.shared_state.protocol.messages import (
    Message,
    WireSpans,
    WriterTable,
    spans_in,
)
from swarm_consensus.features.shared_state.protocol.settlement import Settlement


@value
class Own:
    """
    A replica name under which this robot's store has written.

    :param last: sequence number of the last dot created.
    :param heard: sequence number up to which another robot is known to have seen all dots.
    """

    name: Annotated[str, Bounds(length_max=ID_CHARACTERS_MAX)]
    last: int
    heard: int


@value
class ReplicaMetadata:
    """
    A replica's persistent state, other than its live writes.

    :param own: own names that are not yet settled, with the current one last; () before the first
        write.
    :param level: level of the context, which `writers` and `spans` complete.
    :param settlement: settlement record of the level; None at level 0.
    """

    own: tuple[Own, ...]
    level: Annotated[int, Bounds(maximum=LEVEL_MAX)]
    writers: WriterTable
    spans: WireSpans
    settlement: Settlement | None

    @property
    def context(self) -> Context:
        """Return the dots that were seen."""
        return context_of(self.level, spans_in(self.writers, self.spans))


@value
class ReplicaWrite:
    """
    Changes to persist.

    :param writes: live writes by dot; None if the dot is no longer live.
    """

    writes: tuple[tuple[Dot, Write | None], ...]
    metadata: ReplicaMetadata


@value
class ReplicaSend:
    """
    A message to send.

    :param to: the recipient; '' for all robots.
    """

    message: Message
    to: str = ''


@value
class ReplicaEffects:
    """
    One batch of effects.

    :param keep: changes to persist before anything is sent; None if there are none.
    :param send: messages to send.
    :param changed: keys whose content changed.
    :param lost: local writes that were discarded because it is no longer known whether peers had
        seen and removed them (settlement.py, rule 4).
    :param void: live writes of peers that a settlement invalidated.
    """

    keep: ReplicaWrite | None = None
    send: tuple[ReplicaSend, ...] = ()
    changed: tuple[str, ...] = ()
    lost: tuple[Write, ...] = ()
    void: tuple[Write, ...] = ()


@value
class Image:
    """A replica's stored state at shutdown: its `ReplicaMetadata` and its live writes."""

    metadata: ReplicaMetadata
    writes: tuple[Write, ...]
