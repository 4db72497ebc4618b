"""The newest listing of the controls, as the views use it."""

from __future__ import annotations

from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.fleet.controls.listing import FleetListing, RobotSummary


@value
class FleetView:
    """
    One robot's listing.

    :param listing: None until a robot has given one.
    :param asked_s: the Unix time from which its expected times count.
    :param problem: why the listing is missing or may be out of date; '' if it is current.
    """

    listing: FleetListing | None = None
    asked_s: float = 0.0
    problem: str = ''

    @property
    def robots(self) -> dict[str, RobotSummary]:
        """The robots by name; empty unless the listing is current."""
        if self.listing is None or self.problem:
            return {}
        return {each.robot: each for each in self.listing.robots}

    @property
    def may_be_off(self) -> set[str]:
        """The robots whose absence is intended."""
        return {robot for robot, each in self.robots.items() if each.may_be_off}

    def updated(self, answer: FleetListing, asked_s: float) -> FleetView:
        """Return the view after an answer. Without a new listing, the last one stays."""
        if answer.status is Status.DECIDED:
            return FleetView(answer, asked_s)
        return replace(self, problem=answer.reason)
