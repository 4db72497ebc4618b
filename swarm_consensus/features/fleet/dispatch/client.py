"""Dispatch in the Python clients: `client.dispatch`."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import UTC, datetime
from functools import partial

from swarm_consensus.core.base.bounds import TEXT_CHARACTERS_MAX
from swarm_consensus.core.base.values import value
from swarm_consensus.core.client.attempts import Resend
from swarm_consensus.core.client.given import checked_text, json_of
from swarm_consensus.core.client.limits import Measure, measure_text
from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.twins import Twin, service_twin
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.answers import Answer, Outcome, content
from swarm_consensus.core.ros.patches.polling_future import PollingFuture
from swarm_consensus.core.ros.same_fields import from_message
from swarm_consensus.core.settings.size_limits import VALUE
from swarm_consensus.features.fleet.dispatch.messages import (
    NAME_IN_USE,
    NO_ROOM,
    DispatchRequest,
    PageKind,
)
from swarm_consensus.features.fleet.tasks.protocol.operations import TaskResultStatus
from swarm_consensus.features.fleet.tasks.time_limits import ABSOLUTE_LIMITS
from swarm_consensus.srv import DispatchWork, ReadWork


@value
class DispatchOutcome(Outcome):
    """
    The result of `dispatch.add`.

    :param status: DECIDED if the work exists with this content; `reason` may then be a warning.
    :param index: log index of the entry that created it.
    :param repeated: whether an earlier call has created it.
    """

    status: Status
    reason: str
    index: int = 0
    repeated: bool = False

    @property
    def result(self) -> TaskResultStatus | None:
        """EXISTS or FULL if the log has refused the work, otherwise None."""
        return {NAME_IN_USE: TaskResultStatus.EXISTS, NO_ROOM: TaskResultStatus.FULL}.get(
            self.reason
        )


@content('page')
@value
class WorkReading(Answer):
    """The result of `dispatch.read`; with DECIDED, `page` is the JSON text of the HTTP API."""

    status: Status
    reason: str
    page: str = ''


class DispatchMethods(ClientMethods):
    """The tasks, missions and events of the HTTP API (docs/http.md), without a server."""

    def add(
        self, name: str, content: object, *, code: str = '', timeout: float = 2.0
    ) -> PollingFuture[DispatchOutcome]:
        """
        Add a task or begin a mission. The same call again succeeds; other content is REFUSED.

        :param content: the fields of a task, such as `{'at': 'dock'}`, or the input of a mission.
            For times such as `opens_at`, this computer's time is added as the field `sent_at`.
        :param code: the name of the mission's code; '' for a task.
        :raises ValueError: a text is invalid.
        """
        text = json_of(content if code else _with_clock(content))
        request_id = self._connection.request_id()
        return self._connection.ask(
            DispatchWork,
            'dispatch_work',
            lambda: DispatchWork.Request(name=name, code=code, content=text, request_id=request_id),
            value=lambda timeout_ns: DispatchRequest(0, name, code, text, request_id, timeout_ns),
            measure=_measure,
            convert=partial(from_message, DispatchOutcome),
            otherwise=lambda why: DispatchOutcome(Status.UNKNOWN, f'{why}; it may yet be done'),
            timeout=timeout,
            retry=Resend.ANY_ROBOT,
        )

    def read(
        self,
        kind: PageKind,
        name: str = '',
        *,
        prefix: str = '',
        after: str = '',
        ended: bool = False,
        count_max: int = 100,
        linearizable: bool = True,
        timeout: float = 2.0,
    ) -> PollingFuture[WorkReading]:
        """
        Read a page of tasks, missions or events; the parameters are those of srv/ReadWork.srv.

        :raises ValueError: a text is invalid, or a number is out of the range of its type.
        """
        request = ReadWork.Request(
            kind=int(kind),
            name=checked_text(name),
            prefix=checked_text(prefix),
            after=checked_text(after),
            ended=ended,
            count_max=count_max,
            linearizable=linearizable,
        )
        return self._connection.read(ReadWork, 'read_work', request, WorkReading, timeout)


class AsyncioDispatchMethods(Twin):
    """`DispatchMethods` for asyncio programs."""

    add = service_twin(DispatchMethods.add)
    read = service_twin(DispatchMethods.read)


def _with_clock(task: object) -> object:
    """Add this computer's time to a task that has absolute times."""
    if isinstance(task, dict) and any(task.get(name) for name in ABSOLUTE_LIMITS.values()):
        return {**task, 'sent_at': datetime.now(UTC).isoformat()}
    return task


def _measure(request: DispatchWork.Request) -> Iterator[Measure]:
    yield measure_text('the name', request.name, TEXT_CHARACTERS_MAX)
    yield measure_text('the name of the code', request.code, TEXT_CHARACTERS_MAX)
    yield 'the content', len(request.content), VALUE
