"""
Searches as steps of missions (`mission.search`).

As with a task, the entry that schedules the step starts the search, and the entry that ends the
search ends the step. The input carries the floor, because the log does not know the site.
"""

from __future__ import annotations

import base64
from collections.abc import Callable
import json
from typing import Any
import zlib

from swarm_consensus.features.fleet.missions.protocol import events
from swarm_consensus.features.fleet.missions.protocol.bounds import NAME_CHARACTERS_MAX
from swarm_consensus.features.fleet.missions.protocol.rows import (
    Activity,
    ActivityState,
    MissionRow,
)
from swarm_consensus.features.fleet.search.protocol import operations as op
from swarm_consensus.features.fleet.search.protocol.rows import CELLS_MAX, SearchGrid, SearchPhase
from swarm_consensus.features.fleet.search.protocol.table import SEARCHES_MAX, SearchTable
from swarm_consensus.features.fleet.tasks.protocol.operations import CancelTask


def search_input(start: op.StartSearch) -> list[object]:
    """Return the input of the step that starts a search."""
    grid = start.grid
    floor = base64.b64encode(zlib.compress(start.floor)).decode()
    cells = grid.x, grid.y, grid.cell, grid.columns, grid.rows
    return [start.label, start.site, start.limit_ms, *cells, floor]


def _operation(step_input: bytes) -> op.StartSearch:
    # A value that a snapshot cannot encode must not enter the state.
    fields = json.loads(step_input)
    label, site, limit_ms, *cells, floor = fields
    if (
        list(map(type, fields)) != [str, str, int, float, float, float, int, int, str]
        or any(len(x) > NAME_CHARACTERS_MAX or b'\0' in x.encode() for x in (label, site))
        or not (0 < limit_ms <= op.DURATION_MS_MAX and cells[-1] > 0)
    ):
        raise ValueError('invalid search')
    mask = zlib.decompressobj().decompress(base64.b64decode(floor, validate=True), CELLS_MAX // 8)
    return op.StartSearch('', label, site, SearchGrid(*cells), mask, limit_ms)


class SearchSteps:
    """
    The search steps of all missions. A running step has the name of its search in `Activity.beat`.

    :param end: removes a step and records its last event.
    :param cancel: cancels the task of a look in this entry.
    """

    def __init__(
        self,
        end: Callable[[MissionRow, int, events.Event], None],
        cancel: Callable[[CancelTask], None],
    ) -> None:
        self._end = end
        self._cancel = cancel
        # Between two log entries, this is derived from the missions.
        self._steps: dict[tuple[str, int, int], tuple[MissionRow, Activity]] = {}

    def track(self, row: MissionRow, activity: Activity) -> None:
        """Take note of a new or restored search step."""
        self._steps[row.mission, row.run, activity.scheduled.number] = row, activity

    def advance(self, state: Any) -> bool:
        """Start or end one search or step, and return whether one was due."""
        for key, (row, activity) in sorted(self._steps.items()):
            number = activity.scheduled.number
            table = state.of(SearchTable)
            waits = not row.status.closed and row.activities.get(number) is activity
            if activity.state is ActivityState.RUNNING and not activity.lease:
                search = table.search(activity.beat.decode())
                if search is None or search.phase is not SearchPhase.RUNNING:
                    del self._steps[key]
                    if waits and activity.cancel_asked:
                        self._end(row, number, events.ActivityCancelled(number))
                    elif waits:
                        result = str(search.number if search else 0).encode()
                        self._end(row, number, events.ActivityCompleted(number, 1, result))
                    return True
                if activity.cancel_asked or not waits:
                    self._apply(state, op.EndSearch(search.name))
                    return True
            elif not waits:
                del self._steps[key]
            elif activity.state is ActivityState.READY:
                if why := self._start(state, activity):
                    failed = events.ActivityFailed(number, 1, 'SearchRefused', why, True)
                    self._end(row, number, failed)
                return True
        return False

    def _start(self, state: Any, activity: Activity) -> str:
        """Start the search of a step, or return why it is refused."""
        try:
            start = _operation(activity.scheduled.input)
        except (ValueError, TypeError, RecursionError, zlib.error):
            return 'the search or its label is invalid'
        outcome = self._apply(state, start)
        if outcome.status is not op.SearchStatus.DONE:
            return f'{SEARCHES_MAX} searches are running'
        activity.state = ActivityState.RUNNING
        activity.beat = outcome.name.encode()
        return ''

    def _apply(self, state: Any, asked: op.StartSearch | op.EndSearch) -> op.SearchCommandOutcome:
        table: SearchTable = state.of(SearchTable)
        return table.apply_with_state(state, op.SearchCommand('', 0, 0, asked), self._cancel)[0]
