"""Reads pages of tasks, missions and events from the applied log."""

from __future__ import annotations

from swarm_consensus.core.base.units import MS_PER_S
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.features.fleet.dispatch.documents import (
    EventPage,
    MissionDocument,
    MissionPage,
    PlaceDocument,
    TaskDocument,
    TaskPage,
    WorkEvent,
)
from swarm_consensus.features.fleet.dispatch.inputs import json_value
from swarm_consensus.features.fleet.dispatch.messages import (
    PAGE_ITEMS_MAX,
    PageKind,
    WorkReadRequest,
)
from swarm_consensus.features.fleet.dispatch.protocol.journal import JournalKind, JournalRow
from swarm_consensus.features.fleet.dispatch.protocol.table import (
    DispatchTable,
    mission_event,
    task_event,
)
from swarm_consensus.features.fleet.missions.protocol.events import MissionStatus
from swarm_consensus.features.fleet.missions.protocol.rows import MissionRow
from swarm_consensus.features.fleet.missions.protocol.state import StateWithMissions, with_missions
from swarm_consensus.features.fleet.missions.runtime.requests import view
from swarm_consensus.features.fleet.missions.watches import MissionObserver
from swarm_consensus.features.fleet.tasks.messages import TasksRequest
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import ONE_ROBOT
from swarm_consensus.features.fleet.tasks.protocol.control_values import TaskTerms
from swarm_consensus.features.fleet.tasks.protocol.itinerary import (
    Itinerary,
    TaskPlace,
    shown_capabilities,
)
from swarm_consensus.features.fleet.tasks.protocol.record import (
    TaskRecord,
    TaskStatus,
    data_key,
    object_key,
)
from swarm_consensus.features.fleet.tasks.runtime.distances import distances_of
from swarm_consensus.features.fleet.tasks.runtime.explain import EXPLAIN_STEPS, explainer
from swarm_consensus.features.fleet.tasks.runtime.requests import read_tasks


def read_page(
    core: Core, request: WorkReadRequest, now_ns: int
) -> TaskPage | MissionPage | EventPage:
    """Return the page that a request asks for."""
    request = replace(request, count_max=min(request.count_max, PAGE_ITEMS_MAX))
    journal = core.state.of(DispatchTable).journal
    stale = not request.linearizable
    if request.kind is PageKind.TASKS:
        tasks, more = _tasks(core, request, now_ns)
        return TaskPage(tasks, more, journal.last_id, stale)
    if request.kind is PageKind.MISSIONS:
        missions, more = _missions(core, request)
        return MissionPage(missions, more, journal.last_id, stale)
    after = request.after or journal.last_id
    events = [_event(event_id, row) for event_id, row in journal.after(after, request.count_max)]
    last_id = events[-1].id if events else after
    return EventPage(events, last_id != journal.last_id, last_id)


def _tasks(core: Core, request: WorkReadRequest, now_ns: int) -> tuple[list[TaskDocument], bool]:
    wanted = TasksRequest(
        key=0,
        name=request.name,
        ended=request.ended,
        prefix=request.prefix,
        after=request.after,
        count_max=request.count_max,
    )
    found = read_tasks(core, wanted)
    tasks = [
        _task(with_missions(core.state), record, not request.linearizable)
        for record in found.records
    ]
    if request.name in with_missions(core.state).tasks.live:
        with distances_of(core).limited(EXPLAIN_STEPS):
            tasks[0].why = explainer(core, now_ns).explain(found.records[0]).text
    return tasks, found.more


def _task(state: StateWithMissions, record: TaskRecord, stale: bool) -> TaskDocument:
    def from_now_s(time_ms: int) -> float | None:
        return (time_ms - state.keyvalue.leases.time_ms) / MS_PER_S if time_ms else None

    task = record.task
    event = _event('', task_event(state, record))
    trip = state.tasks.itineraries.get(record.name)
    trip = trip or Itinerary(record.name, (TaskPlace(task.x_m, task.y_m, task.z_m),))
    places = [PlaceDocument(each.location, *each.position) for each in trip.places]
    confirmations = state.controls.confirmations(record)
    terms = confirmations.terms if confirmations else TaskTerms()
    at_object = state.keyvalue.get(object_key(record.name))
    for_one_robot = task.group.startswith(ONE_ROBOT)
    return TaskDocument(
        name=record.name,
        status=event.status,
        ended=event.ended,
        reason=event.reason,
        index=event.index,
        awarded_to=event.awarded_to,
        failures=record.failures,
        load=event.load,
        load_unconfirmed=trip.unconfirmed,
        awaits=event.awaits,
        at=places[0],
        to=places[1] if trip.transport else None,
        object=at_object.value.decode(errors='replace') if at_object else '',
        work=task.work,
        worth=task.worth,
        payload=task.payload_kg,
        capabilities=shown_capabilities(task.capabilities),
        robots=task.robots,
        robot=task.group.removeprefix(ONE_ROBOT) if for_one_robot else '',
        priority=trip.priority,
        opens_in=from_now_s(task.opens_ms),
        closes_in=from_now_s(task.closes_ms),
        deadline_in=from_now_s(task.deadline_ms),
        group='' if for_one_robot else task.group,
        order=task.order,
        confirm_pickup=None if event.ended else terms.confirm_pickup,
        confirm_dropoff=None if event.ended else terms.confirm_dropoff,
        confirm_timeout=None if event.ended else terms.confirm_timeout_ms / MS_PER_S,
        attempts_max=record.attempts_max,
        has_data=state.keyvalue.get(data_key(record.name)) is not None,
        data=None,
        why='',
        may_be_stale=stale,
    )


def _missions(core: Core, request: WorkReadRequest) -> tuple[list[MissionDocument], bool]:
    missions = with_missions(core.state).missions
    if request.name:
        row = missions.get(request.name)
        return [_mission(core, row, request)] if row else [], False
    rows = [
        row
        for row in missions.rows()
        if row.mission > request.after
        and row.mission.startswith(request.prefix)
        and (request.ended or not row.status.closed)
    ]
    page = rows[: request.count_max]
    return [_mission(core, row, request) for row in page], len(rows) > len(page)


def _mission(core: Core, row: MissionRow, request: WorkReadRequest) -> MissionDocument:
    # The observer adds why a mission waits, once the first mission has loaded the engine.
    seen = core.shared(MissionObserver).view(row.mission) or view(row)
    return MissionDocument(
        name=row.mission,
        code=row.name,
        status=row.status.name,
        ended=row.status.closed,
        reason=seen.reason,
        worker=row.worker,
        parent=row.parent,
        cancel_requested=row.cancel_asked,
        under_way=tuple(name for name, _, _ in seen.under_way),
        awaits=mission_event(with_missions(core.state), row).awaits,
        result=_result(seen.result) if request.name else None,
        may_be_stale=not request.linearizable,
    )


def _result(encoded: bytes) -> object:
    """Return the result of a mission; as text if it is too deep, or has a NaN."""
    try:
        return json_value(encoded or b'null')
    except ValueError:
        return encoded.decode(errors='replace')


def _event(event_id: str, row: JournalRow) -> WorkEvent:
    status = ''
    ended = False
    if row.kind is JournalKind.TASK:
        status = TaskStatus(row.status).name
        ended = TaskStatus(row.status).ended
    elif row.kind is JournalKind.MISSION:
        status = MissionStatus(row.status).name
        ended = MissionStatus(row.status).closed
    return WorkEvent(
        id=event_id,
        kind=row.kind.name.lower(),
        index=row.index,
        name=row.name,
        status=status,
        ended=ended,
        reason=row.reason,
        awarded_to=row.robots,
        load=None if row.load is None else row.load.name,
        awaits=row.awaits,
    )
