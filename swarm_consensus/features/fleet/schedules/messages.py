"""Values that the node and the runtime exchange about schedules."""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.feature_values import FeatureInput, FeatureOutput
from swarm_consensus.features.fleet.schedules.listing import ScheduleState
from swarm_consensus.features.fleet.schedules.protocol import table


@value
class WallClockQuery(FeatureOutput):
    """Request for a `WallClockTime`. The time comes as an input, so that recordings contain it."""


@value
class WallClockTime(FeatureInput):
    """This robot's wall clock, since 1970."""

    time_ms: int


@value
class ScheduleRequest(FeatureInput):
    """Request to change a schedule; it is applied once per `request_id`."""

    key: int
    operation: table.DefineSchedule | table.UpdateSchedule
    request_id: str
    timeout_ns: int


@value
class ScheduleResponse(FeatureOutput):
    """Response to the ScheduleRequest with the same `key`."""

    key: int
    status: Status
    reason: str
    outcome: table.ScheduleOutcome | None = None


@value
class ScheduleListRequest(FeatureInput):
    """Request to list the schedules."""

    key: int


@value
class ScheduleListResponse(FeatureOutput):
    """The schedules, from this robot's replica."""

    key: int
    status: Status
    reason: str
    schedules: tuple[ScheduleState, ...] = ()


ScheduleInput = WallClockTime | ScheduleRequest | ScheduleListRequest
