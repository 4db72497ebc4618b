"""Finds the transports that a mission may have added before, in a part of the log that is lost."""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.loop.interface.findings import acknowledged, and_more
from swarm_consensus.features.fleet.tasks.finding_kinds import TRANSPORT_MAY_REPEAT
from swarm_consensus.features.fleet.tasks.protocol.explainer import MAY_REPEAT
from swarm_consensus.features.fleet.tasks.protocol.state import (
    RESTORED_MISSIONS_KEY,
    StateWithTasks,
)


def possible_repeats(state: StateWithTasks) -> frozenset[str]:
    """Return the new transports of the missions that have outlasted a restore or a recovery."""
    mark = state.keyvalue.get(RESTORED_MISSIONS_KEY)
    if (
        mark is None
        or acknowledged(state.keyvalue, TRANSPORT_MAY_REPEAT.code) >= mark.modified_index
    ):
        return frozenset()
    book = state.tasks
    return frozenset(
        name
        for name in state.tasks_of_oldest_missions(int(mark.value))
        # An earlier transport is unconfirmed, and waits for `swarm tasks resolve`.
        if book.step_of(name) and book.live[name].added_index > mark.modified_index
    )


def repeat_findings(state: StateWithTasks) -> Iterator[Finding]:
    """Yield the finding about those transports."""
    mark = state.keyvalue.get(RESTORED_MISSIONS_KEY)
    if mark is not None and (names := possible_repeats(state)):
        yield TRANSPORT_MAY_REPEAT.finding(
            f"task '{min(names)}' waits: {MAY_REPEAT}" + and_more(len(names), 'transport'),
            'cancel the missions whose loads have moved, or put the loads back; then run '
            '`swarm acknowledge transport-may-repeat`',
            shared=True,
            event=mark.modified_index,
        )
