"""
The topic `park_all` of one robot: parks the fleet, and shares two facts through reserved keys.

- While the topic is true, the robot has a key under ACTIVE, so that a release anywhere can warn.
- A robot that could not forward an alarm in time puts the alarm's age under MISSED. The robot that
  took the last release deletes that key if the fleet was parked after the alarm. Without such an
  answer the alarm parks the fleet, so every delay and failure errs towards parking.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.log.state.replicated import Outcome
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.features.fleet.tasks.protocol.state import with_tasks
from swarm_consensus.features.keyvalue.protocol.operations import (
    Delete,
    Event,
    Expected,
    Put,
    Result,
    ResultStatus,
)
from swarm_consensus.features.keyvalue.runtime import KEY_VALUE

ACTIVE = 'swarm_consensus/alarms/active/'
MISSED = 'swarm_consensus/alarms/missed/'
# A `true` is current for this long. The node repeats a latched one with each status.
CURRENT_NS = 10 * SECOND
CURRENT_STATUS_PERIODS = 2
# How long a missed alarm waits for its key to be stored, and then for an answer.
ANSWER_NS = 3 * SECOND


@dataclass(slots=True)
class _Inquiry:
    """The question whether the fleet has acted on a missed alarm."""

    # Whether the proposal of the key has ended, and whether it has succeeded.
    has_ended: bool = False
    is_stored: bool = False
    # When the wait for an answer ends; None until the proposal has ended.
    due_ns: int | None = None


class BuildingAlarm:
    """
    One robot's alarm.

    :ivar is_pending: whether the topic was true, and the fleet has not acted on that yet.
    """

    def __init__(self, core: Core) -> None:
        self.is_pending = False
        self._core = core
        self._state = with_tasks(core.state)
        self._robot = core.config.robot
        # When the last `true` arrived, and whether no `false` has followed.
        self._true_ns = 0
        self._is_true = False
        self._inquiry: _Inquiry | None = None
        # When this robot last took a request to release the parked fleet, and one that succeeded.
        self._release_asked_ns: int | None = None
        self._released_ns: int | None = None
        # The inquiries that have arrived since the last step.
        self._asked: list[Event] = []

    @property
    def has_keys(self) -> bool:
        """Whether this robot has a key, which it must delete in time."""
        store = self._state.keyvalue
        return any(store.get(x + self._robot) for x in (ACTIVE, MISSED))

    def on_true(self, now_ns: int) -> bool:
        """Record a `true`; return whether it is news that must be proposed at once."""
        is_new = not self._is_active(now_ns)
        self._true_ns = now_ns
        self._is_true = True
        self._inquiry = None
        if self.is_pending or self._is_fleet_parked:
            return is_new
        self.is_pending = True
        return True

    def on_false(self) -> None:
        """Record a `false`, which does not withdraw a pending alarm."""
        self._is_true = False

    def on_parked(self) -> None:
        """Record that the fleet has acted on the alarm."""
        self.is_pending = False
        self._inquiry = None

    def on_release_requested(self, now_ns: int) -> None:
        """Record a new request to release the fleet."""
        if self._is_fleet_parked:
            self._release_asked_ns = now_ns

    def on_released(self) -> None:
        """Record that such a request has succeeded."""
        self._released_ns = self._release_asked_ns

    def release_warning(self, now_ns: int) -> str:
        """Return why a release will not last, or ''."""
        store = self._state.keyvalue
        others = set(self._core.members.alive(now_ns)) - {self._robot}
        robots = [robot for robot in others if store.get(ACTIVE + robot)]
        if self._is_active(now_ns):
            robots.append(self._robot)
        if not robots:
            return ''
        return (
            f'the alarm on the topic park_all of {min(robots)} is still active; '
            'the robots park again until it has ended'
        )

    def note_inquiries(self, events: Iterable[Event]) -> None:
        """Queue the new keys under MISSED, if this robot has handled a release."""
        if self._released_ns is not None:
            self._asked += [x for x in events if x.key.startswith(MISSED) and x.value.isdigit()]

    def answer_inquiries(self, now_ns: int) -> None:
        """Dismiss the missed alarms that are older than this robot's last release."""
        while self._asked and self._released_ns is not None:
            event = self._asked.pop()
            if float(event.value) > now_ns - self._released_ns:
                self._delete(event.key, event.index)

    def step(self, now_ns: int) -> bool:
        """Update this robot's keys; return whether to propose "park all" now."""
        if not self._core.raft.has_quorum:
            # A proposal that waited for the quorum would skip the inquiry.
            self._inquiry = None
            return False
        self._update_keys(now_ns)
        return self.is_pending and (self._is_current(now_ns) or self._inquire(now_ns))

    @property
    def _is_fleet_parked(self) -> bool:
        return self._state.controls.parked is not None and self._core.raft.has_quorum

    def _is_current(self, now_ns: int) -> bool:
        period_ns = self._core.config.status_period_ns
        return now_ns - self._true_ns < max(CURRENT_NS, CURRENT_STATUS_PERIODS * period_ns)

    def _is_active(self, now_ns: int) -> bool:
        return self._is_true and self._is_current(now_ns)

    def _update_keys(self, now_ns: int) -> None:
        store = self._state.keyvalue
        active = store.get(ACTIVE + self._robot)
        if self._is_active(now_ns) and active is None:
            self._core.proposals.propose(KEY_VALUE, Put(ACTIVE + self._robot, b''), _ignore_outcome)
        elif active is not None and not self._is_active(now_ns):
            self._delete(active.key, active.modified_index)
        if self._inquiry is None and (missed := store.get(MISSED + self._robot)):
            self._delete(missed.key, missed.modified_index)

    def _inquire(self, now_ns: int) -> bool:
        """Advance the inquiry; return whether it has ended without an answer."""
        key = MISSED + self._robot
        inquiry = self._inquiry
        if inquiry is None:
            self._inquiry = self._start_inquiry(Put(key, b'%d' % (now_ns - self._true_ns)))
            return False
        if inquiry.is_stored and self._state.keyvalue.get(key) is None:
            self.on_parked()
            return False
        if inquiry.has_ended and inquiry.due_ns is None:
            inquiry.due_ns = now_ns + ANSWER_NS
        return inquiry.due_ns is not None and now_ns >= inquiry.due_ns

    def _start_inquiry(self, put: Put) -> _Inquiry:
        inquiry = _Inquiry()

        def ended(outcome: Outcome | None) -> None:
            inquiry.has_ended = True
            inquiry.is_stored = isinstance(outcome, Result) and outcome.status is ResultStatus.DONE

        self._core.proposals.propose(KEY_VALUE, put, ended, ANSWER_NS)
        return inquiry

    def _delete(self, key: str, index: int) -> None:
        """Delete a key, unless it has changed since a log index."""
        delete = Delete(key, Expected(modified_index=index))
        self._core.proposals.propose(KEY_VALUE, delete, _ignore_outcome)


def _ignore_outcome(_outcome: Outcome | None) -> None:
    """Do nothing: the owner of a key retries from the state, and a lost answer means parking."""
