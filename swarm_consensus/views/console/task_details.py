"""
Reads the places and the time limits of tasks, which their events do not carry.

The view learns places only while a task is live, so it lacks those of tasks that ended before.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from itertools import takewhile
import time

from aiohttp import web
import msgspec

from swarm_consensus.core.base.values import replace, value
from swarm_consensus.features.fleet.dispatch.documents import PlaceDocument, TaskPage
from swarm_consensus.features.fleet.dispatch.messages import PAGE_ITEMS_MAX, PageKind
from swarm_consensus.features.fleet.tasks.time_limits import ABSOLUTE_LIMITS
from swarm_consensus.views.console.panel import PanelContext
from swarm_consensus.views.values import TaskLine, WorkView

# A read only adds details to an answer, so it may delay that answer by at most this much.
READ_S = 2.0
# After a failure, nothing is read for this long.
RETRY_S = 10.0


@value
class _Details:
    """The places of a task at the log index of a change, and its limits as Unix times."""

    index: int
    at: PlaceDocument
    to: PlaceDocument | None
    dates: dict[str, float]


class TaskDetails:
    """A cache that reads only the tasks for which a page asks, once for each change."""

    def __init__(self, context: PanelContext) -> None:
        self._context = context
        self._known: dict[str, _Details] = {}
        self._retry_s = 0.0

    def lacks_places(self, line: TaskLine) -> bool:
        """Return whether `place_m` may be only one of the places of an ended task."""
        is_placed = line.location or line.to_m or self._context.in_process
        return line.ended and not is_placed and self._of(line) is None

    def with_places(self, line: TaskLine) -> TaskLine:
        """Return the line of an ended task with the places that were read."""
        if not line.ended or (found := self._of(line)) is None:
            return line
        line = replace(line, place_m=(found.at.x, found.at.y, found.at.z))
        line = replace(line, location=found.at.location)
        if (to := found.to) is None:
            return line
        return replace(line, to_m=(to.x, to.y), destination=to.location)

    def dates(self, line: TaskLine) -> dict[str, float]:
        """Return the time limits that are set on an unfinished task, as Unix times by name."""
        found = self._of(line)
        return {} if found is None or line.ended else found.dates

    async def read(self, work: WorkView, lines: Sequence[TaskLine]) -> None:
        """Read the details of some lines, as far as the robot gives them in time."""
        wanted = {line.task for line in lines if self._of(line) is None}
        if not wanted or work.problem or time.monotonic() < self._retry_s:
            return
        names = sorted({line.task for line in work.tasks} | wanted)
        self._known = {name: self._known[name] for name in names if name in self._known}
        with suppress(TimeoutError):
            async with asyncio.timeout(READ_S):
                while wanted and time.monotonic() >= self._retry_s:
                    # One request reads the wanted tasks whose names follow each other.
                    first = names.index(min(wanted))
                    run = list(takewhile(wanted.__contains__, names[first:][:PAGE_ITEMS_MAX]))
                    wanted -= set(run)
                    await self._read_run(work.robot, names[first - 1] if first else '', run)

    def _of(self, line: TaskLine) -> _Details | None:
        found = self._known.get(line.task)
        return found if found and found.index == line.index else None

    async def _read_run(self, robot: str, after: str, run: list[str]) -> None:
        reading = None
        with suppress(web.HTTPException):
            _, reading = await self._context.ask(
                robot,
                lambda client: client.dispatch.read(
                    PageKind.TASKS,
                    run[0] if len(run) == 1 else '',
                    after=after,
                    ended=True,
                    count_max=len(run),
                    linearizable=False,
                    timeout=READ_S / 2,
                ),
            )
        if not reading:
            self._retry_s = time.monotonic() + RETRY_S
            return
        for task in msgspec.json.decode(reading.page, type=TaskPage).items:
            ahead_s = {date: getattr(task, limit) for limit, date in ABSOLUTE_LIMITS.items()}
            dates = {date: time.time() + s for date, s in ahead_s.items() if s is not None}
            self._known[task.name] = _Details(task.index, task.at, task.to, dates)
