"""Sends the requests of the API to a robot, and turns every failure into a ProblemError."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass
import time
from typing import Any, TypeVar

import msgspec

from swarm_consensus.client import AsyncioSwarmClient
from swarm_consensus.core.client.calls import DISCOVERY_TIMEOUT_S
from swarm_consensus.core.loop.values.client_errors import RobotNotFoundError, SwarmClientError
from swarm_consensus.features.fleet.dispatch.documents import (
    EventPage,
    MissionPage,
    TaskDocument,
    TaskPage,
    WorkEvent,
)
from swarm_consensus.features.fleet.dispatch.messages import PageKind
from swarm_consensus.views.console.panel import IN_PROCESS, PanelContext
from swarm_consensus.views.http.problems import ProblemCode, ProblemError, problem_of
from swarm_consensus.views.live.client_pool import ClientPool
from swarm_consensus.views.text import NO_ROBOT
from swarm_consensus.views.values import SwarmView

T = TypeVar('T')

# The timeout of a request at the robot. It outlasts an election.
SWARM_TIMEOUT_S = 5.0
# A snapshot is too expensive for each request.
VIEW_AGE_MAX_S = 0.5
# Each robot that is not found delays a change by the timeout of the discovery.
ROBOTS_TRIED_MAX = 3

_KINDS: dict[type, PageKind] = {
    TaskPage: PageKind.TASKS,
    MissionPage: PageKind.MISSIONS,
    EventPage: PageKind.EVENTS,
}


class _NotSentError(ProblemError):
    """The robot was not found, so it does not have the request."""


class SwarmBackend:
    """
    The swarm behind the API.

    :param own_robot: the robot on which the server runs, if any. It is asked while it has a quorum.
    """

    def __init__(self, context: PanelContext, own_robot: str = '') -> None:
        self.context = context
        self._own_robot = own_robot
        self._view: asyncio.Task[SwarmView] | None = None
        self._view_s = 0.0

    async def view(self) -> SwarmView:
        """Return a recent snapshot."""
        if self._view is None or time.monotonic() - self._view_s > VIEW_AGE_MAX_S:
            self._view = asyncio.create_task(self.context.look())
            self._view_s = time.monotonic()
        return await asyncio.shield(self._view)

    async def connect(self, *, changes: bool = False, robot: str = '') -> RobotSession:
        """Choose the robot for the next requests, unless one is given."""
        return (await self._sessions(changes, robot))[0]

    async def change(
        self, request: Callable[[AsyncioSwarmClient], Awaitable[T]], robot: str = ''
    ) -> T:
        """Send a change to a given robot, or else to the first that is found; return a success."""
        *preferred, last = await self._sessions(True, robot)
        for session in preferred:
            with suppress(_NotSentError):
                return await session.ask(request)
        return await last.ask(request)

    async def _sessions(self, changes: bool, robot: str) -> list[RobotSession]:
        """Return the robots to try, best first; raise ProblemError if there is none."""
        view = await self.view()
        heard = [row.robot for row in view.robots if row.heard]
        usable = [row.robot for row in view.robots if row.heard and row.has_quorum]
        first = self._own_robot if self._own_robot in usable else view.to_ask
        robots = [robot] if robot else list(dict.fromkeys([first, *usable, *heard]))
        sessions = [
            RobotSession(self.context.clients, each, namespace, view.has_quorum, changes)
            for each in robots[:ROBOTS_TRIED_MAX]
            if (namespace := self.context.source.namespace_of(each))
        ]
        if sessions:
            return sessions
        if self.context.in_process:
            raise ProblemError(ProblemCode.UNAVAILABLE, IN_PROCESS)
        if robot:
            raise ProblemError(ProblemCode.NOT_FOUND, f"there is no robot '{robot}'")
        raise ProblemError(ProblemCode.UNAVAILABLE, NO_ROBOT)

    async def current(self, stale: bool) -> RobotSession:
        """Return a robot that has applied every acknowledged change, unless it may be stale."""
        session = await self.connect()
        if not stale:
            await session.ask(lambda client: client.read_log(count_max=1, timeout=SWARM_TIMEOUT_S))
        return session

    async def page(
        self, kind: type[T], name: str = '', *, stale: bool = False, **filters: Any
    ) -> T:
        """Read a page; `filters` are those of `client.dispatch.read`."""
        session = await self.connect()
        reading = await session.ask(
            lambda client: client.dispatch.read(
                _KINDS[kind], name, linearizable=not stale, timeout=SWARM_TIMEOUT_S, **filters
            )
        )
        page = msgspec.json.decode(reading.page, type=kind)
        if isinstance(page, TaskPage):
            await self._add_task_times(page.items)
        elif isinstance(page, EventPage):
            await self._add_event_times([each for each in page.items if each.kind != 'gap'])
        return page

    async def _add_task_times(self, tasks: list[TaskDocument]) -> None:
        rows = await self.context.work_record.orders([(each.name, each.index) for each in tasks])
        for task, row in zip(tasks, rows, strict=True):
            if row is not None and not row.late:
                task.ordered_at = row.ordered_at
                task.started_at = row.started_at
                task.ended_at = row.ended_at

    async def _add_event_times(self, events: list[WorkEvent]) -> None:
        times = await self.context.work_record.times([each.index for each in events])
        for event, time_of_change in zip(events, times, strict=True):
            event.time = time_of_change


@dataclass(frozen=True)
class RobotSession:
    """Requests to one robot. `has_quorum` and `changes` are those of `problem_of`."""

    clients: ClientPool
    robot: str
    namespace: str
    has_quorum: bool
    changes: bool

    async def ask(
        self,
        request: Callable[[AsyncioSwarmClient], Awaitable[T]],
        is_usable: Callable[[T], bool] = lambda answer: False,
    ) -> T:
        """Return the result of a request if it is a success, or usable all the same."""
        try:
            async with asyncio.timeout(DISCOVERY_TIMEOUT_S + SWARM_TIMEOUT_S):
                answer = await self.clients.ask(self.namespace, request)
        except (ValueError, RecursionError) as error:
            raise ProblemError(ProblemCode.REFUSED, str(error)) from None
        except RobotNotFoundError as error:
            raise _NotSentError(ProblemCode.UNAVAILABLE, str(error)) from None
        except (SwarmClientError, TimeoutError) as error:
            code = ProblemCode.OUTCOME_UNKNOWN if self.changes else ProblemCode.UNAVAILABLE
            raise ProblemError(code, str(error) or f'{self.robot} has not answered') from None
        problem = problem_of(answer, changes=self.changes, has_quorum=self.has_quorum)
        if problem is not None and not is_usable(answer):
            raise problem
        return answer
