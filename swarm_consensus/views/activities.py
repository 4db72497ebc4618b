"""
What each robot does in a few words, and why it is not working if it is not.

The robots derive that from the log (features/fleet/controls/activity.py). This module adds what
only an observer sees.
"""

from __future__ import annotations

from enum import Enum
from typing import NamedTuple

from swarm_consensus.core.base.reasons import NO_WORKER
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.controls.activity import CHARGING_WORDS
from swarm_consensus.features.fleet.controls.listing import ActivityCode, RobotSummary
from swarm_consensus.views.right_of_way import route_words
from swarm_consensus.views.values import DutyRow, RobotRow, SwarmView, TaskLine, WorkerDuty

# By the status of a task that a robot holds, most relevant first.
_VERBS = {'STOPPING': 'giving up', 'STARTED': 'working on', 'AWARDED': 'assigned to'}
# By the code that nav_worker publishes on `worker_condition`.
_REFUSAL_WORDS = {
    'failure': 'pausing after a failure',
    'stop': 'must not move',
    'nav2_runaway': 'must not move',
    'battery_low': 'battery low',
    'battery_unknown': 'battery unknown',
    'nav2_missing': 'Nav2 missing',
    'nav2_inactive': 'Nav2 inactive',
    'nav2_unresponsive': 'Nav2 does not answer',
    'not_localized': 'not localized',
    'pose_in_doubt': 'not localized',
    'starting': 'starting',
}


class ActivityKind(Enum):
    """The state behind the words, for a symbol or a colour."""

    WORKING = 'working'
    # It has work, but stands until a robot, a person or its mission lets it continue.
    WAITING = 'waiting'
    # Nothing is wrong, and the robot has no task.
    IDLE = 'idle'
    # It must not move. That does not say that it is at rest.
    HELD = 'held'
    # It cannot take tasks.
    UNAVAILABLE = 'unavailable'
    UNKNOWN = 'unknown'


# The other codes leave the words to the robot's own topics, which say more.
_KINDS: dict[str, ActivityKind] = {
    ActivityCode.WORKING: ActivityKind.WORKING,
    ActivityCode.LOADED: ActivityKind.WORKING,
    ActivityCode.MISSION: ActivityKind.WORKING,
    ActivityCode.WAITS_FOR_ROBOT: ActivityKind.WAITING,
    ActivityCode.AWAITS_CONFIRMATION: ActivityKind.WAITING,
    ActivityCode.BLOCKED: ActivityKind.UNAVAILABLE,
    ActivityCode.WAITS_FOR_CHARGER: ActivityKind.IDLE,
    ActivityCode.CHARGING: ActivityKind.IDLE,
    ActivityCode.NEEDS_PERSON: ActivityKind.UNAVAILABLE,
    ActivityCode.PARKING: ActivityKind.UNAVAILABLE,
    ActivityCode.PARKED: ActivityKind.UNAVAILABLE,
    ActivityCode.OUT_OF_SERVICE: ActivityKind.UNAVAILABLE,
}


@value
class RobotActivity:
    """
    What a robot does.

    :param text: a few words, without ages, so that it changes only with the state.
    :param reason: why it is not working, or what is wrong with its work; '' if neither applies.
    :param task: the task that it holds; '' if it has none.
    :param battery: charge, 0..1; None if it is not reported.
    """

    kind: ActivityKind
    text: str
    reason: str
    task: str
    battery: float | None


def activities(view: SwarmView) -> dict[str, RobotActivity]:
    """Return the activity of each robot."""
    held: dict[str, TaskLine] = {}
    for status in _VERBS:
        for line in view.work.tasks:
            if line.status == status:
                for robot in line.robots:
                    held.setdefault(robot, line)
    any_open = any(task.status == 'OPEN' for task in view.work.tasks)
    listing = view.right_of_way
    routes = {x.robot: route_words(x) for x in listing.routes} if listing else {}
    standing = {x.robot for x in listing.routes if x.state != 'driving'} if listing else set()
    summaries = view.work.fleet.robots
    loads = {line.carrier: line.task for line in view.work.tasks if line.carrier}
    found = {}
    for row in view.robots:
        duty = view.duties.get(row.robot, DutyRow())
        task = held.get(row.robot)
        summary = summaries.get(row.robot)
        load = loads.get(row.robot, '')
        is_off = summary is not None and summary.may_be_off and not row.heard
        kind, text, reason, named_task = (
            (None if is_off else _hindrance(row, duty))
            or _from_log(summary)
            or _work(view, duty, task)
            or _charging(duty)
            or _refusal(duty)
            or _waiting_load(load)
            or _idle(view, row, duty, any_open)
        )
        is_lent = summary is not None and summary.activity == ActivityCode.MISSION
        if kind is ActivityKind.WORKING and is_lent and row.robot in standing:
            kind = ActivityKind.WAITING
        if load and load != named_task:
            text += f'; has the load of {load}'
        if listing and not (listing.problem or is_off) and (words := routes.get(row.robot)):
            text = f'{text}; {words}'
        name = task.task if task is not None else duty.task if row.heard else ''
        name = name or (summary.task if summary else load)
        battery = duty.battery if row.heard else None
        found[row.robot] = RobotActivity(kind, text, reason, name, battery)
    return found


class _Words(NamedTuple):
    kind: ActivityKind
    text: str
    reason: str
    named_task: str = ''


def _hindrance(row: RobotRow, duty: DutyRow) -> _Words | None:
    """Describe a state that overrides the robot's task."""
    if not row.heard:
        if row.state == 'left':
            return _Words(
                ActivityKind.UNAVAILABLE, 'left the swarm', 'it has announced that it leaves'
            )
        others = '' if row.state == 'unknown' else f'; other robots report it as {row.state}'
        return _Words(ActivityKind.UNKNOWN, 'not heard', f'its status does not arrive here{others}')
    if duty.stops:
        reason = f'a stop holds until it is released: {", ".join(duty.stops)}'
        return _Words(ActivityKind.HELD, 'told to stop', reason)
    if duty.hold:
        return _Words(ActivityKind.HELD, 'must not move', duty.hold)
    if not row.has_quorum and row.part != 'guest':
        reason = (
            'the robot is not in contact with a majority of the voters: it cannot get or keep tasks'
        )
        return _Words(ActivityKind.UNAVAILABLE, 'no quorum', reason)
    if duty.overdue:
        return _Words(ActivityKind.UNAVAILABLE, 'does not stop', duty.overdue)
    return None


def _from_log(summary: RobotSummary | None) -> _Words | None:
    if summary is None or summary.activity not in _KINDS:
        return None
    return _Words(_KINDS[summary.activity], summary.text, summary.reason, summary.task)


def _waiting_load(load: str) -> _Words | None:
    reason = 'it takes no other task until the load is delivered or resolved'
    return (
        _Words(ActivityKind.UNAVAILABLE, f'has the load of {load}', reason, load) if load else None
    )


def _work(view: SwarmView, duty: DutyRow, task: TaskLine | None) -> _Words | None:
    if task is None or view.work.problem:
        if duty.task:
            return _Words(ActivityKind.WORKING, f'working on {duty.task}', '', duty.task)
        if task is None:
            return None
        reason = f'the list of tasks is out of date: {view.work.problem}'
        return _Words(ActivityKind.UNKNOWN, f'last known task: {task.task}', reason, task.task)
    if duty.refusal or duty.worker is WorkerDuty.SILENT:
        # The log lags behind the worker, which has already dropped the task.
        return None
    reason = task.reason if task.status == 'STOPPING' else ''
    return _Words(ActivityKind.WORKING, f'{_VERBS[task.status]} {task.task}', reason, task.task)


def _charging(duty: DutyRow) -> _Words | None:
    code, reason = duty.charging if duty.charging[0] else (duty.code, duty.reason)
    if duty.worker is WorkerDuty.SILENT:
        return None
    words = CHARGING_WORDS.get(code)
    return None if words is None else _Words(_KINDS[words.code], words.text, reason)


def _refusal(duty: DutyRow) -> _Words | None:
    if duty.refusal:
        text = _REFUSAL_WORDS.get(duty.code, 'takes no tasks')
        return _Words(ActivityKind.UNAVAILABLE, text, duty.refusal)
    if duty.worker is WorkerDuty.SILENT:
        reason = "the robot's worker no longer reports: the program has ended or hangs"
        return _Words(ActivityKind.UNAVAILABLE, 'worker silent', reason)
    code = duty.code and f': {duty.code}'
    if duty.worker is WorkerDuty.PAUSED:
        reason = duty.reason or 'its worker takes no tasks for the moment'
        return _Words(ActivityKind.UNAVAILABLE, f'paused{code}', reason)
    if duty.worker is WorkerDuty.OFF:
        reason = duty.reason or 'its worker reports that it takes no tasks'
        return _Words(ActivityKind.UNAVAILABLE, f'off duty{code}', reason)
    return None


def _idle(view: SwarmView, row: RobotRow, duty: DutyRow, any_open: bool) -> _Words:
    if row.robot in view.work.suspects:
        return _Words(ActivityKind.UNAVAILABLE, 'suspect', view.work.suspects[row.robot])
    if duty.worker is WorkerDuty.NONE:
        observes = any(
            belief.fresh and belief.robot == row.robot
            for subject in view.subjects
            for belief in subject.beliefs
        ) or any(each.robot == row.robot and each.rate_hz for each in view.detectors)
        reason = 'no worker, such as nav_worker, reports for this robot'
        return _Words(ActivityKind.IDLE, 'observing' if observes else NO_WORKER, reason)
    if view.work.problem or not view.work.robot:
        reason = f'the tasks are not known: {view.work.problem or "no robot has listed them yet"}'
        return _Words(ActivityKind.UNKNOWN, 'on duty', reason)
    if any_open:
        reason = 'tasks are open, but none is awarded to this robot; see the reason of each task'
        return _Words(ActivityKind.IDLE, 'waiting for a task', reason)
    return _Words(ActivityKind.IDLE, 'idle', 'no task is open')
