"""Tasks and missions."""

from __future__ import annotations

from http import HTTPStatus
import time
from typing import Annotated, Any, Literal

import msgspec
from msgspec import Struct

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.radio.keys.rights import covers
from swarm_consensus.features.fleet.dispatch.documents import (
    InputDocument,
    MissionDocument,
    MissionPage,
    NewTask,
    OptionalName,
    PlaceInput,
    TaskDocument,
    TaskPage,
    WorkName,
    about,
    plain_place,
)
from swarm_consensus.features.fleet.tasks.protocol.itinerary import LoadResolution
from swarm_consensus.features.fleet.tasks.protocol.record import data_key
from swarm_consensus.views.http.backend import SWARM_TIMEOUT_S
from swarm_consensus.views.http.call import (
    AllowStale,
    ApiCall,
    AppliedChange,
    LongName,
    OptionalLongName,
    PageSize,
    ReasonInput,
    ReasonText,
    WaitSeconds,
)
from swarm_consensus.views.http.operation import operation
from swarm_consensus.views.http.problems import ProblemError, not_found


class AcceptedWork(Struct):
    """The work is in the swarm's log."""

    name: str
    index: Annotated[int, about('The log index of the entry that created it.')]
    warning: Annotated[str, about('For example, that no robot can reach its place now.')]


class NewMission(InputDocument):
    """A new mission."""

    code: Annotated[WorkName, about('Its name under `missions` in swarm.yaml.')]
    input: Any = None


class SignalInput(InputDocument):
    """The content of a signal."""

    payload: Any = None


class ConfirmationInput(InputDocument):
    """Names the step, so that a late retry cannot confirm the next one."""

    step: Literal['pickup', 'dropoff']


class ResolutionInput(InputDocument):
    """Where a load is. Only AT_PLACE has `at`."""

    load: Literal['AT_PICKUP', 'AT_PLACE', 'ON_ROBOT', 'DELIVERED', 'GIVE_UP']
    at: PlaceInput | None = None
    reason: ReasonText = ''


@operation('PUT', '/tasks/{name}', 'add_task:{name}')
async def put_task(call: ApiCall, name: WorkName, body: NewTask) -> AcceptedWork:
    """Add a task or transport. The same body again is a success, at any server."""
    # An omitted field and a null one give the same order.
    fields = {key: item for key, item in msgspec.to_builtins(body).items() if item is not None}
    return await _create(call, name, fields)


@operation('GET', '/tasks/{name}', 'read_tasks')
async def get_task(
    call: ApiCall, name: WorkName, wait: WaitSeconds = 0, stale: AllowStale = False
) -> TaskDocument:
    """Read a task. With `wait`, first wait for its end; `ended` says whether that has come."""
    task: TaskDocument = await _read_one(call, 'task', name, wait, stale)
    if task.has_data and covers(call.rights, 'read_keys', data_key(name)):
        robot = await call.swarm.connect()
        # The station may lack the right.
        found = await robot.ask(
            lambda client: client.tasks.data(name, linearizable=not stale, timeout=SWARM_TIMEOUT_S),
            is_usable=lambda answer: answer.status is Status.REFUSED,
        )
        data = found.value if found else None
        task.data = None if data is None else data.decode(errors='replace')
    return task


@operation('GET', '/tasks', 'read_tasks')
async def list_tasks(
    call: ApiCall,
    prefix: OptionalName = '',
    after: OptionalName = '',
    ended: bool = False,
    limit: PageSize = 100,
    stale: AllowStale = False,
) -> TaskPage:
    """List the tasks; with `ended`, also those that have ended."""
    return await call.swarm.page(
        TaskPage, prefix=prefix, after=after, ended=ended, count_max=limit, stale=stale
    )


@operation('POST', '/tasks/{name}/cancel', 'cancel_task:{name}', takes_key=True)
async def cancel_task(call: ApiCall, name: WorkName, body: ReasonInput) -> AppliedChange:
    """Cancel a task. It ends once its robots have stopped, and its load is resolved."""
    return await call.apply(lambda client: client.tasks.cancel, name, body.reason)


@operation('POST', '/tasks/{name}/confirm', 'confirm_step:{name}', takes_key=True)
async def confirm_task(call: ApiCall, name: WorkName, body: ConfirmationInput) -> AppliedChange:
    """Confirm the step that a transport awaits."""
    return await call.apply(lambda client: client.tasks.confirm, name, body.step)


@operation('POST', '/tasks/{name}/resolve', 'resolve_transport:{name}', takes_key=True)
async def resolve_task(call: ApiCall, name: WorkName, body: ResolutionInput) -> AppliedChange:
    """Say where the load of a transport is, after its robot was lost or could not deliver it."""
    load = LoadResolution[body.load]
    at = plain_place(body.at or '')
    return await call.apply(lambda client: client.tasks.resolve, name, load, at, why=body.reason)


@operation('PUT', '/missions/{name}', 'begin_mission:{body.code}')
async def put_mission(call: ApiCall, name: LongName, body: NewMission) -> AcceptedWork:
    """Begin a mission. The same body again is a success, at any server."""
    return await _create(call, name, body.input, body.code)


@operation('GET', '/missions/{name}', 'read_missions')
async def get_mission(
    call: ApiCall, name: LongName, wait: WaitSeconds = 0, stale: AllowStale = False
) -> MissionDocument:
    """Read a mission. With `wait`, first wait for its end; `ended` says whether that has come."""
    mission: MissionDocument = await _read_one(call, 'mission', name, wait, stale)
    return mission


@operation('GET', '/missions', 'read_missions')
async def list_missions(
    call: ApiCall,
    prefix: OptionalLongName = '',
    after: OptionalLongName = '',
    ended: bool = False,
    limit: PageSize = 100,
    stale: AllowStale = False,
) -> MissionPage:
    """List the missions; with `ended`, also those that have ended."""
    return await call.swarm.page(
        MissionPage, prefix=prefix, after=after, ended=ended, count_max=limit, stale=stale
    )


@operation('POST', '/missions/{name}/signals/{signal}', 'signal_mission:{name}', takes_key=True)
async def signal_mission(
    call: ApiCall, name: LongName, signal: WorkName, body: SignalInput
) -> AppliedChange:
    """Send a signal. Without an Idempotency-Key, a retry sends another one."""
    return await call.apply(lambda client: client.signal_mission, name, signal, body.payload)


@operation('POST', '/missions/{name}/cancel', 'cancel_mission:{name}', takes_key=True)
async def cancel_mission(call: ApiCall, name: LongName, body: ReasonInput) -> AppliedChange:
    """Ask a mission to end."""
    return await call.apply(lambda client: client.cancel_mission, name, body.reason)


async def _create(call: ApiCall, name: str, content: object, code: str = '') -> AcceptedWork:
    outcome = await call.swarm.change(
        lambda client: client.dispatch.add(name, content, code=code, timeout=SWARM_TIMEOUT_S)
    )
    if not outcome.repeated:
        call.status = HTTPStatus.CREATED
    return AcceptedWork(name, outcome.index, outcome.reason)


async def _read_one(call: ApiCall, kind: str, name: str, wait_s: float, stale: bool) -> Any:
    """Return the document of a task or mission, once it has ended or `wait_s` has passed."""
    deadline_s = time.monotonic() + wait_s
    while True:
        page: Any = await call.swarm.page(
            TaskPage if kind == 'task' else MissionPage, name, stale=stale
        )
        if not page.items:
            raise not_found(f"{kind} '{name}'", stale)
        if page.items[0].ended or not call.may_wait(deadline_s):
            return page.items[0]
        await _wait_for_end(call, name, page.last_event_id, deadline_s)


async def _wait_for_end(call: ApiCall, name: str, event_id: str, deadline_s: float) -> None:
    """Wait until work with this name may have ended."""
    while call.may_wait(deadline_s):
        try:
            page = await call.events.after(event_id)
        except ProblemError as error:
            # The wait outlasts an election. If the failure lasts, the final read reports it.
            if error.code.status != HTTPStatus.SERVICE_UNAVAILABLE:
                raise
            continue
        if any(each.kind == 'gap' or (each.name == name and each.ended) for each in page.items):
            return
        event_id = page.last_event_id
