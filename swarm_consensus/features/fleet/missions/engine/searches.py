"""The side effects of `mission.search`, which read this robot's site and replica."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import astuple
import json
from typing import TYPE_CHECKING

from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.missions.protocol.bounds import PAYLOAD_BYTES_MAX
from swarm_consensus.features.fleet.missions.protocol.searches import search_input
from swarm_consensus.features.fleet.search.listing import SearchGap
from swarm_consensus.features.fleet.search.protocol.rows import SearchPhase, SeenObject
from swarm_consensus.features.fleet.search.protocol.table import SEARCHES_MAX, SearchTable

if TYPE_CHECKING:
    from swarm_consensus.core.loop.interface.core import Core

# Leaves room for the envelope of a side effect.
_BYTES_MAX = PAYLOAD_BYTES_MAX - 100


@value
class FinishedSearch:
    """A search that has ended; the fields are those of `SearchState`."""

    name: str
    phase: SearchPhase
    share: float
    found: tuple[SeenObject, ...]
    gaps: tuple[SearchGap, ...]
    notes: tuple[str, ...]


def plan_search(core: Core | None, label: str, area: Sequence[float], limit: float) -> object:
    """Return the input of the step; raise ValueError if the search is invalid."""
    # Most missions do not search, and these modules need numpy.
    from swarm_consensus.features.fleet.search import cells, messages, runtime

    if not (core and (site := runtime.searchable_site(core.config))):
        raise ValueError(runtime.NO_SITE)
    order = messages.SearchOrder(label, tuple(area), '', limit)
    given = search_input(cells.search_of(site.floor, order))
    if len(json.dumps(given)) > _BYTES_MAX:
        raise ValueError('the floor plan is too detailed for one step; give a smaller area')
    return given


def read_search(core: Core | None, number: int) -> object:
    """Return the fields of a `FinishedSearch`, with as many objects as fit into a history."""
    from swarm_consensus.features.fleet.search.runtime import search_state

    table = core.state.of(SearchTable) if core else SearchTable()
    if (row := table.searches.get(number)) is None:
        raise LookupError(f'the result is lost, because {SEARCHES_MAX} later searches have ended')
    state = search_state(table, row, row.changed_ms)
    found = [
        (x.id, x.label, x.probability, round(x.x, 3), round(x.y, 3), round(x.z, 3))
        for x in state.found
    ]
    fields = [state.name, state.phase, state.share, found, [*map(astuple, state.gaps)], state.notes]
    while found and len(json.dumps(fields)) > _BYTES_MAX:
        found.pop()
        fields[-1] = (*state.notes, f'the mission keeps only the {len(found)} likeliest objects')
    return fields
