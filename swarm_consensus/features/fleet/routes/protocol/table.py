"""
The replicated route table. It reads no map, and no timeout frees floor.

Every robot imports this module, so the rules and numpy are imported on first use.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Self

from swarm_consensus.core.log.state.replicated_type import ReplicatedType
from swarm_consensus.features.fleet.routes.protocol import operations as ops
from swarm_consensus.features.fleet.routes.protocol.operations import RouteOutcome, RouteStatus
from swarm_consensus.features.fleet.routes.protocol.view import RoutesImage, RouteView


class RouteTable(ReplicatedType):
    """All robots' routes. `view` is the present version."""

    command = ops.RouteCommand
    outcome = RouteOutcome
    image = RoutesImage

    def __init__(self) -> None:
        self.view = RouteView()

    def apply(
        self, index: int, time_ms: int, command: ops.RouteCommand
    ) -> tuple[RouteOutcome, bool]:
        """Apply a command, and return its outcome and whether the table has changed."""
        before = self.view
        outcome = self.execute(command.operation, time_ms)
        return outcome, self.view is not before

    def execute(self, operation: ops.RouteOperation, time_ms: int) -> RouteOutcome:
        """Apply an operation at a committed time."""
        from swarm_consensus.features.fleet.routes.protocol.rules import execute

        self.view, outcome = execute(self.view, operation, time_ms)
        return outcome

    def elapse(self, index: int, time_ms: int) -> None:
        """Reopen the closures whose time is over."""
        for name, closure in self.view.closures.items():
            has_end = closure.until_ms > 0
            if has_end and closure.until_ms <= time_ms:
                self.execute(ops.ReopenFloor(name), time_ms)

    def new_generation(self) -> None:
        """Mark all robots as lost, and accept no route until each has claimed or is cleared."""
        for robot in sorted(self.view.routes):
            self.execute(ops.LoseRobot(robot), self.view.time_ms)
        routes = {name: replace(each, unconfirmed=True) for name, each in self.view.routes.items()}
        self.view = replace(self.view, routes=routes)

    def is_addition(self, command: ops.RouteCommand) -> bool:
        """Return False: the table is small, and robots must go on driving."""
        return False

    def expired_outcome(self, index: int) -> RouteOutcome:
        """Report that the session expired, so the operation may already have been applied."""
        return RouteOutcome(RouteStatus.SESSION_EXPIRED)

    def to_image(self) -> RoutesImage | None:
        """Return the state image."""
        if not self.view.version:
            return None
        from swarm_consensus.features.fleet.routes.protocol.image import image_of

        return image_of(self.view)

    @classmethod
    def restored(cls, image: RoutesImage, index: int) -> Self:
        """Restore the table from an image."""
        from swarm_consensus.features.fleet.routes.protocol.image import view_of

        table = cls()
        table.view = view_of(image)
        return table
