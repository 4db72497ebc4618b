"""Searches and questions in the Python clients: `client.search`."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
import getpass
import math
import os
from typing import Any

from swarm_consensus.core.base.values import value
from swarm_consensus.core.client.attempts import Resend
from swarm_consensus.core.client.given import checked_text
from swarm_consensus.core.client.loops import Deadline, Loop
from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.twins import Twin, awaited, coroutine_twin
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.answers import Answer, LocalAnswer, Outcome, content
from swarm_consensus.core.loop.values.client_errors import RobotNotFoundError
from swarm_consensus.core.ros.patches.polling_future import PollingFuture
from swarm_consensus.core.ros.same_fields import from_message
from swarm_consensus.features.fleet.search.listing import QuestionState, SearchState
from swarm_consensus.features.fleet.search.protocol.rows import QuestionImage, SearchPhase
from swarm_consensus.features.fleet.site.client import with_locations
from swarm_consensus.features.fleet.site.locations import Location, find_location
from swarm_consensus.srv import ChangeSearch, ListSearches

# `wait` lists the search at this interval.
POLL_S = 0.5
# A robot may lack a search for this long after another robot has started it.
LAG_S = 3.0


@content('searches', 'questions', 'images')
@value
class SearchList(LocalAnswer):
    """Searches and questions, oldest first. With the status NO_QUORUM they may be out of date."""

    status: Status
    reason: str
    searches: tuple[SearchState, ...] = ()
    questions: tuple[QuestionState, ...] = ()
    images: tuple[QuestionImage, ...] = ()


@dataclass(frozen=True, slots=True)
class SearchChange(Outcome):
    """Result of a change; `name` is that of the search that was started."""

    status: Status
    reason: str
    name: str = ''


@dataclass(frozen=True, slots=True)
class SearchRun(Answer):
    """
    The result of waiting for a search.

    :param status: DECIDED if the search has ended, in any phase; REFUSED if there is no such
        search. After the timeout, NO_QUORUM if the robot has no majority, and otherwise UNKNOWN.
    :param search: the last known state; None if there is none.
    """

    status: Status
    reason: str
    search: SearchState | None = None

    def __bool__(self) -> bool:
        return self.search is not None and self.search.phase is SearchPhase.FINISHED


class SearchMethods(ClientMethods):
    """Searches of the site, and questions about uncertain objects."""

    def start(
        self,
        label: str = '',
        area: Sequence[float | str] = (),
        *,
        name: str = '',
        limit: float = 3600.0,
        timeout: float = 2.0,
        request_id: str = '',
    ) -> PollingFuture[SearchChange]:
        """
        Start a search.

        :param label: '' finds all objects.
        :param area: two opposite corners, as x, y, x, y or as two locations; () for the whole site.
        :param name: '' lets the swarm choose one.
        :param limit: seconds after which the search times out.
        """
        request = ChangeSearch.Request(
            name=checked_text(name), label=checked_text(label), limit=float(limit)
        )

        def send(locations: Sequence[Location]) -> PollingFuture[SearchChange]:
            for each in area:
                if isinstance(each, str):
                    corner = find_location(locations, each)
                    request.area.extend((corner.x, corner.y))
                else:
                    request.area.append(float(each))
            return self._change(request.START, request, timeout, request_id)

        return with_locations(self._connection, area, send, SearchChange, timeout)

    def list(
        self, name: str = '', *, images: bool = False, timeout: float = 2.0
    ) -> PollingFuture[SearchList]:
        """
        List all searches and questions, or the named one.

        :param images: also return the JPEGs of the named question.
        """
        return self._connection.ask(
            ListSearches,
            'list_searches',
            ListSearches.Request(name=checked_text(name), images=images),
            convert=_listed,
            otherwise=lambda why: SearchList(Status.UNKNOWN, why),
            timeout=timeout,
            retry=Resend.READ,
        )

    def wait(self, name: str, *, timeout: float = math.inf) -> PollingFuture[SearchRun]:
        """
        Wait for the end of a search, also through restarts. A timeout does not cancel it.

        :raises ValueError: the name is empty, or the timeout is negative.
        """
        if not name or not timeout >= 0:
            raise ValueError('give the name of a search, and a timeout of at least 0 s')
        return self._run_coroutine(_wait, checked_text(name), timeout)

    def cancel(
        self, name: str, *, timeout: float = 2.0, request_id: str = ''
    ) -> PollingFuture[SearchChange]:
        """Cancel a search; it keeps its result so far."""
        request = ChangeSearch.Request(name=checked_text(name))
        return self._change(request.CANCEL, request, timeout, request_id)

    def answer(
        self,
        question: str,
        label: str,
        *,
        operator: str = '',
        timeout: float = 2.0,
        request_id: str = '',
    ) -> PollingFuture[SearchChange]:
        """
        Answer a question, or correct its answer.

        :param label: '' if nothing is there.
        :param operator: by default the login name. The name of a station's key replaces it.
        """
        request = ChangeSearch.Request(name=checked_text(question), label=checked_text(label))
        request.operator_name = checked_text(operator or _login_name())
        return self._change(request.ANSWER, request, timeout, request_id)

    def _change(
        self, operation: int, request: ChangeSearch.Request, timeout: float, request_id: str
    ) -> PollingFuture[SearchChange]:
        request.operation = operation
        request.request_id = self._connection.request_id(request_id)
        return self._connection.change(
            ChangeSearch, 'change_search', request, SearchChange, timeout
        )


class AsyncioSearchMethods(Twin):
    """`SearchMethods` for asyncio programs."""

    start = awaited(SearchMethods.start)
    list = awaited(SearchMethods.list)
    wait = coroutine_twin(SearchMethods.wait)
    cancel = awaited(SearchMethods.cancel)
    answer = awaited(SearchMethods.answer)


def _listed(response: ListSearches.Response) -> SearchList:
    questions = tuple(
        from_message(QuestionState, each, operator=each.operator_name)
        for each in response.questions
    )
    return from_message(SearchList, response, questions=questions)


def _login_name() -> str:
    try:
        return getpass.getuser()
    except (KeyError, OSError):
        # The user of a container may have no name.
        return f'uid {os.getuid()}'


async def _wait(calls: Any, loop: Loop, name: str, timeout: float) -> SearchRun:
    deadline = Deadline(timeout)
    # This runs out if the robot denies the search without interruption.
    lag = Deadline(LAG_S)
    search = None
    while True:
        try:
            page = await calls.list(name)
        except RobotNotFoundError as error:
            page = SearchList(Status.UNKNOWN, str(error))
        searches = page.searches if page.has_content else ()
        if searches:
            search = searches[0]
        if search is not None and search.phase is not SearchPhase.RUNNING:
            return SearchRun(Status.DECIDED, '', search)
        # A restarting robot refuses for a while, so a refusal does not deny a known search.
        refused = page.status is Status.REFUSED and search is None
        denied = not searches and (refused or page.status is Status.DECIDED)
        if not denied:
            lag = Deadline(LAG_S)
        elif not lag.remaining_s:
            return SearchRun(Status.REFUSED, page.reason or f"there is no search '{name}'", search)
        if not deadline.remaining_s:
            status = page.status if page.status is Status.NO_QUORUM else Status.UNKNOWN
            state = 'is still running' if searches else 'is unknown to this robot'
            return SearchRun(status, page.reason or f"search '{name}' {state}", search)
        await loop.sleep(min(POLL_S, deadline.remaining_s))
