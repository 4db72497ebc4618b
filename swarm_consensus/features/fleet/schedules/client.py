"""Schedules in the Python clients: `client.schedules`."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
import json

from swarm_consensus.core.base.values import value
from swarm_consensus.core.client.given import checked_text
from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.twins import Twin, awaited
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.answers import LocalAnswer, Outcome, content
from swarm_consensus.core.ros.patches.polling_future import PollingFuture
from swarm_consensus.features.fleet.schedules.listing import ScheduleState
from swarm_consensus.srv import ChangeSchedule, ListSchedules


@content('schedules')
@value
class ScheduleList(LocalAnswer):
    """The schedules, by name. With the status NO_QUORUM they may be out of date."""

    status: Status
    reason: str
    schedules: tuple[ScheduleState, ...] = ()


@dataclass(frozen=True, slots=True)
class ScheduleChange(Outcome):
    """Result of a change; `started` is the id of the mission or task that a trigger began."""

    status: Status
    reason: str
    started: str = ''


class ScheduleMethods(ClientMethods):
    """Missions and tasks that begin at regular times."""

    def list(self, *, timeout: float = 2.0) -> PollingFuture[ScheduleList]:
        """List the schedules with their next occurrences."""
        return self._connection.read(
            ListSchedules, 'list_schedules', ListSchedules.Request(), ScheduleList, timeout
        )

    def create(
        self,
        name: str,
        definition: Mapping[str, object],
        *,
        timeout: float = 2.0,
        request_id: str = '',
    ) -> PollingFuture[ScheduleChange]:
        """
        Create a schedule; an invalid one is refused.

        :param definition: as in swarm.yaml, such as `{'every': '15 min', 'mission': 'inspect'}`.
        """
        text = json.dumps(dict(definition))
        return self._change('CREATE', name, timeout, request_id, definition=text)

    def delete(
        self, name: str, *, timeout: float = 2.0, request_id: str = ''
    ) -> PollingFuture[ScheduleChange]:
        """Delete a schedule that swarm.yaml does not define; what it began goes on."""
        return self._change('DELETE', name, timeout, request_id)

    def pause(
        self, name: str, *, timeout: float = 2.0, request_id: str = ''
    ) -> PollingFuture[ScheduleChange]:
        """Pause a schedule; what it began goes on."""
        return self._change('PAUSE', name, timeout, request_id)

    def resume(
        self, name: str, *, timeout: float = 2.0, request_id: str = ''
    ) -> PollingFuture[ScheduleChange]:
        """Resume a schedule, without the occurrences of its pause."""
        return self._change('RESUME', name, timeout, request_id)

    def trigger(
        self, name: str, *, timeout: float = 2.0, request_id: str = ''
    ) -> PollingFuture[ScheduleChange]:
        """Add an occurrence now, also while paused. The overlap policy may buffer or refuse it."""
        return self._change('TRIGGER', name, timeout, request_id)

    def _change(
        self, operation: str, name: str, timeout: float, request_id: str, definition: str = ''
    ) -> PollingFuture[ScheduleChange]:
        request = ChangeSchedule.Request(name=checked_text(name), definition=definition)
        request.operation = getattr(request, operation)
        request.request_id = self._connection.request_id(request_id)
        return self._connection.change(
            ChangeSchedule, 'change_schedule', request, ScheduleChange, timeout
        )


class AsyncioScheduleMethods(Twin):
    """`ScheduleMethods` for asyncio programs."""

    list = awaited(ScheduleMethods.list)
    create = awaited(ScheduleMethods.create)
    delete = awaited(ScheduleMethods.delete)
    pause = awaited(ScheduleMethods.pause)
    resume = awaited(ScheduleMethods.resume)
    trigger = awaited(ScheduleMethods.trigger)
