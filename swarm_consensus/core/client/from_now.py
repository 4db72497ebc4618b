"""
Filter that passes only decisions made after a watch started.

A subscription that requests no past messages may still receive past decisions: from Cyclone DDS if
another reader in the same program requested them, and from any middleware when a robot republishes
its log after a reboot. The client therefore queries the robot's log index at the start of the
watch.
"""

from __future__ import annotations

import time

from rclpy.task import Future

from swarm_consensus.core.client.calls import DISCOVERY_TIMEOUT_S
from swarm_consensus.core.client.in_force import Reader
from swarm_consensus.core.client.values import Decision, Reading
from swarm_consensus.core.decisions.types import Level, Status


class FromNow:
    """
    Selects the decisions that were made after the watch started.

    All methods are called in one callback group. If the robot does not respond, all decisions are
    forwarded.
    """

    def __init__(self, reader: Reader) -> None:
        self._log: Future[Reading] | None = reader.read_log(count_max=1, linearizable=False)
        self._past_index = 0
        # Start time on the robot's clock, which a simulation may later reset.
        self._begun_ns = 0
        self._timed_until = time.monotonic() + DISCOVERY_TIMEOUT_S
        self._held: list[Decision] = []

    @property
    def waiting(self) -> bool:
        """Whether a request is pending, so `step` must be called again."""
        return self._log is not None

    def close(self) -> None:
        """Cancel the pending request."""
        if self._log is not None:
            self._log.cancel()

    def take(self, decision: Decision) -> None:
        """Queue a decision that the robot has published."""
        self._held.append(decision)

    def step(self) -> list[Decision]:
        """Return the decisions that are ready to forward, in order."""
        if self._log is not None:
            if not self._log.done():
                return []
            request, self._log = self._log, None
            reading = request.result() if request.exception() is None else None
            if reading is not None and reading.status is Status.DECIDED:
                self._past_index = reading.applied_index
                # Decisions in a reading are stamped with the time of the read.
                self._begun_ns = max((each.stamp_ns for each in reading.decisions), default=0)
        held, self._held = self._held, []
        return [decision for decision in held if self._is_new(decision)]

    def _is_new(self, decision: Decision) -> bool:
        if decision.level is Level.COMMITTED and decision.answered:
            return decision.index > self._past_index
        return decision.stamp_ns > self._begun_ns or time.monotonic() > self._timed_until
