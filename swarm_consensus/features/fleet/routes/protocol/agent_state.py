"""
The state of a route agent, with one class for each owner, and the status that it implies.

Times are seconds of the agent's clock, which never runs backwards and is never negative.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, auto
import math
from random import Random

from swarm_consensus.core.base.backoff import Backoff
from swarm_consensus.core.base.geometry.types import Point, PointMm
from swarm_consensus.core.base.units import to_metres
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.routes.protocol.agent_effects import (
    AgentEffect,
    AgentStatus,
    PlanWanted,
    Propose,
)
from swarm_consensus.features.fleet.routes.protocol.agent_tracker import PathTracker
from swarm_consensus.features.fleet.routes.protocol.operations import (
    ClaimFloor,
    ProposeRoute,
    RouteProgress,
    YieldFloor,
)
from swarm_consensus.features.fleet.routes.protocol.phase import RoutePhase
from swarm_consensus.features.fleet.routes.protocol.plans import NoRoute, NoRouteReason, RouteQuery
from swarm_consensus.features.fleet.routes.protocol.view import RouteView

# The backoff after a failed search starts at this delay, and doubles with each failure.
RETRY_S = 0.5
RETRY_MAX_S = 8.0
# After a refused proposal, a robot waits a random time of up to this much per rival and refusal.
SLOT_S = 0.05
# After more refusals in a row, the robot uses the backoff instead.
REFUSALS_MAX = 10
# A robot that must wait on its route searches for a faster one at this interval.
IMPROVE_S = 2.0
# In a fleet of more robots, each failure doubles that interval, up to a limit that grows with the
# fleet: more robots wait there, and each search costs more.
LARGE_FLEET = 40

_FINAL_REASONS = NoRouteReason.UNREACHABLE, NoRouteReason.NO_ROOM, NoRouteReason.TOO_LONG


@dataclass(slots=True)
class AgentGoal:
    """One request to go to a point or to park. Each new request replaces the whole object."""

    # Increases with each request, so that a route can name the request that it serves.
    number: int
    speed_mps: float
    # None is a request to park.
    point: Point | None = None
    # The time for which the robot expects to stay at the point.
    work_s: float = 0.0
    # The time of the first step after the request; None until that step.
    since_s: float | None = None
    # Why the last search found no route to the point. It is None without a point.
    failure: NoRoute | None = None
    # The path that idle robots should leave. The agent copies it to the table.
    wanted: tuple[PointMm, ...] = ()
    # Whether the next search is for a parking spot, although there is a point.
    park_next: bool = False
    # Whether the robot has searched for the nearest spot, after an operator's order to park.
    has_sought_spot: bool = False
    # The point that is expected to be the next goal, the work there, and whether a search for it
    # is still to be made.
    next_point: Point | None = None
    next_work_s: float = 0.0
    prepare_next: bool = False

    @property
    def is_unreachable(self) -> bool:
        """Whether the search failed for a reason that waiting does not remove."""
        return self.failure is not None and self.failure.reason in _FINAL_REASONS

    def has_lasted(self, duration_s: float, now_s: float) -> bool:
        """Return whether the request is at least this old."""
        return self.since_s is not None and now_s >= self.since_s + duration_s

    def fail(self, failure: NoRoute) -> None:
        """Record a failed search. The robot parks next, so that robots in the way can get out."""
        self.failure = failure
        self.wanted = failure.wanted
        self.park_next = True

    def forget_failure(self) -> None:
        """Forget the last failed search, and stop asking other robots to make way."""
        self.failure = None
        self.wanted = ()


@value
class PreparedLeg:
    """An expected goal, and its index in a route that waits at the present goal."""

    point: Point
    index: int


class RouteKind(Enum):
    """Why a route was proposed."""

    CLAIM = auto()
    # The claim of a robot that is driven by hand. The agent never follows it.
    CLAIM_BY_HAND = auto()
    # It leads away from other robots, to a place where the robot can claim wider floor.
    TO_ROOM = auto()
    # It leads to a goal or a parking spot, or is what remains after a yield.
    ORDINARY = auto()


@dataclass(slots=True)
class ActiveRoute:
    """
    The robot's route in the table, while the agent follows it.

    With `held` of the table, these indices of points always satisfy

        tracker.reached <= tracker.offered <= held

    `reached` is the last point that the robot has passed. The driver gets the points up to
    `offered`. The table reserves the points up to `held` for this robot.
    """

    tracker: PathTracker
    kind: RouteKind
    # The clearance of the route, and the time at which it became active.
    clearance_mm: int
    since_s: float
    # The request whose point the route leads to. None for a claim, a yield or a route to park.
    goal_number: int | None
    # The index of that point, or 0. It is beyond the last point if the table has cut the route.
    goal_index: int
    # While this is set, the robot works on the first point, and the driver gets no further one.
    prepared: PreparedLeg | None = None
    # Whether the robot has ended the pause at the goal. It never changes back.
    onward: bool = False
    # The last report that was sent to the leader.
    reported: RouteProgress | None = None

    @property
    def has_ended(self) -> bool:
        """Whether the robot has reached the last point."""
        return self.tracker.reached == len(self.tracker.points) - 1

    def take_up(self, goal: AgentGoal) -> None:
        """Let the route serve a new request, if it was prepared for the point of that."""
        if self.prepared and self.prepared.point == goal.point:
            self.goal_number = goal.number
            self.goal_index = self.prepared.index
            self.prepared = None

    def remaining_m(self, goal: AgentGoal) -> float:
        """Return the length up to the point of a request; 0 if the route does not lead there."""
        if not self.leads_to(goal):
            return 0.0
        ahead = self.tracker.points[self.tracker.reached : self.goal_index + 1]
        return to_metres(sum(map(math.dist, ahead, ahead[1:])))

    def is_at(self, goal: AgentGoal) -> bool:
        """Return whether the robot has arrived at the point of a request."""
        return self.leads_to(goal) and self.tracker.reached == self.goal_index

    def leads_to(self, goal: AgentGoal) -> bool:
        """Return whether the route was planned for a request, and still contains its point."""
        return self.goal_number == goal.number and self.goal_index < len(self.tracker.points)


@value
class PendingProposal:
    """An operation that replaces the robot's route, and may yet be committed."""

    # The point of the present route at which the new one starts. None for a claim, which starts
    # where the robot stands.
    start: int | None
    # The new route takes these four; see ActiveRoute.
    goal_number: int | None = None
    goal_index: int = 0
    kind: RouteKind = RouteKind.ORDINARY
    prepared: PreparedLeg | None = None

    @property
    def is_claim(self) -> bool:
        """Whether the operation is a ClaimFloor."""
        return self.start is None


class PendingRequests:
    """The agent's searches and proposals. It waits for the answer to at most one at a time."""

    def __init__(self, random: Random, effects: list[AgentEffect]) -> None:
        self._effects = effects
        # Tickets are the tags of proposals. They start at random, so that a route of an earlier
        # boot is not taken for one of this boot.
        self._last_ticket = random.getrandbits(48)
        # The ticket whose answer is due. All other answers are ignored.
        self.awaited: int | None = None
        # The query of `awaited` if that is a search, else None.
        self.search: RouteQuery | None = None
        # By tag. A proposal stays until the robot's route changes, or an awaited refusal proves
        # that it was not committed. A timeout does not remove it.
        self.proposals: dict[int, PendingProposal] = {}
        # The version of the table that has the last committed proposal. The agent sends no request
        # until its replica has that version.
        self.committed_version = 0

    @property
    def freezes_path(self) -> bool:
        """
        Whether the driver must get no further points.

        A new route keeps only the points that were offered when its search began. A search for a
        faster route is optional, so it does not stop the robot; its result is dropped instead.
        """
        return bool(self.proposals) or (self.search is not None and not self.search.gain_s)

    def new_ticket(self) -> int:
        """Return a ticket that this agent has not used."""
        self._last_ticket += 1
        return self._last_ticket

    def start_search(self, query: RouteQuery) -> None:
        """Request a search, and wait for its result. Its ticket is the tag of the query."""
        self.awaited = query.tag
        self.search = query
        self._effects.append(PlanWanted(query.tag, query))

    def propose(
        self, operation: ClaimFloor | ProposeRoute | YieldFloor, proposal: PendingProposal
    ) -> None:
        """Propose an operation, and wait for its outcome."""
        self.awaited = operation.tag
        self.proposals[operation.tag] = proposal
        self._effects.append(Propose(operation, operation.tag))

    def stop_waiting(self) -> None:
        """Expect no answer. The proposals stay, because they may yet be committed."""
        self.awaited = None
        self.search = None


class RouteRetries:
    """When the agent may send its next search or claim."""

    def __init__(self, random: Random) -> None:
        self._random = random
        # The agent sends no request before this time.
        self.not_before_s = 0.0
        self._backoff_s = Backoff(RETRY_S, RETRY_MAX_S)
        # The proposals that were refused since the robot's route last changed.
        self.refusals = 0
        # The robots that want the floor on which this robot's route ends.
        self.askers: tuple[str, ...] = ()

    def allow_now(self) -> None:
        """End the present delay."""
        self.not_before_s = 0.0

    def reset(self) -> None:
        """End the present delay, and start the backoff again."""
        self.allow_now()
        self._backoff_s.reset()

    def back_off(self, now_s: float) -> None:
        """Delay the next request, and double the delay after that."""
        self.not_before_s = now_s + self._backoff_s.delay * self._random.uniform(0.75, 1.25)
        self._backoff_s.double()

    def avoid_rivals(self, now_s: float, rivals: int) -> None:
        """Delay the next request at random, so that robots which propose at once take turns."""
        self.not_before_s = now_s + self._random.uniform(0, SLOT_S * rivals * self.refusals)

    def set_askers(self, askers: tuple[str, ...]) -> None:
        """Take the robots that ask this one to make way. A new one must not wait for a backoff."""
        if not set(askers) <= set(self.askers):
            self.reset()
        self.askers = askers


@dataclass(slots=True)
class ImprovementTimer:
    """When the agent may next search for a faster route or a better parking spot."""

    due_s: float = 0.0
    # The delay after the last failed search. It grows only in a large fleet.
    interval_s: float = IMPROVE_S

    def on_failure(self, now_s: float, robots: int) -> None:
        """Search less often if the fleet is large."""
        size = robots / LARGE_FLEET
        if size > 1:
            self.interval_s = min(2 * self.interval_s, IMPROVE_S * size**2)
            self.due_s = now_s + self.interval_s


@dataclass(slots=True)
class StepInput:
    """The time and the robot's replica of the table, as of the agent's latest step."""

    now_s: float = 0.0
    # None before the first step.
    view: RouteView | None = None
    # The time of the first step with this view.
    view_since_s: float = 0.0

    @property
    def view_age_s(self) -> float:
        """How long the table has not changed."""
        return self.now_s - self.view_since_s

    def update(self, now_s: float, view: RouteView) -> None:
        """Take the arguments of a step."""
        self.now_s = now_s
        if view is not self.view:
            self.view = view
            self.view_since_s = now_s


def status_with_goal(
    view: RouteView, robot: str, route: ActiveRoute, goal: AgentGoal, has_path: bool
) -> AgentStatus:
    """Return the status of a robot that has a goal, and an active route without a conflict."""
    if not route.leads_to(goal):
        failure = goal.failure
        if failure is None:
            return AgentStatus(RoutePhase.PLANNING)
        phase = RoutePhase.UNREACHABLE if goal.is_unreachable else RoutePhase.WAITING
        return AgentStatus(phase, failure.blockers, failure.reason.value)
    if route.tracker.reached == route.goal_index:
        return AgentStatus(RoutePhase.ARRIVED)
    if has_path:
        return AgentStatus(RoutePhase.DRIVING)
    return AgentStatus(RoutePhase.WAITING, view.waiting_for(robot))


def status_without_goal(
    view: RouteView, robot: str, route: ActiveRoute, has_path: bool
) -> AgentStatus:
    """Return the status of a robot that parks on an active route without a conflict."""
    if has_path:
        return AgentStatus(RoutePhase.PARKING)
    if route.has_ended:
        return AgentStatus(RoutePhase.PARKED)
    return AgentStatus(RoutePhase.PARKING, view.waiting_for(robot))
