"""Floor that robots cannot use for now. graph/open_floor.py finds the paths around it."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from enum import Enum, auto

from swarm_consensus.core.base.geometry.types import Point, PointMm
from swarm_consensus.core.base.values import value

# A text names at most this many blockages.
_NAMED_MAX = 3
# Most people and carts leave within this time, so an obstacle calls for a person only after it.
PASSING_S = 150


class BlockageKind(Enum):
    """What the points of a blockage mean."""

    # Two opposite corners. A robot that is inside may leave.
    AREA = auto()
    # The ends of one edge of the graph.
    EDGE = auto()
    # The path that a robot holds, and cannot leave because it is lost or in conflict.
    ROBOT = auto()
    # The same for a robot that can drive, but stands for long.
    STANDING_ROBOT = auto()


@value
class Blockage:
    """A closed area or edge, or a robot with the clearance of its route."""

    kind: BlockageKind
    name: str
    points: tuple[PointMm, ...]
    clearance_mm: int = 0

    @property
    def is_standing_robot(self) -> bool:
        """Whether the blockage is a robot that can drive, but has stood for long."""
        return self.kind is BlockageKind.STANDING_ROBOT

    @property
    def title(self) -> str:
        """The blockage as a message names it."""
        if self.kind in (BlockageKind.ROBOT, BlockageKind.STANDING_ROBOT):
            return f'the floor that {self.name} holds'
        return f"the closed {self.kind.name.lower()} '{self.name}'"


@value
class BlockedFloor:
    """The blockages for one robot, and its own clearance; 0 stands for that of the site."""

    blockages: tuple[Blockage, ...]
    clearance_mm: int = 0

    @property
    def standing_robots(self) -> frozenset[str]:
        """The robots that block floor by standing."""
        return frozenset(each.name for each in self.blockages if each.is_standing_robot)

    def without_standing_robots(self) -> BlockedFloor | None:
        """Return the other blockages; None if there are none."""
        others = tuple(each for each in self.blockages if not each.is_standing_robot)
        return BlockedFloor(others, self.clearance_mm) if others else None


@dataclass(slots=True)
class FloorState:
    """
    What right of way tells the other features of its robot; get it from `Core.shared`.

    :param blocked: None if all floor is open.
    :param blocked_for_others: the same with this robot's own floor; None unless it stands for long.
    :param lacks_route: whether the planner has found no route to the robot's goal.
    :param has_obstacles: whether some floor is closed that reopens by itself.
    :param position_of: returns where a robot last was on its route; None if it has no route.
    """

    blocked: BlockedFloor | None = None
    blocked_for_others: BlockedFloor | None = None
    lacks_route: bool = False
    has_obstacles: bool = False
    position_of: Callable[[str], Point | None] = lambda robot: None


def titles_of(blockages: Iterable[Blockage]) -> str:
    """Return a text that names some blockages as the possible causes of something."""
    titles = [each.title for each in blockages]
    if len(titles) > _NAMED_MAX:
        titles[_NAMED_MAX:] = [f'{len(titles) - _NAMED_MAX} more']
    return ' or '.join(titles)
