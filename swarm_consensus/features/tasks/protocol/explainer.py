"""Derives from the replicated state why each task waits, and what each worker does."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Collection, Iterable
import difflib
from functools import cached_property

from swarm_consensus.core.base.values import replace
from swarm_consensus.features.tasks.protocol.allocation.distances import (
    STRAIGHT,
    DistancesPending,
    TaskDistances,
    position,
    shown,
)
from swarm_consensus.features.tasks.protocol.allocation.values import Task, Worker
from swarm_consensus.features.tasks.protocol.book import TaskBook
from swarm_consensus.features.tasks.protocol.explanations import (
    TEXT_CHARACTERS_MAX,
    TaskCause,
    TaskExplanation,
    WorkerActivity,
    WorkerSummary,
)
from swarm_consensus.features.tasks.protocol.itinerary import PICKUP, Itinerary, shown_capabilities
from swarm_consensus.features.tasks.protocol.priorities import priority_of, task_ranks
from swarm_consensus.features.tasks.protocol.record import TaskRecord, TaskStatus
from swarm_consensus.features.tasks.protocol.roster import WorkerRoster
from swarm_consensus.features.tasks.protocol.roster_values import Availability, RosterRow

# Reason code of a robot that is on duty, but held by a mission.
MISSION_CODE = 'mission'
NAMED_MAX = 5

_Cause = tuple[TaskCause, str, Collection[str]]
_CHARGING = ('charger_queue', 'to_charger', 'charging')


class WorkExplainer:
    """
    Explains one state of the task book and the roster.

    :param now_ms: committed time.
    :param alive: the robots that this robot can reach, including itself.
    :param members: the members of the swarm; the workers of former members are omitted.
    :param complete: whether all robots describe their workers, which older releases do not.
    :param distances: the distances by this robot's map.
    :param aging_ms: see `task_ranks`.
    :ivar workers: all known workers, sorted by robot.
    """

    def __init__(
        self,
        book: TaskBook,
        roster: WorkerRoster,
        now_ms: int,
        alive: Collection[str],
        members: Collection[str],
        complete: bool,
        distances: TaskDistances = STRAIGHT,
        aging_ms: int = 0,
    ) -> None:
        self._distances, self._aging_ms = distances, aging_ms
        self._book, self._roster, self._now_ms = book, roster, now_ms
        self._alive, self._complete = alive, complete
        rows = {name: row for name, row in roster.rows.items() if name in members or name in alive}
        robots = sorted({*rows, *book.robots_on_duty})
        self._summaries = {robot: self._summary(robot) for robot in robots}
        self.workers = tuple(self._summaries.values())
        described = [row.description.worker for _, row in sorted(rows.items())]
        self._described = [worker for worker in described if worker is not None]
        self._contested = roster.contested()

    def _summary(self, robot: str) -> WorkerSummary:
        row, tasks = self._roster.rows.get(robot), self._book.tasks_of(robot)
        if row is None:
            state = WorkerActivity.BUSY if tasks else WorkerActivity.UNKNOWN
            reason = 'it is on duty, but has not described its worker'
            return WorkerSummary(robot, state.value, '', reason, tasks=tasks)
        state, code, reason = self._activity(row, busy=bool(tasks))
        since = (self._now_ms - row.since_ms) / 1000
        summary = WorkerSummary(robot, state.value, code, reason, tasks=tasks, since=since)
        if state is not WorkerActivity.SILENT and robot in self._alive:
            summary = replace(summary, battery=row.description.battery)
        worker = row.description.worker
        if worker is None:
            return summary
        return replace(
            summary,
            described=True,
            capabilities=shown_capabilities(worker.capabilities),
            payload=worker.payload_kg,
        )

    def _activity(self, row: RosterRow, busy: bool) -> tuple[WorkerActivity, str, str]:
        told = row.description
        if told.availability is Availability.OFF_DUTY:
            return WorkerActivity.OFF_DUTY, told.code, told.reason
        if told.robot not in self._alive:
            return WorkerActivity.SILENT, 'unreachable', 'the robot is unreachable'
        if told.availability is Availability.SILENT:
            return WorkerActivity.SILENT, 'silent', 'its worker has stopped publishing'
        if row.suspensions:
            return WorkerActivity.SUSPECT, 'suspect', self._suspicion(row)
        if told.availability is Availability.PAUSED:
            return WorkerActivity.PAUSED, told.code, told.reason
        if told.robot not in self._book.robots_on_duty:
            return WorkerActivity.UNKNOWN, 'no_duty', 'it has no duty in the log'
        busy = busy or told.code == MISSION_CODE
        return WorkerActivity.BUSY if busy else WorkerActivity.IDLE, told.code, told.reason

    def charges(self, robot: str) -> bool:
        """Return whether a robot is reachable, and charges or is about to."""
        summary = self._summaries.get(robot)
        return robot in self._alive and summary is not None and summary.code in _CHARGING

    def _suspicion(self, row: RosterRow) -> str:
        done = [f"'{each.task}'" for each in row.setbacks if each.confirmed]
        text = f'it could not do {done[-1] if done else "tasks"}, which another robot then did'
        if not row.suspended_until_ms:
            return f'{text}; it is on probation until it completes a task'
        return f'{text}; it gets no task for {(row.suspended_until_ms - self._now_ms) / 1000:.0f} s'

    def explain(self, record: TaskRecord) -> TaskExplanation:
        """Explain a task that has not ended."""
        failed_by = self._roster.failures.get(record.name, ())
        award = self._roster.awards.get(record.name)
        if award is not None and award.award != record.award:
            award = None
        robots: Collection[str] = record.holders
        if self._book.carried(record.name) and record.status is not TaskStatus.STOPPING:
            code, text, robots = self._load(record, self._book.itineraries[record.name])
        elif record.status is TaskStatus.OPEN:
            try:
                code, text, robots = self._wait(record)
            except DistancesPending:
                code, text, robots = TaskCause.UNKNOWN, 'its path is not computed yet', ()
            if code in (TaskCause.BUSY, TaskCause.BIDDING):
                text += self._order(record.name)
            text += f'; it has failed on {_listed(failed_by)}' if failed_by else ''
        elif record.status is TaskStatus.STOPPING:
            code, text = TaskCause.STOPPING, f'{_listed(robots)} must stop: {record.reason}'
        elif award is None:
            code, text = TaskCause.AWARDED, f'{_listed(robots)} got it; the bids are unknown'
        else:
            code = TaskCause.AWARDED
            text = f'{record.robots[0][0]} bid {award.bid:.4g} from {award.distance_m:.1f} m away; '
            if award.runner_up:
                text += f'the best other bid was {award.runner_up_bid:.4g} by {award.runner_up}'
            else:
                text += 'it received no other bid'
        since = (self._now_ms - record.changed_ms) / 1000
        head = record.name, record.status, code.value, text[:TEXT_CHARACTERS_MAX]
        if award is None:
            return TaskExplanation(*head, tuple(robots), failed_by, since)
        bids = award.bid, award.distance_m, award.runner_up, award.runner_up_bid
        return TaskExplanation(*head, tuple(robots), failed_by, since, *bids)

    @cached_property
    def _ranks(self) -> tuple[dict[str, float], list[float]]:
        book = self._book
        waiting = [x for x in book.live.values() if not (x.holders or book.carried(x.name))]
        names = [each.name for each in waiting if not book.blocked(each.task)]
        ranks = task_ranks(book, names, self._now_ms, self._aging_ms)
        return ranks, sorted(ranks.values())

    def _order(self, name: str) -> str:
        ranks, ascending = self._ranks
        rank = ranks.get(name, 0)
        text = '; it has a turn ahead of urgent work' * (rank >= priority_of(self._book, name) + 1)
        ahead = len(ascending) - bisect_right(ascending, rank)
        return text + f'; open tasks that go first: {ahead}' * bool(ahead)

    def _load(self, record: TaskRecord, trip: Itinerary) -> _Cause:
        robot, place = trip.carrier, trip.place.title
        if trip.unconfirmed:
            last = f'on {robot}' if trip.carried else f'at {place}'
            text = f'the load may have moved before a restore or a recovery; it was last {last}'
            return TaskCause.LOAD_WAITING, text, (robot,) * trip.carried
        if record.holders:
            doing = 'picks up the load at' if trip.step == PICKUP else 'carries the load to'
            return TaskCause.AWARDED, f'{robot} {doing} {place}', (robot,)
        row = self._roster.rows.get(robot)
        at = None if row is None else row.description.worker
        seen = f'last seen near ({at.x_m:.1f}, {at.y_m:.1f})' if at else 'whose place is unknown'
        text = f'the load is on {robot}, {seen}'
        if trip.step == PICKUP:
            text = f'the pickup was interrupted: the load is at {place}, or on {robot}, {seen}'
        text += '; the transport is cancelled' * trip.cancelled
        text += f'; {record.reason}' * bool(record.reason)
        return TaskCause.LOAD_WAITING, text, (robot,)

    def _wait(self, record: TaskRecord) -> _Cause:
        task = self._book.planned(record)
        capable = [worker for worker in self._described if worker.suits(task)]
        unknown = [each.robot for each in self.workers if not each.described]
        lacking = len(capable) < task.robots
        if text := self._distances.obstacle(task):
            return TaskCause.UNREACHABLE, f'unreachable: {text}', ()
        goal = position(task)
        cut_off = [each for each in capable if not self._distances.connected(position(each), goal)]
        if len(capable) - len(cut_off) < task.robots <= len(capable) and not unknown:
            starts = _listed(f'{each.robot} at {shown(position(each))}' for each in cut_off)
            text = f'unreachable: the site has no path to {shown(goal)} from {starts}'
            return TaskCause.UNREACHABLE, text, [each.robot for each in cut_off]
        if lacking and self._complete and not unknown:
            return self._lack(task, capable)
        if self._book.blocked(task):
            return TaskCause.BLOCKED, f"earlier tasks of group '{task.group}' have not ended", ()
        if task.opens_ms > self._now_ms:
            wait_s = (task.opens_ms - self._now_ms) / 1000
            return TaskCause.NOT_OPEN, f'it opens in {wait_s:.0f} s', ()
        if not self._complete:
            return TaskCause.UNKNOWN, 'unknown until all robots run a release that reports it', ()
        if lacking:
            text = f'the capabilities of {_listed(unknown)} are unknown: {self._states(unknown)}'
            if self._described:
                text += f'; among the others, {self._lack(task, capable)[1]}'
            idle = any(robot in self._book.robots_on_duty for robot in unknown)
            return TaskCause.UNKNOWN if idle else TaskCause.UNAVAILABLE, text, unknown
        return self._wait_for(record, [each for each in capable if each not in cut_off])

    def _lack(self, task: Task, capable: list[Worker]) -> _Cause:
        if not self._described:
            return TaskCause.NO_WORKER, 'no robot has a worker', ()
        if capable:
            robots = [worker.robot for worker in capable]
            text = f'it needs {task.robots} robots, and only {_listed(robots)} can do it'
            return TaskCause.TEAM_TOO_SMALL, text, robots
        needed = set(task.capabilities)
        payloads = [each.payload_kg for each in self._described if needed <= {*each.capabilities}]
        if payloads:
            text = f'it needs a payload of {task.payload_kg:g} kg; the most is {max(payloads):g} kg'
            return TaskCause.PAYLOAD, text, ()
        known = sorted({name for worker in self._described for name in worker.capabilities})
        named = shown_capabilities(task.capabilities)
        for name in named:
            if name not in known:
                nearest = difflib.get_close_matches(name, shown_capabilities(known), 1, 0.0)
                hint = f"the nearest name is '{nearest[0]}'" if nearest else 'no robot has any'
                return TaskCause.NO_CAPABILITY, f"no robot has the capability '{name}'; {hint}", ()
        needs = [*named, *['a worker that takes transports'] * (named != task.capabilities)]
        return TaskCause.NO_CAPABILITY, f'no single robot has {_listed(needs)}', ()

    def _wait_for(self, record: TaskRecord, capable: list[Worker]) -> _Cause:
        task = self._book.planned(record)
        if record.name in self._contested and (
            preferred := self._roster.preferred(self._book, record, self._now_ms, self._distances)
        ):
            capable = [worker for worker in capable if worker.robot in preferred] or capable
        near = [worker for worker in capable if self._distances.in_range(worker, task)]
        ready = [worker for worker in near if self._takes_tasks(worker.robot)]
        if len(ready) < task.robots:
            # The range of a robot that is away, for example to charge, is out of date.
            robots = [each.robot for each in capable if not self._takes_tasks(each.robot)]
            if len(ready) + len(robots) >= task.robots:
                return TaskCause.UNAVAILABLE, self._states(robots), robots
            far = [worker for worker in capable if worker not in near]
            text = _listed(
                f'{each.robot} is {self._distances.total_m(each, task):.0f} m away '
                f'with a range of {each.range_m:.0f} m'
                for each in far
            )
            return TaskCause.OUT_OF_RANGE, f'out of range: {text}', [each.robot for each in far]
        free = [worker for worker in ready if not self._busy(worker.robot)]
        if len(free) < task.robots:
            robots = [worker.robot for worker in capable]
            return TaskCause.BUSY, self._states(robots), robots
        robots = [worker.robot for worker in free]
        if sum(self._distances.in_time(each, task, self._now_ms) for each in free) < task.robots:
            return TaskCause.TOO_LATE, f'{_listed(robots)} cannot get there in time', robots
        return TaskCause.BIDDING, f'free to take it, but not yet awarded: {_listed(robots)}', robots

    def _takes_tasks(self, robot: str) -> bool:
        on_duty = self._roster.rows[robot].description.availability is Availability.ON_DUTY
        present = robot in self._alive and robot in self._book.robots_on_duty
        return on_duty and present and not self._roster.suspended(robot)

    def _busy(self, robot: str) -> bool:
        return (
            robot in self._book.loads
            or bool(self._summaries[robot].tasks)
            or self._summaries[robot].code == MISSION_CODE
        )

    def _states(self, robots: Iterable[str]) -> str:
        return _listed(
            f'{each.robot} is {each.state.replace("_", " ")}'
            + (f' ({each.reason})' if each.reason else '')
            for each in map(self._summaries.__getitem__, robots)
        )


def _listed(names: Iterable[str]) -> str:
    names = list(names)
    more = f' and {len(names) - NAMED_MAX} more' if len(names) > NAMED_MAX else ''
    return ', '.join(names[:NAMED_MAX]) + more
