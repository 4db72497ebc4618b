"""Derives from the replicated state why each task waits, and what each worker does."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Collection, Iterable
import difflib

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.base.units import MS_PER_S
from swarm_consensus.core.base.values import replace, value
from swarm_consensus.features.fleet.charging.protocol.status import CHARGING_CODES
from swarm_consensus.features.fleet.tasks.protocol.absence import absence
from swarm_consensus.features.fleet.tasks.protocol.allocation.distances import (
    STRAIGHT,
    DistancesPending,
    Obstruction,
    TaskDistances,
    end_position,
    position,
    shown,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import ONE_ROBOT, Task, Worker
from swarm_consensus.features.fleet.tasks.protocol.book import TaskBook
from swarm_consensus.features.fleet.tasks.protocol.explanations import (
    TEXT_CHARACTERS_MAX,
    TaskCause,
    TaskExplanation,
    WorkerActivity,
    WorkerSummary,
)
from swarm_consensus.features.fleet.tasks.protocol.itinerary import (
    DISOWNED,
    PICKUP,
    TRANSPORT,
    Itinerary,
    shown_capabilities,
)
from swarm_consensus.features.fleet.tasks.protocol.operator_controls import OperatorControls
from swarm_consensus.features.fleet.tasks.protocol.priorities import priority_of, task_ranks
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord, TaskStatus
from swarm_consensus.features.fleet.tasks.protocol.roster import WorkerRoster
from swarm_consensus.features.fleet.tasks.protocol.roster_values import (
    Availability,
    DescribeAward,
    RosterRow,
)

# Reason code of a robot that is on duty, but held by a mission.
MISSION_CODE = 'mission'
# A text lists at most this many names.
NAMED_MAX = 5
MAY_REPEAT = 'its mission ran before a restore or a recovery, and may already have moved this load'

_PENDING = 'its path is not computed yet'


@value
class _Cause:
    """Why a task is in its state, and the robots that this concerns."""

    code: TaskCause
    text: str
    robots: Collection[str] = ()


@value
class _Activity:
    """The state of a worker, with the code and the text of its reason."""

    state: WorkerActivity
    code: str
    reason: str


@value
class TaskQueue:
    """The ranks above 0 of the tasks that robots may bid for: by task, and ascending."""

    ranks: dict[str, float]
    ascending: list[float]


class WorkExplainer:
    """
    Explains one state of the task book and the roster.

    :param now_ms: committed time.
    :param alive: the robots that this robot can reach, including itself.
    :param members: the members of the swarm; the workers of former members are omitted.
    :param distances: the distances by this robot's map.
    :param aging_ms: see `task_ranks`.
    :param repeats: the transports that wait because their missions may have done them before.
    :param position_of: see `FloorState`.
    :ivar workers: all known workers, sorted by robot.
    :ivar queue: None until it is needed. It is costly, so a caller may supply a recent one.
    """

    def __init__(
        self,
        book: TaskBook,
        roster: WorkerRoster,
        *,
        now_ms: int,
        alive: Collection[str],
        members: Collection[str],
        distances: TaskDistances = STRAIGHT,
        aging_ms: int = 0,
        repeats: Collection[str] = (),
        controls: OperatorControls,
        position_of: Callable[[str], Point | None] = lambda robot: None,
    ) -> None:
        self._book = book
        self._roster = roster
        self._now_ms = now_ms
        self._alive = alive
        self._distances = distances
        self._aging_ms = aging_ms
        self._repeats = repeats
        self._controls = controls
        self._position_of = position_of
        self.queue: TaskQueue | None = None
        rows = {name: row for name, row in roster.rows.items() if name in members or name in alive}
        robots = sorted({*rows, *book.robots_on_duty})
        self._summaries = {robot: self._summary(robot) for robot in robots}
        self.workers = tuple(self._summaries.values())
        described = [row.description.worker for _, row in sorted(rows.items())]
        self._described = [worker for worker in described if worker is not None]
        self._contested = roster.contested()

    # -- workers -----------------------------------------------------------------------------------

    def _summary(self, robot: str) -> WorkerSummary:
        row = self._roster.rows.get(robot)
        tasks = self._book.tasks_of(robot)
        if row is None:
            state = WorkerActivity.BUSY if tasks else WorkerActivity.UNKNOWN
            reason = 'it is on duty, but has not described its worker'
            return WorkerSummary(robot, state.value, reason=reason, tasks=tasks)
        activity = self._activity(row, busy=bool(tasks))
        summary = WorkerSummary(
            robot=robot,
            state=activity.state.value,
            code=activity.code,
            reason=activity.reason,
            tasks=tasks,
            since=(self._now_ms - row.since_ms) / MS_PER_S,
        )
        if activity.state is not WorkerActivity.SILENT and robot in self._alive:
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

    def _activity(self, row: RosterRow, busy: bool) -> _Activity:
        description = row.description
        if description.availability is Availability.OFF_DUTY:
            return _Activity(WorkerActivity.OFF_DUTY, description.code, description.reason)
        if description.robot not in self._alive:
            return _Activity(WorkerActivity.SILENT, 'unreachable', 'the robot is unreachable')
        if description.availability is Availability.SILENT:
            return _Activity(WorkerActivity.SILENT, 'silent', 'its worker has stopped publishing')
        if row.suspensions:
            return _Activity(WorkerActivity.SUSPECT, 'suspect', self._suspicion(row))
        if description.availability is Availability.PAUSED:
            return _Activity(WorkerActivity.PAUSED, description.code, description.reason)
        if description.robot not in self._book.robots_on_duty:
            return _Activity(WorkerActivity.UNKNOWN, 'no_duty', 'it has no duty in the log')
        load = self._book.loads.get(description.robot)
        if load and not busy:
            is_unconfirmed = self._controls.awaits_confirmation(self._book, load)
            waits = 'waits for a confirmation of' if is_unconfirmed else 'has the load of'
            return _Activity(WorkerActivity.BUSY, description.code, f"it {waits} '{load}'")
        if busy or description.code == MISSION_CODE:
            return _Activity(WorkerActivity.BUSY, description.code, description.reason)
        return _Activity(WorkerActivity.IDLE, description.code, description.reason)

    def charges(self, robot: str) -> bool:
        """Return whether a robot is reachable, and charges or is about to."""
        summary = self._summaries.get(robot)
        return robot in self._alive and summary is not None and summary.code in CHARGING_CODES

    def awaits_confirmation(self, task: str) -> bool:
        """Return whether a transport waits for a confirmation, and its robot is reachable."""
        awaits = self._controls.awaits_confirmation(self._book, task)
        return awaits and self._book.itineraries[task].carrier in self._alive

    def _suspicion(self, row: RosterRow) -> str:
        done = [f"'{each.task}'" for each in row.setbacks if each.confirmed]
        text = f'it could not do {done[-1] if done else "tasks"}, which another robot then did'
        if not row.suspended_until_ms:
            return f'{text}; it is on probation until it completes a task'
        left_s = (row.suspended_until_ms - self._now_ms) / MS_PER_S
        return f'{text}; it gets no task for {left_s:.0f} s'

    # -- tasks -------------------------------------------------------------------------------------

    def explain(self, record: TaskRecord, *, with_queue: bool = True) -> TaskExplanation:
        """Explain a task that has not ended. Its place in the queue costs a pass over all tasks."""
        failed_by = self._roster.failures.get(record.name, ())
        award = self._roster.awards.get(record.name)
        if award is not None and award.award != record.award:
            award = None
        if record.status is TaskStatus.STOPPING:
            text = f'{_listed(record.holders)} must stop: {record.reason}'
            cause = _Cause(TaskCause.STOPPING, text, record.holders)
        elif self._book.carried(record.name):
            cause = self._load(record, self._book.itineraries[record.name])
        elif record.status is TaskStatus.OPEN:
            cause = self._open(record, failed_by, with_queue)
        else:
            cause = _Cause(TaskCause.AWARDED, _award_text(record, award), record.holders)
        explanation = TaskExplanation(
            task=record.name,
            status=record.status,
            code=cause.code.value,
            text=cause.text[:TEXT_CHARACTERS_MAX],
            robots=tuple(cause.robots),
            failed_by=failed_by,
            since=(self._now_ms - record.changed_ms) / MS_PER_S,
        )
        if award is None:
            return explanation
        return replace(
            explanation,
            bid=award.bid,
            distance=award.distance_m,
            runner_up=award.runner_up,
            runner_up_bid=award.runner_up_bid,
        )

    def unreachable(self, record: TaskRecord) -> str:
        """Return why no robot can ever reach an open task, or ''. This ranks no tasks."""
        if record.status is not TaskStatus.OPEN:
            return ''
        cause = self._impossible(self._book.planned(record))
        if cause is None or cause.code is not TaskCause.UNREACHABLE:
            return ''
        return cause.text[:TEXT_CHARACTERS_MAX]

    def _load(self, record: TaskRecord, trip: Itinerary) -> _Cause:
        """Explain a transport whose load is, or may be, on a robot."""
        robot = trip.carrier
        place = trip.place.title
        if trip.unconfirmed:
            last = f'on {robot}' if trip.carried else f'at {place}'
            text = f'the load may have moved before a restore or a recovery; it was last {last}'
            return _Cause(TaskCause.LOAD_WAITING, text, (robot,) if trip.carried else ())
        if record.reason == DISOWNED:
            text = f'the load was last on {robot}, but {DISOWNED}'
            return _Cause(TaskCause.LOAD_WAITING, text, (robot,))
        if self.awaits_confirmation(record.name):
            text = f'{robot} waits for a person to confirm the {trip.step} at {place}'
            away = absence(self._roster, trip, self._position_of(robot))
            if away:
                text = f'{away}; a person must confirm the {trip.step} when it has returned'
            return _Cause(TaskCause.CONFIRMATION, text, (robot,))
        row = self._roster.rows.get(robot)
        worker = None if row is None else row.description.worker
        if record.holders and worker is not None and trip.step != PICKUP:
            try:
                obstruction = self._distances.obstruction(worker, record.task)
            except DistancesPending:
                return _Cause(TaskCause.UNKNOWN, f'{robot} has the load; {_PENDING}', (robot,))
            if obstruction:
                text = f'{robot} has the load for {place}, but {self._blocked_text(obstruction)}'
                return _Cause(TaskCause.CLOSED_OFF, text, (robot,))
        if record.holders:
            doing = 'picks up the load at' if trip.step == PICKUP else 'carries the load to'
            return _Cause(TaskCause.AWARDED, f'{robot} {doing} {place}', (robot,))
        if worker is None:
            where = 'whose place is unknown'
        else:
            where = f'last seen near ({worker.x_m:.1f}, {worker.y_m:.1f})'
        if trip.step == PICKUP:
            text = f'the pickup was interrupted: the load is at {place}, or on {robot}, {where}'
        else:
            text = f'the load is on {robot}, {where}'
        if trip.cancelled:
            text += '; the transport is cancelled'
        if record.reason:
            text += f'; {record.reason}'
        return _Cause(TaskCause.LOAD_WAITING, text, (robot,))

    def _open(self, record: TaskRecord, failed_by: Collection[str], with_queue: bool) -> _Cause:
        """Explain an open task, with its place in the queue and its failures."""
        try:
            cause = self._wait(record)
        except DistancesPending:
            cause = _Cause(TaskCause.UNKNOWN, _PENDING)
        text = cause.text
        if with_queue and cause.code in (TaskCause.BUSY, TaskCause.BIDDING):
            text += self._queue_text(record.name)
        if failed_by:
            text += f'; it has failed on {_listed(failed_by)}'
        return replace(cause, text=text)

    def _rank_tasks(self) -> TaskQueue:
        book = self._book
        carried = set(book.carried_tasks())
        names = [
            name
            for name, record in book.live.items()
            if not (record.holders or name in carried or book.blocked(record.task))
        ]
        ranks = task_ranks(book, names, self._now_ms, self._aging_ms)
        return TaskQueue(ranks, sorted(ranks.values()))

    def _queue_text(self, name: str) -> str:
        self.queue = self.queue or self._rank_tasks()
        rank = self.queue.ranks.get(name, 0)
        text = ''
        # Waiting adds less than 1 to a priority, so only a turn lifts a rank this high.
        if rank >= priority_of(self._book, name) + 1:
            text += '; it has a turn ahead of urgent work'
        ahead = len(self.queue.ascending) - bisect_right(self.queue.ascending, rank)
        if ahead:
            text += f'; open tasks that go first: {ahead}'
        return text

    def _capable(self, task: Task) -> list[Worker]:
        return [worker for worker in self._described if worker.suits(task)]

    def _impossible(self, task: Task) -> _Cause | None:
        """Return why waiting does not help a task, or None."""
        if obstacle := self._distances.obstacle(task):
            return _Cause(TaskCause.UNREACHABLE, f'unreachable: {obstacle}')
        if not all(each.described for each in self.workers):
            # An undescribed robot might do it.
            return None
        capable = self._capable(task)
        if len(capable) < task.robots:
            return self._lack(task, capable)
        cut_off = [each for each in capable if not self._distances.unblocked.has_path(each, task)]
        return _no_path(task, cut_off) if len(capable) - len(cut_off) < task.robots else None

    def _wait(self, record: TaskRecord) -> _Cause:
        """Return why an open task waits; a permanent cause goes before a temporary one."""
        task = self._book.planned(record)
        if cause := self._impossible(task) or self._not_due(task):
            return cause
        capable = self._capable(task)
        if len(capable) < task.robots:
            undescribed = [each.robot for each in self.workers if not each.described]
            return self._undescribed(task, capable, undescribed)
        connected = [each for each in capable if self._distances.unblocked.has_path(each, task)]
        blocked = [each for each in connected if self._distances.is_blocked(each, task)]
        closed_off = [each for each in blocked if each.robot in self._alive]
        on_open_floor = [each for each in connected if each not in closed_off]
        if closed_off and (obstruction := self._distances.obstruction(closed_off[0], task)):
            # The robot that is in the way can reach the task, but not soon.
            able = {each.robot for each in on_open_floor} - set(obstruction.standing_robots)
            if sum(robot in self._alive for robot in able) < task.robots:
                return self._closed_off(obstruction, [each.robot for each in closed_off])
        return self._wait_for(task, self._preferred(record, on_open_floor))

    def _closed_off(self, obstruction: Obstruction, robots: list[str]) -> _Cause:
        """Explain a task behind blocked floor. Waiting for another task's end is no stall."""
        causes = obstruction.causes
        is_queued = all(x.is_standing_robot and self._book.tasks_of(x.name) for x in causes)
        code = TaskCause.BUSY if is_queued else TaskCause.CLOSED_OFF
        return _Cause(code, self._blocked_text(obstruction), robots)

    def _blocked_text(self, obstruction: Obstruction) -> str:
        """Return the text of an obstruction, and why its robots stand."""
        if not obstruction.standing_robots:
            return obstruction.text
        return f'{obstruction.text}; {_listed(map(self._stay_text, obstruction.standing_robots))}'

    def _stay_text(self, robot: str) -> str:
        summary = self._summaries.get(robot)
        if summary is not None and summary.tasks:
            return f"{robot} has the task '{summary.tasks[0]}'"
        if summary is not None and summary.reason:
            return _state_text(summary)
        return f'{robot} has no task, but does not make way'

    def _not_due(self, task: Task) -> _Cause | None:
        """Return why no robot may start a task yet, or None."""
        if task.task in self._repeats:
            return _Cause(TaskCause.MAY_REPEAT, MAY_REPEAT)
        if self._book.blocked(task):
            return _Cause(
                TaskCause.BLOCKED, f"earlier tasks of group '{task.group}' have not ended"
            )
        if task.opens_ms > self._now_ms:
            wait_s = (task.opens_ms - self._now_ms) / MS_PER_S
            return _Cause(TaskCause.NOT_OPEN, f'it opens in {wait_s:.0f} s')
        return None

    def _undescribed(self, task: Task, capable: list[Worker], robots: list[str]) -> _Cause:
        """Explain a task that depends on `robots`, whose capabilities are unknown."""
        text = f'the capabilities of {_listed(robots)} are unknown: {self._states(robots)}'
        if self._described:
            text += f'; among the others, {self._lack(task, capable).text}'
        any_on_duty = any(robot in self._book.robots_on_duty for robot in robots)
        return _Cause(TaskCause.UNKNOWN if any_on_duty else TaskCause.UNAVAILABLE, text, robots)

    def _lack(self, task: Task, capable: list[Worker]) -> _Cause:
        """Return what the described workers lack for a task."""
        if not self._described:
            return _Cause(TaskCause.NO_WORKER, 'no robot has a worker')
        if capable:
            robots = [worker.robot for worker in capable]
            text = f'it needs {task.robots} robots, and only {_listed(robots)} can do it'
            return _Cause(TaskCause.TEAM_TOO_SMALL, text, robots)
        if task.group.startswith(ONE_ROBOT):
            robot = task.group.removeprefix(ONE_ROBOT)
            text = f'it is for {robot}, which has no worker with its capabilities and payload'
            return _Cause(TaskCause.NO_CAPABILITY, text, (robot,))
        needed = set(task.capabilities)
        payloads = [each.payload_kg for each in self._described if needed <= {*each.capabilities}]
        if payloads:
            text = f'it needs a payload of {task.payload_kg:g} kg; the most is {max(payloads):g} kg'
            return _Cause(TaskCause.PAYLOAD, text)
        known = sorted({name for worker in self._described for name in worker.capabilities})
        named = shown_capabilities(task.capabilities)
        for name in named:
            if name not in known:
                nearest = difflib.get_close_matches(
                    name, shown_capabilities(known), n=1, cutoff=0.0
                )
                hint = f"the nearest name is '{nearest[0]}'" if nearest else 'no robot has any'
                return _Cause(
                    TaskCause.NO_CAPABILITY, f"no robot has the capability '{name}'; {hint}"
                )
        needs = list(named)
        if TRANSPORT in task.capabilities:
            needs.append('a worker that takes transports')
        return _Cause(TaskCause.NO_CAPABILITY, f'no single robot has {_listed(needs)}')

    def _preferred(self, record: TaskRecord, capable: list[Worker]) -> list[Worker]:
        """Return the capable workers for which a task is reserved; all of them if it is not."""
        if record.name not in self._contested:
            return capable
        preferred = self._roster.preferred(self._book, record, self._now_ms, self._distances)
        return [worker for worker in capable if worker.robot in preferred] or capable

    def _wait_for(self, task: Task, capable: list[Worker]) -> _Cause:
        """Return why the capable workers have not taken a task."""
        near = [worker for worker in capable if self._distances.in_range(worker, task)]
        ready = [worker for worker in near if self._takes_tasks(worker.robot)]
        if len(ready) >= task.robots:
            return self._wait_for_ready(task, capable, ready)
        # The range of a robot that is away, for example to charge, is out of date.
        away = [worker.robot for worker in capable if not self._takes_tasks(worker.robot)]
        if len(ready) + len(away) >= task.robots:
            return _Cause(TaskCause.UNAVAILABLE, self._states(away), away)
        return self._out_of_range(task, [worker for worker in capable if worker not in near])

    def _out_of_range(self, task: Task, far: list[Worker]) -> _Cause:
        text = _listed(
            f'{each.robot} is {self._distances.total_m(each, task):.0f} m away '
            f'with a range of {each.range_m:.0f} m'
            for each in far
        )
        return _Cause(TaskCause.OUT_OF_RANGE, f'out of range: {text}', [each.robot for each in far])

    def _wait_for_ready(self, task: Task, capable: list[Worker], ready: list[Worker]) -> _Cause:
        """Return why a task waits although enough workers are on duty and in range."""
        free = [worker for worker in ready if not self._busy(worker.robot)]
        if len(free) < task.robots:
            robots = [worker.robot for worker in capable]
            return _Cause(TaskCause.BUSY, self._states(robots), robots)
        robots = [worker.robot for worker in free]
        in_time = [each for each in free if self._distances.in_time(each, task, self._now_ms)]
        if len(in_time) < task.robots:
            return _Cause(TaskCause.TOO_LATE, f'{_listed(robots)} cannot get there in time', robots)
        return _Cause(
            TaskCause.BIDDING, f'free to take it, but not yet awarded: {_listed(robots)}', robots
        )

    def _takes_tasks(self, robot: str) -> bool:
        on_duty = self._roster.rows[robot].description.availability is Availability.ON_DUTY
        present = robot in self._alive and robot in self._book.robots_on_duty
        is_barred = self._roster.suspended(robot) or self._controls.order_index(robot)
        return on_duty and present and not is_barred

    def _busy(self, robot: str) -> bool:
        return (
            robot in self._book.loads
            or bool(self._summaries[robot].tasks)
            or self._summaries[robot].code == MISSION_CODE
        )

    def _states(self, robots: Iterable[str]) -> str:
        return _listed(_state_text(self._summaries[robot]) for robot in robots)


def _state_text(summary: WorkerSummary) -> str:
    text = f'{summary.robot} is {summary.state.replace("_", " ")}'
    return f'{text} ({summary.reason})' if summary.reason else text


def _award_text(record: TaskRecord, award: DescribeAward | None) -> str:
    if award is None:
        return f'{_listed(record.holders)} got it; the bids are unknown'
    best_bidder, _ = record.robots[0]
    text = f'{best_bidder} bid {award.bid:.4g} from {award.distance_m:.1f} m away'
    if award.runner_up:
        return f'{text}; the best other bid was {award.runner_up_bid:.4g} by {award.runner_up}'
    return f'{text}; it received no other bid'


def _no_path(task: Task, cut_off: list[Worker]) -> _Cause:
    starts = _listed(f'{each.robot} at {shown(position(each))}' for each in cut_off)
    places = ' and '.join(dict.fromkeys(map(shown, (position(task), end_position(task)))))
    text = f'unreachable: the site has no path to {places} from {starts}'
    return _Cause(TaskCause.UNREACHABLE, text, [each.robot for each in cut_off])


def _listed(names: Iterable[str]) -> str:
    names = list(names)
    more = f' and {len(names) - NAMED_MAX} more' if len(names) > NAMED_MAX else ''
    return ', '.join(names[:NAMED_MAX]) + more
