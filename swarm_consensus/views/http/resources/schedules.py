"""The changes of schedules."""

from __future__ import annotations

from typing import Annotated, Any

from swarm_consensus.features.fleet.dispatch.documents import InputDocument, WorkName, about
from swarm_consensus.views.http.call import ApiCall, AppliedChange
from swarm_consensus.views.http.operation import operation


class ScheduleInput(InputDocument):
    """A new schedule."""

    definition: Annotated[dict[str, Any], about('Its keys, as under `schedules` in swarm.yaml.')]


@operation('POST', '/schedules/{name}', 'define_schedule', takes_key=True)
async def create_schedule(call: ApiCall, name: WorkName, body: ScheduleInput) -> AppliedChange:
    """Create a schedule."""
    return await call.apply(lambda client: client.schedules.create, name, body.definition)


@operation('DELETE', '/schedules/{name}', 'define_schedule', takes_key=True)
async def delete_schedule(call: ApiCall, name: WorkName) -> AppliedChange:
    """Delete a schedule that swarm.yaml does not define. The work that it has begun goes on."""
    return await call.apply(lambda client: client.schedules.delete, name)


@operation('POST', '/schedules/{name}/pause', 'operate_schedule:{name}', takes_key=True)
async def pause_schedule(call: ApiCall, name: WorkName) -> AppliedChange:
    """Pause a schedule."""
    return await call.apply(lambda client: client.schedules.pause, name)


@operation('POST', '/schedules/{name}/resume', 'operate_schedule:{name}', takes_key=True)
async def resume_schedule(call: ApiCall, name: WorkName) -> AppliedChange:
    """Resume a schedule, without the occurrences of its pause."""
    return await call.apply(lambda client: client.schedules.resume, name)


@operation('POST', '/schedules/{name}/trigger', 'operate_schedule:{name}', takes_key=True)
async def trigger_schedule(call: ApiCall, name: WorkName) -> AppliedChange:
    """Add an occurrence now, also while the schedule is paused."""
    return await call.apply(lambda client: client.schedules.trigger, name)
