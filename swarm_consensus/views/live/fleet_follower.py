"""Polls the activities, orders and expected times, which have no events."""

from __future__ import annotations

import math
import time

from swarm_consensus.client import SwarmClient
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.client_errors import SwarmClientError
from swarm_consensus.features.fleet.controls.listing import FleetListing
from swarm_consensus.views.fleet import FleetView

ANSWER_S = 5.0
# The pause between reads. A line has about 80 bytes, so they cost at most 4 kB/s.
POLL_S = 1.0
POLL_PER_LINE_S = 0.02
# The pause while there is nothing to show, or no answer.
IDLE_S = 3.0


class FleetFollower:
    """Keeps the newest listing; call its methods in the callbacks of a node."""

    def __init__(self) -> None:
        self.view = FleetView()
        self._due_s = -math.inf
        # Counts the changes of the robot, so that a late answer of an earlier one is ignored.
        self._source = 0

    def lose_robot(self, problem: str) -> None:
        """Mark the listing as out of date until the next robot has answered."""
        self._source += 1
        self._due_s = -math.inf
        if self.view.listing is not None:
            self.view = replace(self.view, problem=problem)

    def start_read(self) -> bool:
        """Return whether a read is due; the caller must then run `read`."""
        if due := time.monotonic() >= self._due_s:
            self._due_s = math.inf
        return due

    async def read(self, client: SwarmClient) -> None:
        """Ask a robot."""
        source = self._source
        asked_s = time.time()
        try:
            found = await client.controls.list(timeout=ANSWER_S)
        except SwarmClientError as error:
            found = FleetListing(Status.UNKNOWN, str(error))
        if source == self._source:
            self.view = self.view.updated(found, asked_s)
            lines = 0
            if found.has_content:
                lines = len(found.robots) + len(found.tasks) + len(found.missions)
            self._due_s = time.monotonic() + (
                max(POLL_S, POLL_PER_LINE_S * lines) if lines else IDLE_S
            )
