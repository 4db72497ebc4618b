"""Values that a robot's driver, its node and its runtime exchange about routes; lengths in m."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.feature_values import FeatureInput, FeatureOutput
from swarm_consensus.features.fleet.routes.listing import waiting_text
from swarm_consensus.features.fleet.routes.protocol.operations import OperatorChange, RouteOutcome
from swarm_consensus.features.fleet.routes.protocol.phase import RoutePhase
from swarm_consensus.features.fleet.routes.protocol.plans import FoundRoute, NoRoute, RouteQuery

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.routes.protocol.view import RouteView

# x, y, x, y: two opposite corners of a rectangle.
Corners = tuple[float, float, float, float]

# An unchanged held path is repeated at this interval.
PATH_REPEAT_NS = SECOND // 2
# A driver must not use a held path that is older.
PATH_TIMEOUT_NS = 2 * SECOND
# The name of an ObstacleReport about a thing that stands ahead, and has not stopped the robot.
SIGHTING = 'ahead'
# The table stores speeds in whole mm/s, and these bounds keep them positive and within its range.
_SPEED_MIN_MPS = 0.001
_SPEED_MAX_MPS = 1000


@value
class RoutePose(FeatureInput):
    """
    The robot's position; due at least once a second. A robot that sends none takes no part.

    :param blocked: whether the robot makes no progress on its held path. See msg/RoutePose.msg.
    """

    point: Point
    blocked: bool = False
    yaw: float = 0.0
    uncertainty: float = 0.0
    age: float = 0.0


@value
class RouteGoal(FeatureInput):
    """Go to a point and stay there until the next goal, or park if it is None. `speed` is m/s."""

    number: int
    point: Point | None
    work_s: float
    speed: float

    def __post_init__(self) -> None:
        if not (self.work_s >= 0 and _SPEED_MIN_MPS <= self.speed <= _SPEED_MAX_MPS):
            raise ValueError(f'invalid work ({self.work_s} s) or speed ({self.speed} m/s)')


@value
class HeldPath(FeatureOutput):
    """
    Where the robot may drive; replaces the previous path at once. See msg/HeldPath.msg.

    :param goal: number of the newest RouteGoal of this boot, or 0.
    :param points: begins with the last point that was passed; () means stand still.
    :param phase: None while right of way is not in force.
    :param floor: the held points, also at rest; () if the robot must not move at all.
    """

    goal: int = 0
    points: tuple[tuple[float, float], ...] = ()
    phase: RoutePhase | None = None
    waits_for: tuple[str, ...] = ()
    reason: str = ''
    floor: tuple[tuple[float, float], ...] = ()
    leeway: float = 0.0
    remaining: float = 0.0
    age: float = 0.0
    stopped: bool = False
    waits_at: str = ''

    @property
    def waiting(self) -> str:
        """Describe the wait, as in "waits for robot_3 at door_1"; '' if there is none."""
        return waiting_text(self.waits_for, self.waits_at)


@value
class PathConfirmation(FeatureInput):
    """The controller drives only on the held path that has the number `goal`, or on later ones."""

    goal: int


@value
class PlaceDemand(FeatureOutput):
    """The mission that uses the robot, and the robots that wait for it; see msg/PlaceDemand.msg."""

    mission: str = ''
    waiting: tuple[str, ...] = ()
    has_order: bool = False


@value
class ObstacleQuery(FeatureOutput):
    """Asks the driver whether a near obstacle is still there. It answers only if it can see."""

    name: str
    corners: Corners


@value
class ObstacleReport(FeatureInput):
    """The answer to an ObstacleQuery, a SIGHTING, or without a name what blocks the robot."""

    name: str
    corners: Corners
    present: bool = True


@dataclass(frozen=True)
class RouteSearch(FeatureOutput):
    """Request to run the planner outside the loop; must be answered with RouteSearched."""

    ticket: int
    query: RouteQuery
    # `repr=False` keeps these fields out of recordings.
    view: RouteView = field(repr=False)
    yaw: float = field(repr=False)


@value
class RouteSearched(FeatureInput):
    """Result of the RouteSearch with the same `ticket`."""

    ticket: int
    plan: FoundRoute | NoRoute


@value
class RouteRequest(FeatureInput):
    """An operator's change; it is applied once per `request_id`."""

    key: int
    operation: OperatorChange
    request_id: str
    timeout_ns: int


@value
class RouteResponse(FeatureOutput):
    """Response to the RouteRequest with the same `key`."""

    key: int
    status: Status
    reason: str
    outcome: RouteOutcome | None = None


DriverOutput = HeldPath | ObstacleQuery | PlaceDemand
DriverRequest = RoutePose | RouteGoal | ObstacleReport | PathConfirmation
RouteInput = DriverRequest | RouteSearched | RouteRequest
