"""The state of an in-process simulation that no robot reports."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import field

from swarm_consensus.core.base.values import value
from swarm_consensus.views.fleet_map.floor import FloorPlan
from swarm_consensus.views.values import ObjectLine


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
    """

    poses: Mapping[str, tuple[float, float, float]] = field(default_factory=dict)
    routes: Mapping[str, tuple[tuple[float, float], ...]] = field(default_factory=dict)
    walls: tuple[tuple[float, float, float, float], ...] = ()
    objects: tuple[ObjectLine, ...] = ()
    workers: tuple[str, ...] = ()
    floor: FloorPlan | None = None
