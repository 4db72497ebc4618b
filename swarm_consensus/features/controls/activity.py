"""What a robot does, derived from the log. The first rule that applies counts."""

from __future__ import annotations

from typing import NamedTuple

from swarm_consensus.features.controls.listing import ActivityCode, RobotSummary
from swarm_consensus.features.routes.protocol.table import RouteTable
from swarm_consensus.features.tasks.protocol.control_values import OrderState, RobotAction
from swarm_consensus.features.tasks.protocol.explainer import MISSION_CODE
from swarm_consensus.features.tasks.protocol.itinerary import DISOWNED, DROPOFF, PICKUP
from swarm_consensus.features.tasks.protocol.record import TaskStatus
from swarm_consensus.features.tasks.protocol.roster_values import Availability
from swarm_consensus.features.tasks.protocol.state import StateWithTasks


class _Words(NamedTuple):
    code: ActivityCode
    text: str
    reason: str = ''


# By the reason code of a worker that takes no tasks.
CHARGING_WORDS = {
    'charger_queue': _Words(ActivityCode.WAITS_FOR_CHARGER, 'queues for a charger'),
    'to_charger': _Words(ActivityCode.CHARGING, 'going to a charger'),
    'charging': _Words(ActivityCode.CHARGING, 'charging'),
    'no_charger': _Words(ActivityCode.NEEDS_PERSON, 'reaches no charger'),
}


def robot_summary(
    state: StateWithTasks, robot: str, *, reachable: bool, stopped: str
) -> RobotSummary:
    """
    Return the activity of a robot.

    :param reachable: whether the robot can update the log; if not, the log may be out of date.
    :param stopped: the stops in force, or ''.
    """
    controls = state.controls
    load = state.tasks.loads.get(robot, '')
    task = load or next(iter(state.tasks.tasks_of(robot)), '')
    may_be_off = controls.may_be_off(robot)
    if not reachable and may_be_off:
        words = _Words(ActivityCode.OUT_OF_SERVICE, 'out of service', 'it is off, or out of reach')
    elif not reachable:
        words = _Words(ActivityCode.UNKNOWN, 'not reachable', 'the log may be out of date')
    elif stopped:
        words = _Words(ActivityCode.STOPPED, 'told to stop', stopped)
    else:
        words = (
            _waiting_load(state, load)
            or _work(state, robot, task)
            or _order(state, robot)
            or _availability(state, robot)
        )
    text = words.text
    if load and load not in text:
        verb = 'may have' if state.tasks.step_of(load) == PICKUP else 'has'
        text += f'; {verb} the load of {load}'
    row = controls.orders.get(robot)
    return RobotSummary(
        robot=robot,
        activity=words.code.value,
        text=text,
        reason=words.reason,
        task=task,
        order=row.order.action.name.lower() if row else '',
        progress=_progress(state, robot, reachable),
        may_be_off=may_be_off,
    )


def _progress(state: StateWithTasks, robot: str, reachable: bool) -> str:
    controls = state.controls
    if not controls.order_index(robot):
        return ''
    if not reachable:
        is_parked = controls.may_be_off(robot) and controls.orders[robot].order.place is None
        return 'arrived' if is_parked else 'unknown'
    report = controls.progress(robot)
    return 'unknown' if report is None else report.state.name.lower()


def _waiting_load(state: StateWithTasks, load: str) -> _Words | None:
    book = state.tasks
    if not load or book.live[load].holders:
        return None
    trip = book.itineraries[load]
    record = book.live[load]
    if state.controls.awaits_confirmation(book, load):
        reason = f'a person must confirm the {trip.step} at {trip.place.title}'
        words = _Words(
            ActivityCode.AWAITS_CONFIRMATION, f'waits for a confirmation of {load}', reason
        )
        return None if state.controls.parked else words
    if trip.resumable and record.reason != DISOWNED and record.failures < record.attempts_max:
        return None
    return _Words(
        ActivityCode.NEEDS_PERSON, f'needs a person for the load of {load}', record.reason
    )


def _work(state: StateWithTasks, robot: str, task: str) -> _Words | None:
    book = state.tasks
    row = state.roster.rows.get(robot)
    if not book.tasks_of(robot) or (row and row.description.availability is Availability.SILENT):
        return None
    record = book.live[task]
    if record.status is TaskStatus.STOPPING:
        return _Words(ActivityCode.WORKING, f'giving up {task}', record.reason)
    if book.step_of(task) == DROPOFF:
        words = _Words(ActivityCode.LOADED, f'carries the load of {task}')
    else:
        verb = 'working on' if record.status is TaskStatus.STARTED else 'assigned to'
        words = _Words(ActivityCode.WORKING, f'{verb} {task}')
    view = state.of(RouteTable).view
    route = view.routes.get(robot)
    stands = route is not None and route.reached == route.held
    if stands and (others := view.waiting_for(robot)):
        return _Words(ActivityCode.WAITS_FOR_ROBOT, words.text, f'it waits for {", ".join(others)}')
    return words


def _order(state: StateWithTasks, robot: str) -> _Words | None:
    controls = state.controls
    if not controls.order_index(robot):
        return None
    report = controls.progress(robot)
    reason = 'it has not answered the order' if report is None else report.text
    has_arrived = report is not None and report.state is OrderState.ARRIVED
    has_failed = report is not None and report.state is OrderState.FAILED
    if controls.parked:
        if has_failed:
            return _Words(ActivityCode.NEEDS_PERSON, 'cannot park', reason)
        code = ActivityCode.PARKED if has_arrived else ActivityCode.PARKING
        return _Words(code, code.value, reason)
    order = controls.orders[robot].order
    if order.action is RobotAction.CHARGE:
        if has_failed:
            return _Words(ActivityCode.NEEDS_PERSON, 'cannot charge', reason)
        return _Words(ActivityCode.CHARGING, 'sent to charge', reason)
    if has_failed:
        text = 'out of service, not parked'
    else:
        text = 'out of service' if has_arrived else 'going out of service'
    return _Words(
        ActivityCode.OUT_OF_SERVICE, text, f'{order.why}; {reason}' if order.why else reason
    )


def _availability(state: StateWithTasks, robot: str) -> _Words:
    row = state.roster.rows.get(robot)
    if row is None:
        return _Words(ActivityCode.NO_WORKER, 'no worker')
    described = row.description
    if described.code in CHARGING_WORDS:
        return CHARGING_WORDS[described.code]._replace(reason=described.reason)
    if described.code == 'load_unknown':
        return _Words(ActivityCode.NEEDS_PERSON, 'may carry an unknown load', described.reason)
    if (
        described.availability is not Availability.ON_DUTY
        or robot not in state.tasks.robots_on_duty
    ):
        return _Words(ActivityCode.UNAVAILABLE, 'takes no tasks', described.reason)
    if load := state.tasks.loads.get(robot):
        return _Words(ActivityCode.LOADED, f'has the load of {load}', 'it is about to continue')
    if described.code == MISSION_CODE:
        return _Words(ActivityCode.MISSION, 'held by a mission', described.reason)
    if state.roster.suspended(robot):
        return _Words(ActivityCode.UNAVAILABLE, 'suspect', 'it fails tasks that others complete')
    return _Words(ActivityCode.FREE, 'free')
