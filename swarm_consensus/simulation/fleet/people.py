"""
People and carts in the fast world: discs that lidars see, and that reserve no floor.

People walk around robots, but one who stands does not step aside for a robot.
"""

from __future__ import annotations

from collections.abc import Sequence
import math
from random import Random

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.features.fleet.site.graph.roadmap import Roadmap
from swarm_consensus.simulation.fleet.floor import Bystander, FloorBody, SharedFloor, position_of
from swarm_consensus.simulation.node.parameters import SimulationSettings

STEP_S = 0.2
WALK_MPS = 1.2
PERSON_RADIUS_M = 0.25
CART_RADIUS_M = 0.4
# A cart stands for a time in this range, and then appears somewhere else.
CART_STAYS_S = (120.0, 300.0)
# The shortest stay of a person, as a share of `simulation.people_stay`.
SHORTEST_STAY = 1 / 6
# People and carts stand up to this far outside the rectangle around the locations.
BORDER_M = 2.0
# The probability that a person's next destination is beside a location, and its distance from it.
BESIDE_SHARE = 1 / 3
BESIDE_M = 0.8
# Nobody stands nearer to a location.
PERSON_OFF_LOCATION_M = 0.79
CART_OFF_LOCATION_M = 1.2
# The least gap from a place to the walls.
WALL_GAP_M = 0.03
# The least gaps to a robot: where a cart appears, where a person stays, and while a person walks.
CART_GAP_M = 0.5
STAY_GAP_M = 0.3
WALK_GAP_M = 0.15
# The centre of a walking person keeps this distance from the walls.
WALK_OFF_WALL_M = 0.18
# A person skips a waypoint that is this near, or that has a smaller gap to a robot.
WAYPOINT_NEAR_M = 0.3
WAYPOINT_GAP_M = 0.2
# The deviations from the direction of the waypoint that a person tries, in rad.
SIDESTEPS = (0.0, -0.5, 0.5, -1.0, 1.0, -1.5, 1.5)
# After this long on the way to one waypoint, a person squeezes past, so that people never jam.
SQUEEZE_S = 4.0
# The number of random places that are tried for one that is free.
PLACE_TRIES = 5000


class _Member(Bystander):
    """
    A person or a cart, with its own random numbers, so that it does not depend on the others.

    :ivar path: the waypoints that are left; empty while it stands.
    :ivar until_s: the end of its stay.
    :ivar walked_s: the time since its last waypoint.
    """

    def __init__(self, radius_m: float, random: Random) -> None:
        super().__init__((0.0, 0.0), radius_m)
        self.random = random
        self.path: list[Point] = []
        self.until_s = 0.0
        self.walked_s = 0.0


class Crowd:
    """
    The people and carts of `simulation.people` and `simulation.carts`.

    :param robots: the bodies that people walk around.
    :param locations: people and carts stand around these places, but not on them.
    :raises ValueError: there is no room for them.
    """

    def __init__(
        self,
        floor: SharedFloor,
        roadmap: Roadmap,
        settings: SimulationSettings,
        *,
        robots: Sequence[FloorBody],
        locations: Sequence[Point],
    ) -> None:
        self._floor = floor
        self._roadmap = roadmap
        self._robots = robots
        self._locations = locations
        self._stay_s = settings.people_stay
        self.people = _members(settings.people, PERSON_RADIUS_M, settings.seed)
        self.carts = _members(settings.carts, CART_RADIUS_M, settings.seed)
        for member in (*self.people, *self.carts):
            place = self._free_place(member)
            if place is None:
                raise ValueError(
                    'the site has no room for simulation.people and simulation.carts '
                    'around its locations'
                )
            member.put(place)
            floor.bodies.append(member)

    @property
    def is_present(self) -> bool:
        """Whether there is a person or a cart."""
        return bool(self.people or self.carts)

    def leave(self) -> None:
        """Remove all people and carts for good."""
        for member in (*self.people, *self.carts):
            self._floor.bodies.remove(member)
        self.people.clear()
        self.carts.clear()

    def step(self, now_s: float) -> None:
        """Advance by STEP_S."""
        for cart in self.carts:
            if now_s >= cart.until_s:
                cart.put(self._free_place(cart) or position_of(cart))
                cart.until_s = now_s + cart.random.uniform(*CART_STAYS_S)
        for person in self.people:
            if person.path:
                self._walk(person)
                if not person.path:
                    self._stay(person, now_s)
            elif now_s >= person.until_s:
                here = position_of(person)
                goal = self._free_place(person) or here
                person.path = list(self._roadmap.path(here, goal) or [goal])

    def _stay(self, person: _Member, now_s: float) -> None:
        stay_s = person.random.uniform(SHORTEST_STAY * self._stay_s, self._stay_s)
        has_room = self._robot_gap_m(position_of(person), person) > STAY_GAP_M
        person.until_s = now_s + stay_s if has_room else now_s

    def _walk(self, person: _Member) -> None:
        here = position_of(person)
        path = person.path
        while len(path) > 1 and self._skips_waypoint(person):
            del path[0]
            person.walked_s = 0.0
        way_m = WALK_MPS * STEP_S
        if math.dist(here, path[0]) < way_m:
            person.put(path.pop(0))
            person.walked_s = 0.0
            return
        person.walked_s += STEP_S
        x_m, y_m = here
        to_x_m, to_y_m = path[0]
        aim = math.atan2(to_y_m - y_m, to_x_m - x_m)
        for sidestep in SIDESTEPS:
            place = x_m + way_m * math.cos(aim + sidestep), y_m + way_m * math.sin(aim + sidestep)
            if person.walked_s > SQUEEZE_S or self._can_step(person, place):
                person.put(place)
                return

    def _skips_waypoint(self, person: _Member) -> bool:
        here = position_of(person)
        waypoint, following = person.path[:2]
        if math.dist(here, waypoint) < WAYPOINT_NEAR_M:
            return True
        is_taken = self._robot_gap_m(waypoint, person) < WAYPOINT_GAP_M
        return is_taken and self._floor.walls.in_sight(here, following)

    def _can_step(self, person: _Member, place: Point) -> bool:
        least_m = min(WALK_GAP_M, self._robot_gap_m(position_of(person), person))
        is_off_walls = self._floor.wall_m(place) > WALK_OFF_WALL_M
        return is_off_walls and self._robot_gap_m(place, person) > least_m

    def _free_place(self, member: _Member) -> Point | None:
        """Return a random place at which a person or a cart may stand, if one is found."""
        random = member.random
        is_cart = member in self.carts
        is_beside = not is_cart and random.random() < BESIDE_SHARE
        xs_m, ys_m = zip(*self._locations, strict=True)
        for _ in range(PLACE_TRIES):
            x_m = random.uniform(min(xs_m) - BORDER_M, max(xs_m) + BORDER_M)
            y_m = random.uniform(min(ys_m) - BORDER_M, max(ys_m) + BORDER_M)
            if is_beside:
                x_m, y_m = random.choice(self._locations)
                angle = random.uniform(0.0, math.tau)
                x_m += BESIDE_M * math.cos(angle)
                y_m += BESIDE_M * math.sin(angle)
            if self._may_stand(member, (x_m, y_m), is_cart=is_cart):
                return x_m, y_m
        return None

    def _may_stand(self, member: _Member, place: Point, *, is_cart: bool) -> bool:
        if self._floor.wall_m(place) < member.radius_m + WALL_GAP_M:
            return False
        off_location_m = CART_OFF_LOCATION_M if is_cart else PERSON_OFF_LOCATION_M
        if any(math.dist(place, each) < off_location_m for each in self._locations):
            return False
        if is_cart and self._robot_gap_m(place, member) <= CART_GAP_M:
            return False
        return bool(self._roadmap.path(self._locations[0], place))

    def _robot_gap_m(self, place: Point, member: _Member) -> float:
        """Return the gap that a person or a cart at a place would have to the nearest robot."""
        to_robots_m = (math.dist(place, position_of(x)) - x.radius_m for x in self._robots)
        return min(to_robots_m, default=math.inf) - member.radius_m


def _members(count: int, radius_m: float, seed: int) -> list[_Member]:
    return [_Member(radius_m, Random(f'{seed}/{radius_m}/{number}')) for number in range(count)]
