"""Selectors of the messages on the topic `decision` that a watch forwards; see also in_force.py."""

from __future__ import annotations

import time
from typing import Protocol

from rclpy.task import Future

from swarm_consensus.core.client.calls import DISCOVERY_TIMEOUT_S
from swarm_consensus.core.client.decision_watch.changes import DecisionChange, DecisionChanges
from swarm_consensus.core.client.decision_watch.in_force import Reader
from swarm_consensus.core.client.values import Decision, Reading
from swarm_consensus.core.decide.values import types
from swarm_consensus.core.decide.values.types import Level, Status


class DecisionSelector(Protocol):
    """Selects the published decisions that a watch forwards. It runs in one callback group."""

    @property
    def is_waiting(self) -> bool:
        """Whether `step` must be called again."""

    def is_after_start(self, decision: types.Decision) -> bool:
        """Return whether a decision is known to be newer than the watch."""

    def on_failover(self) -> None:
        """Note that the next decisions come from another robot; any thread may call this."""

    def on_decision(self, decision: Decision) -> None:
        """Queue a decision."""

    def step(self) -> list[Decision]:
        """Return the decisions that are ready to forward."""

    def close(self) -> None:
        """Cancel the pending requests."""


class PastDecisionSelector:
    """Selects every decision once; a restarted robot republishes its log."""

    is_waiting = False

    def __init__(self) -> None:
        self._changes = DecisionChanges()
        self._queued: list[Decision] = []

    def is_after_start(self, decision: types.Decision) -> bool:
        """Return True: the watch begins before all decisions."""
        return True

    def close(self) -> None:
        """Do nothing: there are no requests."""

    def on_failover(self) -> None:
        """Do nothing: the new robot's past messages tell what was missed."""

    def on_decision(self, decision: Decision) -> None:
        """Queue a decision that the robot has published, unless it is a repetition."""
        if self._changes.add(decision) is not DecisionChange.REPEATED:
            self._queued.append(decision)

    def step(self) -> list[Decision]:
        """Return the queued decisions, in order."""
        selected = self._queued
        self._queued = []
        return selected


class NewDecisionSelector(PastDecisionSelector):
    """
    Selects the proposed values that were decided after the watch started.

    A subscription that requests no past messages may still receive past decisions: from Cyclone DDS
    if another reader in the same program requested them, and from any middleware when a robot
    republishes its log after a reboot. The client therefore queries the robot's log index at the
    start of the watch. If the robot does not respond, all values are forwarded.
    """

    def __init__(self, reader: Reader) -> None:
        super().__init__()
        self._log: Future[Reading] | None = reader.read_log(count_max=1, linearizable=False)
        self.is_waiting = True
        self._past_index: int | None = None
        # Start time on the robot's clock, which a simulation may later reset.
        self._started_ns = 0
        self._timed_until = time.monotonic() + DISCOVERY_TIMEOUT_S

    def is_after_start(self, decision: types.Decision) -> bool:
        """Return whether a decision is known to be newer than the watch."""
        return self._past_index is not None and decision.index > self._past_index

    def close(self) -> None:
        """Cancel the pending request."""
        if self._log is not None:
            self._log.cancel()

    def step(self) -> list[Decision]:
        """Return the decisions that are ready to forward, in order."""
        if self._log is not None:
            if not self._log.done():
                return []
            request = self._log
            self._log = None
            self.is_waiting = False
            reading = request.result() if request.exception() is None else None
            if reading is not None and reading.status is Status.DECIDED:
                self._past_index = reading.applied_index
                # Decisions in a reading are stamped with the time of the read.
                self._started_ns = max((each.stamp_ns for each in reading.decisions), default=0)
        return [decision for decision in super().step() if self._is_new(decision)]

    def _is_new(self, decision: Decision) -> bool:
        if decision.level is Level.COMMITTED:
            return decision.index > (self._past_index or 0)
        return decision.stamp_ns > self._started_ns or time.monotonic() > self._timed_until
