"""
Protects the floor of an earlier machine with this robot's name.

A claim replaces the floor that its name holds. A spare does not know whether its predecessor was
taken away, so it closes that floor before its first claim. Only a person reopens it.
"""

from __future__ import annotations

from collections.abc import Iterator
import math

from swarm_consensus.core.base.geometry.types import Point, point_to_mm
from swarm_consensus.core.base.units import to_mm
from swarm_consensus.core.base.values import value
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.findings import and_more
from swarm_consensus.core.loop.interface.own_record import OwnRecord
from swarm_consensus.features.fleet.routes.finding_kinds import ROBOT_REPLACED
from swarm_consensus.features.fleet.routes.manifest import MANIFEST, NEW_DISK_KEY
from swarm_consensus.features.fleet.routes.protocol.operations import FloorClosure
from swarm_consensus.features.fleet.routes.protocol.view import RouteView

_PREFIX = 'replaced_robot_'


@value
class FloorUnchecked:
    """The record of a new disk, until the robot's first claim is committed."""


class NewDiskMark:
    """
    Remembers over restarts that the floor of this robot's name may be that of another machine.

    :ivar is_set: the caller clears it once a claim of this robot is committed.
    """

    def __init__(self, core: Core) -> None:
        self._record: OwnRecord[FloorUnchecked] = OwnRecord(core, MANIFEST, NEW_DISK_KEY)
        self.is_set = core.boot.disk_is_new or self._record.value is not None

    def store(self) -> None:
        """Write a change. Call this periodically, since the disk may be full."""
        self._record.store(FloorUnchecked() if self.is_set else None)


def floor_to_close(view: RouteView, robot: str, at: Point, radius_m: float) -> FloorClosure | None:
    """Return the area that a robot with a new disk must close before it claims, if any."""
    route = view.routes.get(robot)
    # After a restore or a recovery, the stored floor says nothing about any machine.
    if route is None or route.unconfirmed:
        return None
    name = f'{_PREFIX}{route.id}'
    points = route.held_points
    # If the robot itself covers that floor, no other machine is there.
    is_under_robot = all(math.dist(each, point_to_mm(at)) <= to_mm(radius_m) for each in points)
    if is_under_robot or name in view.closures:
        return None
    # Robots keep another half of their clearance from an area.
    half_mm = route.clearance // 2
    xs, ys = zip(*points, strict=True)
    return FloorClosure(
        name,
        (min(xs) - half_mm, min(ys) - half_mm),
        (max(xs) + half_mm, max(ys) + half_mm),
        area=True,
        by=robot,
        reason='a replaced robot may still stand here',
    )


def predecessor_findings(view: RouteView) -> Iterator[Finding]:
    """Yield the finding about these areas."""
    if names := sorted(name for name in view.closures if name.startswith(_PREFIX)):
        robot = view.closures[names[0]].by
        yield ROBOT_REPLACED.finding(
            f'{robot} has a new disk, so the floor that it held before is closed'
            + and_more(len(names), 'such area'),
            f'check that no robot is left there, and run `swarm routes reopen {names[0]}`',
            shared=True,
            about=names[0],
        )
