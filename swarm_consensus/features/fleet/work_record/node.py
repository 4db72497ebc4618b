"""The record of work in consensus_node: the service `name_requester`, and the runtime's inputs."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
import threading
import time
from typing import Any
import uuid

from swarm_consensus.core.base.bounds import TEXT_CHARACTERS_MAX
from swarm_consensus.core.base.requester import checked_requester
from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.loop.driver import Driver
from swarm_consensus.core.loop.values.events import RobotStatus
from swarm_consensus.core.ros.node.departure import DepartureDeadline
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.features.fleet.work_record.manifest import NAME_REQUESTER, REQUESTED_SERVICES
from swarm_consensus.features.fleet.work_record.messages import (
    FindingsUpdate,
    FlushRequest,
    NameRequest,
    NameResponse,
    NotesInput,
    RecordRequest,
    RequesterUpdate,
    StationCallUpdate,
)
from swarm_consensus.srv import NameRequester

# The longest wait at shutdown for the notes to reach the log.
FLUSH_S = 0.5


class WorkRecordPart(NodePart):
    """Feeds the recorder and the notes; the event log writes the recorder's outputs."""

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._is_enabled = bool(context.values['event_streams'])
        self._last_findings: object = None
        # A robot that records nothing also serves it, so that its callers get no refusals.
        self._serve(NameRequester, NAME_REQUESTER, self._on_local_name, self._on_channel_name)
        context.station_services[NAME_REQUESTER] = self._on_name
        if self._is_enabled:
            context.status_observers.append(self._on_status)
            for service in REQUESTED_SERVICES:
                context.station_observers[service] = partial(self._on_station_change, service)

    def begin(self, driver: Driver) -> None:
        """Start recording."""
        super().begin(driver)
        self._last_findings = None
        if self._is_enabled:
            driver.put(RecordRequest())
            # This loads the notes before the first request.
            self._put(FindingsUpdate((), has_quorum=False, wall_ms=_wall_ms()))

    def leave(self, *, callbacks_run: bool) -> Callable[[], bool]:
        """Propose the waiting notes of requesters."""
        if not self._is_enabled:
            return lambda: True
        flushed = threading.Event()
        deadline = DepartureDeadline(FLUSH_S, self._node.get_clock().now)
        self._requests.submit(FlushRequest(0), lambda _: flushed.set())
        return lambda: flushed.is_set() or deadline.expired()

    def _put(self, update: NotesInput) -> None:
        if self._is_enabled and (driver := self._driver) is not None:
            driver.put(update)

    def _on_status(self, status: RobotStatus, findings: tuple[Finding, ...]) -> None:
        present = status.has_quorum, {finding.identity for finding in findings}
        if present != self._last_findings:
            self._last_findings = present
            self._put(FindingsUpdate(findings, status.has_quorum, _wall_ms()))

    def _on_station_change(self, service: str, station: str, request: Any) -> Callable[[], None]:
        # The runtime recognizes the change by its id. The mark is that of the clients' own ids.
        request.request_id = request.request_id or f'~{uuid.uuid4().hex}'
        update = partial(StationCallUpdate, request.request_id, station, service == 'stop')
        self._put(update(is_open=True))
        return lambda: self._put(update(is_open=False))

    async def _on_local_name(
        self, request: NameRequester.Request, _response: NameRequester.Response
    ) -> NameRequester.Response:
        return self._on_name('', request)

    def _on_name(self, station: str, request: NameRequester.Request) -> NameRequester.Response:
        try:
            checked_requester(request.name)
            if not 0 < len(request.request_id) <= TEXT_CHARACTERS_MAX:
                raise ValueError(f'the request id must have 1 to {TEXT_CHARACTERS_MAX} characters')
        except ValueError as error:
            return NameRequester.Response(status=int(Status.REFUSED), reason=str(error))
        self._put(RequesterUpdate(request.request_id, request.name, station))
        return NameRequester.Response(status=int(Status.DECIDED))

    def _on_channel_name(self, request: NameRequest, respond: Callable[[Any], None]) -> None:
        self._put(RequesterUpdate(request.request_id, request.name))
        respond(NameResponse(0))


def _wall_ms() -> int:
    return time.time_ns() // MILLISECOND
