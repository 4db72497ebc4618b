"""The services of schedules in consensus_node, and the wall clock."""

from __future__ import annotations

from functools import partial
import time

from swarm_consensus import msg
from swarm_consensus.core.base.calls import duration_ns
from swarm_consensus.core.base.reasons import INACTIVE
from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.ros.convert import refuse
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.core.ros.same_fields import to_message
from swarm_consensus.features.fleet.schedules import messages
from swarm_consensus.features.fleet.schedules.protocol import table
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.srv import ChangeSchedule, ListSchedules


class ScheduleServices(NodePart):
    """Node part for schedules."""

    outputs = (messages.WallClockQuery,)

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._locations = context.locations
        self._serve(ListSchedules, 'list_schedules', self._on_list)
        self._serve(ChangeSchedule, 'change_schedule', self._on_change)

    def deliver(self, output: messages.WallClockQuery) -> None:
        """Give the runtime the wall clock."""
        if (driver := self._driver) is not None:
            driver.put(messages.WallClockTime(time.time_ns() // MILLISECOND))

    async def _on_list(
        self, request: ListSchedules.Request, response: ListSchedules.Response
    ) -> ListSchedules.Response:
        found = await self._ask(messages.ScheduleListRequest)
        found = found or messages.ScheduleListResponse(0, Status.REFUSED, INACTIVE)
        rows = [to_message(msg.ScheduleState(), each) for each in found.schedules]
        return to_message(response, found, schedules=rows)

    async def _on_change(
        self, request: ChangeSchedule.Request, response: ChangeSchedule.Response
    ) -> ChangeSchedule.Response:
        try:
            operation = self._operation(request)
            timeout_ns = duration_ns(request.timeout)
        except ValueError as error:
            return refuse(response, str(error))
        answer = await self._requests.change(
            lambda key: messages.ScheduleRequest(key, operation, request.request_id, timeout_ns),
            partial(messages.ScheduleResponse, 0),
        )
        return to_message(
            response, answer, started=answer.outcome.started if answer.outcome else ''
        )

    def _operation(
        self, asked: ChangeSchedule.Request
    ) -> table.DefineSchedule | table.UpdateSchedule:
        if asked.operation > asked.TRIGGER:
            raise ValueError(f'unknown operation {asked.operation}')
        if asked.operation != asked.CREATE:
            return table.UpdateSchedule(asked.name, table.ScheduleAction(asked.operation))
        from swarm_consensus.features.fleet.schedules.definition import settings_from_json, spec_of

        site = SiteSettings(locations=tuple(each.text() for each in self._locations))
        spec = spec_of(asked.name, settings_from_json(asked.definition), site)
        return table.DefineSchedule(asked.name, spec)
