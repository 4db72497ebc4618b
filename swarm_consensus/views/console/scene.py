"""The state of an in-process simulation that no robot reports."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import field

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.fleet.schedules.listing import ScheduleState
from swarm_consensus.features.fleet.search.messages import SearchListResponse
from swarm_consensus.views.fleet_map.floor import FloorPlan
from swarm_consensus.views.values import DutyRow, ObjectLine
from swarm_consensus.views.work_record.documents import HistoryRow


@value
class SimulationScene:
    """
    The simulated world at one moment; lengths are in m.

    :param poses: (x, y, yaw in rad) by robot; empty if the simulation has no bodies.
    :param routes: remaining waypoints by robot.
    :param walls: axis-aligned boxes, as (x_min, y_min, x_max, y_max).
    :param floor: a floor plan, instead of `walls`.
    :param objects: the shared object map; the snapshot has them too.
    :param workers: robots that are on duty for tasks.
    :param duties: the reports of workers that have more to say, such as their battery level.
    :param shift: the keys of the shift log; these and the later fields come from the source.
    """

    poses: Mapping[str, tuple[float, float, float]] = field(default_factory=dict)
    routes: Mapping[str, tuple[tuple[float, float], ...]] = field(default_factory=dict)
    walls: tuple[tuple[float, float, float, float], ...] = ()
    objects: tuple[ObjectLine, ...] = ()
    workers: tuple[str, ...] = ()
    floor: FloorPlan | None = None
    duties: Mapping[str, DutyRow] = field(default_factory=dict)
    shift: tuple[tuple[str, bytes], ...] = ()
    schedules: tuple[str, tuple[ScheduleState, ...]] = '', ()
    wall_s: float = 0.0
    ended_orders: tuple[HistoryRow, ...] = ()
    searches: SearchListResponse = SearchListResponse(0, Status.DECIDED, '')
