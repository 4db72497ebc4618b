"""The drives and calls that charging asks the worker to execute."""

from __future__ import annotations

from collections.abc import Callable
from enum import Enum, auto
from typing import Protocol

from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.driving.protocol.calls import EndCallback
from swarm_consensus.features.fleet.site.locations import Location


class ErrandKind(Enum):
    """What the robot does."""

    # Drive to a charger's location, and turn to its heading.
    DRIVE = auto()
    # Drive to a parking spot.
    PARK = auto()
    # Drive to the place of a directive. The worker adds these itself.
    DIRECTED = auto()
    # These two call the dock, wherever the robot stands.
    DOCK = auto()
    UNDOCK = auto()


@value
class Errand:
    """A drive or a call, which the worker executes like a task."""

    kind: ErrandKind
    to: Location


class ChargerDock(Protocol):
    """
    Docks a robot that stands at a charger's location. Methods return a cancel function.

    :ivar undocks: False if the robot needs no call to leave its dock.
    """

    undocks: bool

    def dock(self, charger: Location, told: EndCallback) -> Callable[[], object]:
        """Start docking."""

    def undock(self, charger: Location, told: EndCallback) -> Callable[[], object]:
        """Start undocking; the robot may not be docked."""
