"""
Hands back a transport whose load a free robot can fetch sooner.

Only an approach is handed back, with the usual report of a stopped task, and the usual bids then
decide. So no load is touched, no attempt is used, and two robots never have the same task.
"""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.findings import first_seen
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.features.fleet.tasks.protocol.allocation.distances import DistancesPending
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task, Worker
from swarm_consensus.features.fleet.tasks.protocol.itinerary import APPROACH
from swarm_consensus.features.fleet.tasks.protocol.roster_values import Availability
from swarm_consensus.features.fleet.tasks.protocol.state import with_tasks
from swarm_consensus.features.fleet.tasks.runtime.distances import distances_of
from swarm_consensus.features.fleet.tasks.runtime.held_tasks import needs_s
from swarm_consensus.features.fleet.tasks.runtime.work import TaskWork
from swarm_consensus.features.fleet.tasks.settings import TaskSettings

CHECK_NS = SECOND
# A robot that has been free for less than this may be about to claim another task.
FREE_NS = 3 * SECOND


class TaskHandover:
    """Compares this robot's approach with that of the robots that have nothing to do."""

    def __init__(self, core: Core, work: TaskWork) -> None:
        self._state = with_tasks(core.state)
        self._work = work
        self._distances = distances_of(core)
        self._gain_s = core.config.of(TaskSettings).handover_gain_ns / SECOND
        self._due_ns = 0
        # Since when each robot has been seen without a task.
        self._free_since_ns: dict[str, int] = {}
        # The robots that were free when the approach with this award began. They have lost the
        # task in the bidding, whatever the distances say.
        self._award = 0
        self._outbid: set[str] = set()
        # The unfinished tasks that this robot has handed back; it does so once for each.
        self._handed_back: set[str] = set()

    def step(self, worker: Worker | None, now_ns: int, outputs: list[Output]) -> None:
        """Check the approach if that is due."""
        held = next((each for each in self._work.held.values() if each.step == APPROACH), None)
        if not self._gain_s or worker is None or held is None or held.planned is None:
            return
        if held.record.award == self._award and now_ns < self._due_ns:
            return
        self._due_ns = now_ns + CHECK_NS
        free = {each.robot: each for each in self._free_workers()}
        if held.record.award != self._award:
            self._award = held.record.award
            self._outbid = set(free)
        self._outbid.intersection_update(free)
        newly_free = sorted(free.keys() - self._outbid)
        self._free_since_ns = first_seen(self._free_since_ns, newly_free, now_ns)
        idle = [
            free[x] for x, since_ns in self._free_since_ns.items() if now_ns - since_ns >= FREE_NS
        ]
        name = held.record.name
        if idle and self._may_move(held.planned):
            if nearer := self._nearer_robot(worker, idle, held.planned):
                self._handed_back = {name, *(self._handed_back & self._state.tasks.live.keys())}
                self._work.stop(held, f'{nearer} is free, and nearer to the load', outputs)

    def _free_workers(self) -> Iterator[Worker]:
        book = self._state.tasks
        roster = self._state.roster
        for robot, row in roster.rows.items():
            described = row.description
            # A code on duty means that a mission has the robot.
            is_available = described.availability is Availability.ON_DUTY and not described.code
            may_bid = robot in book.robots_on_duty and not roster.suspended(robot)
            if described.worker and is_available and may_bid and not book.is_busy(robot):
                yield described.worker

    def _may_move(self, task: Task) -> bool:
        # The other robot may fail to take the task, and the delay must not cost it its deadline.
        has_limit = task.closes_ms or task.deadline_ms
        is_reserved = task.task in self._state.roster.contested()
        return not (has_limit or is_reserved or task.task in self._handed_back)

    def _nearer_robot(self, own: Worker, idle: list[Worker], task: Task) -> str:
        """Return the robot that would deliver the load soonest, if it gains enough; else ''."""
        distances = self._distances
        try:
            with distances.limited():
                latest_s = needs_s(own, task, distances) - self._gain_s
                able = [x for x in idle if x.suits(task) and distances.in_range(x, task)]
                offers = [(x.free_in_s + needs_s(x, task, distances), x.robot) for x in able]
        except DistancesPending:
            # The next check continues with the distances that are cached by now.
            return ''
        return next((robot for time_s, robot in sorted(offers) if time_s <= latest_s), '')
