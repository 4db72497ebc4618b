"""
Reservation of this robot by a mission for a block of code
(features/fleet/missions/engine/robots.py).

A mission's request for a robot is an activity that any robot may start. The allocator chooses the
robot, which keeps the activity running and is the only one to start it again after a restart. The
activity ends when the mission cancels it or the user's node takes the robot off duty.

A robot that stays paused ends its attempt, as on a restart, and starts the next one when it can
work again. The mission's `patience` limits the time in between.
"""

from __future__ import annotations

from dataclasses import replace
import hashlib
import json

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.log.proposals import Proposals
from swarm_consensus.core.log.state.replicated import Outcome
from swarm_consensus.features.fleet.missions.protocol.activity_policy import (
    OFF_DUTY,
    ROBOT_ACTIVITY,
)
from swarm_consensus.features.fleet.missions.protocol.events import ActivityStarted
from swarm_consensus.features.fleet.missions.protocol.operations import (
    Attempt,
    EndActivity,
    EndKind,
    StartActivity,
)
from swarm_consensus.features.fleet.missions.protocol.rows import (
    Activity,
    ActivityState,
    MissionRow,
)
from swarm_consensus.features.fleet.missions.runtime.lease import MissionLease
from swarm_consensus.features.fleet.missions.runtime.requests import MISSIONS
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task
from swarm_consensus.features.fleet.tasks.runtime.robot_searches import RobotSearches

RETRY_NS = SECOND // 5


class MissionRobots:
    """
    Tracks the missions that need a robot, and the one that holds this robot.

    :param lease: this robot's mission lease.
    """

    def __init__(
        self, robot: str, searches: RobotSearches, lease: MissionLease, proposals: Proposals
    ) -> None:
        self._robot = robot
        self._searches = searches
        self._lease = lease
        self._proposals = proposals
        # Attempts that this robot could start, by mission and search name.
        self._open: dict[str, dict[str, Attempt]] = {}
        # Attempts to resume after a restart, and attempts running on this robot.
        self._again: dict[str, Attempt] = {}
        self._held: dict[str, tuple[Attempt, Activity]] = {}
        self._under_way: set[Attempt] = set()
        self._retry_ns = 0

    @property
    def needs_lease(self) -> bool:
        """Whether this robot is held by a mission or may win a search."""
        return bool(self._held or self._again or (self._searches.on_duty and self._searches.tasks))

    @property
    def waits(self) -> bool:
        """Whether a proposal is pending."""
        if self._searches.won or (self._again and not self._searches.away):
            return True
        return bool(self._held) and any(self._end_of(each) for _, each in self._held.values())

    def look(self, row: MissionRow, *, bids: bool = True) -> None:
        """Update the reservations of a mission, and its searches if this robot `bids` for them."""
        self.drop(row.mission)
        for number, activity in row.activities.items():
            if activity.scheduled.name != ROBOT_ACTIVITY:
                continue
            name = _name(row, number)
            attempt = Attempt(row.mission, row.run, number, activity.attempt)
            if activity.state is ActivityState.RUNNING:
                if (activity.robot, activity.lease) == (self._robot, self._lease.lease):
                    self._held[name] = (attempt, activity)
            elif activity.attempt == 1 and bids:
                self._open.setdefault(row.mission, {})[name] = attempt
                self._searches.tasks[name] = _task(name, activity.scheduled.input)
            elif activity.attempt > 1 and _last_robot(row, number) == self._robot:
                self._again[name] = attempt
        self._note()

    def drop(self, mission: str) -> None:
        """Forget a mission that has ended or is about to be re-examined."""
        for name in self._open.pop(mission, {}):
            del self._searches.tasks[name]
        for name in [n for n, attempt in self._again.items() if attempt.mission == mission]:
            del self._again[name]
        for name in [n for n, held in self._held.items() if held[0].mission == mission]:
            del self._held[name]
        self._note()

    def _note(self) -> None:
        searches = self._searches
        attempts = [*self._again.values(), *[attempt for attempt, _ in self._held.values()]]
        searches.holder = attempts[0].mission if attempts else ''
        if searches.won not in searches.tasks:
            searches.won = ''

    def step(self, now_ns: int) -> None:
        """Submit the proposals that are due."""
        if now_ns < self._retry_ns or not self._lease.sure(now_ns):
            return
        lease = self._lease.lease
        begun = {} if self._searches.away else dict(self._again)
        won = self._searches.won
        for attempts in self._open.values():
            if won in attempts:
                begun[won] = attempts[won]
        for attempt in begun.values():
            self._propose(attempt, StartActivity(attempt, self._robot, lease), now_ns)
        for attempt, activity in self._held.values():
            end = self._end_of(activity)
            if end is None:
                continue
            ended = EndActivity(attempt, self._robot, lease, end)
            if end is EndKind.FAILED:
                ended = replace(ended, kind=OFF_DUTY, message='it is off duty')
            self._propose(attempt, ended, now_ns)

    def _end_of(self, activity: Activity) -> EndKind | None:
        if activity.cancel_asked:
            return EndKind.CANCELLED
        if self._searches.away:
            return EndKind.UNKNOWN
        return EndKind.FAILED if self._searches.given_back else None

    def _propose(
        self, attempt: Attempt, operation: StartActivity | EndActivity, now_ns: int
    ) -> None:
        if attempt in self._under_way:
            return
        self._under_way.add(attempt)

        def ended(_outcome: Outcome | None) -> None:
            # A successful proposal will appear in the state.
            self._under_way.discard(attempt)
            self._retry_ns = now_ns + RETRY_NS

        self._proposals.propose(MISSIONS, operation, ended)


def _name(row: MissionRow, number: int) -> str:
    """Return a search's task name, hashed because mission names can be too long."""
    text = f'{row.mission}\0{row.run}\0{number}'
    return f'swarm_consensus/{hashlib.blake2b(text.encode(), digest_size=12).hexdigest()}'


def _task(name: str, data: bytes) -> Task:
    given = json.loads(data)
    x_m, y_m, z_m = given['at']
    return Task(
        name,
        x_m,
        y_m,
        z_m,
        given['work'],
        given['worth'],
        given['payload'],
        tuple(given['capabilities']),
    )


def _last_robot(row: MissionRow, number: int) -> str:
    for recorded in reversed(row.history):
        event = recorded.event
        if isinstance(event, ActivityStarted) and event.activity == number:
            return event.robot
    return ''
