"""What a robot's runtime tells its worker to do without a task; see msg/WorkerDirective.msg."""

from __future__ import annotations

from enum import IntEnum
from typing import NamedTuple

from swarm_consensus.core.base.geometry.types import Pose
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.tasks.protocol.control_values import OrderState
from swarm_consensus.features.fleet.tasks.protocol.itinerary import TaskPlace

# The reason codes of a robot that follows an order, in the roster.
PARK_ALL_CODE = 'park_all'
OUT_OF_SERVICE_CODE = 'out_of_service'
SENT_TO_CHARGE_CODE = 'sent_to_charge'
# The progress of an order that the robot does not follow yet.
FINISHES_WORK = 'it finishes its work first'


class DirectiveKind(IntEnum):
    """What the worker must do; the values are the constants of msg/WorkerDirective.msg."""

    NONE = 0
    PARK = 1
    PARK_ALL = 2
    CHARGE = 3
    GO_TO = 4
    WAIT_AT = 5

    @property
    def parks(self) -> bool:
        """Whether the robot goes to a parking spot."""
        return self in (DirectiveKind.PARK, DirectiveKind.PARK_ALL)


@value
class Directive:
    """One directive. `order` is the log index of the operator's order, or 0 if there is none."""

    kind: DirectiveKind = DirectiveKind.NONE
    order: int = 0
    place: TaskPlace = TaskPlace(0.0, 0.0)

    @property
    def is_for_all(self) -> bool:
        """Whether it comes from "park all"."""
        return self.kind is DirectiveKind.PARK_ALL

    def code(self, state: OrderState) -> str:
        """Return the reason code with which a worker reports its progress."""
        return f'{state.name.lower()}:{self.order}'


def is_progress_code(code: str) -> bool:
    """Return whether a reason code is a result of `Directive.code`."""
    return code.partition(':')[0].upper() in OrderState.__members__


class DirectiveProgress(NamedTuple):
    """How far a robot has followed its directive, and the details for people."""

    state: OrderState
    text: str


class ParkingState:
    """
    What tasks and right of way share about parking; get it from `Core.shared`.

    :ivar is_ordered: whether the robot must go to the nearest parking spot.
    :ivar has_order: whether it follows any order, so that it must not stay at a script's goal.
    :ivar progress: how far right of way has parked it; None unless it does that.
    :ivar pose: the robot's pose, if right of way knows it.
    """

    def __init__(self) -> None:
        self.is_ordered = False
        self.has_order = False
        self.pose: Pose | None = None
        self.progress: DirectiveProgress | None = None
