"""What a robot does, derived from the log. The first rule that applies counts."""

from __future__ import annotations

from collections.abc import Collection
from typing import NamedTuple

from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.features.fleet.charging.protocol.status import (
    ON_WAY_CODE,
    QUEUE_CODE,
    UNCONFIRMED_CODE,
    code_of,
)
from swarm_consensus.features.fleet.controls.listing import ActivityCode, RobotSummary
from swarm_consensus.features.fleet.controls.waits import RobotWaits, WaitChain
from swarm_consensus.features.fleet.tasks.protocol.control_values import OrderState, RobotAction
from swarm_consensus.features.fleet.tasks.protocol.directive import FINISHES_WORK
from swarm_consensus.features.fleet.tasks.protocol.explainer import MISSION_CODE
from swarm_consensus.features.fleet.tasks.protocol.itinerary import DISOWNED, DROPOFF, PICKUP
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord, TaskStatus
from swarm_consensus.features.fleet.tasks.protocol.roster_values import Availability
from swarm_consensus.features.fleet.tasks.protocol.state import StateWithTasks, with_tasks
from swarm_consensus.features.fleet.tasks.runtime.explain import carrier_absence


class _Words(NamedTuple):
    code: ActivityCode
    text: str
    reason: str = ''
    drives_to_charger: bool = False
    names_task: bool = False


# By the reason code of a worker that takes no tasks.
CHARGING_WORDS = {
    QUEUE_CODE: _Words(ActivityCode.WAITS_FOR_CHARGER, 'queues for a charger'),
    ON_WAY_CODE: _Words(ActivityCode.CHARGING, 'going to a charger', drives_to_charger=True),
    'charging': _Words(ActivityCode.CHARGING, 'charging'),
    UNCONFIRMED_CODE: _Words(ActivityCode.WAITS_FOR_CHARGER, 'not seen to charge'),
    'no_charger': _Words(ActivityCode.NEEDS_PERSON, 'reaches no charger'),
}
# The activities that claim progress, and so are replaced while the robot stands.
_MAY_WAIT = (ActivityCode.WORKING, ActivityCode.LOADED, ActivityCode.MISSION)


class FleetActivities:
    """
    The activities according to one robot, until it applies the next entry.

    :param reachable: the robots that can update the log; for the others, it may be out of date.
    """

    def __init__(self, core: Core, reachable: Collection[str]) -> None:
        self._core = core
        self._state = with_tasks(core.state)
        self._reachable = reachable
        self._waits = RobotWaits(core)

    def summary(self, robot: str) -> RobotSummary:
        """Return the activity of a robot."""
        state = self._state
        words = self._words(robot)
        if words.code in _MAY_WAIT:
            words = self._wait(robot, words) or words
        elif words.drives_to_charger:
            words = self._wait_on_way_to_charger(robot, words) or words
        elif words.code is ActivityCode.FREE:
            words = self._idle_wait(robot) or words
        text = words.text
        load = state.tasks.loads.get(robot, '')
        if load and not words.names_task:
            verb = 'may have' if state.tasks.step_of(load) == PICKUP else 'has'
            text += f'; {verb} the load of {load}'
        row = state.controls.orders.get(robot)
        return RobotSummary(
            robot=robot,
            activity=words.code.value,
            text=text,
            reason=words.reason,
            task=_task_of(state, robot),
            order=row.order.action.name.lower() if row else '',
            progress=_progress(state, robot, robot in self._reachable),
            may_be_off=state.controls.may_be_off(robot),
        )

    def _words(self, robot: str) -> _Words:
        """Return the activity, without regard to other robots."""
        state = self._state
        if robot not in self._reachable:
            if state.controls.may_be_off(robot):
                reason = 'it is off, or out of reach'
                return _Words(ActivityCode.OUT_OF_SERVICE, 'out of service', reason)
            return _Words(ActivityCode.UNKNOWN, 'not reachable', 'the log may be out of date')
        if stopped := self._core.interlock.stopped:
            return _Words(ActivityCode.STOPPED, 'told to stop', stopped)
        load = state.tasks.loads.get(robot, '')
        if away := carrier_absence(self._core, load):
            return self._away_from_confirmation(robot, load, away)
        return (
            _waiting_load(state, load)
            or _work(state, robot)
            or _order(state, robot)
            or _availability(state, robot)
        )

    def _away_from_confirmation(self, robot: str, load: str, away: str) -> _Words:
        state = self._state
        if not state.controls.awaits_confirmation(state.tasks, load):
            return _needs_person(state.tasks.live[load])
        if state.controls.parked and (parking := _order(state, robot)):
            return parking
        words = _availability(state, robot)
        if words.code is not ActivityCode.LOADED:
            return words
        return _Words(
            ActivityCode.LOADED, f'returns with the load of {load}', away, names_task=True
        )

    def _wait(self, robot: str, words: _Words) -> _Words | None:
        """Return the activity of a robot that should move, if it stands."""
        book = self._state.tasks
        task = _task_of(self._state, robot)
        if task and book.live[task].status is TaskStatus.STOPPING:
            return None
        if chain := self._waits.chain(robot):
            return words._replace(code=ActivityCode.WAITS_FOR_ROBOT, reason=self._chain_text(chain))
        if task and (blockage := self._waits.blockage(robot, book.live[task])):
            text = f'cannot continue with {task}'
            return _Words(ActivityCode.BLOCKED, text, blockage, names_task=True)
        return None

    def _wait_on_way_to_charger(self, robot: str, words: _Words) -> _Words | None:
        if chain := self._waits.chain(robot):
            return _Words(ActivityCode.WAITS_FOR_ROBOT, words.text, self._chain_text(chain))
        if blockage := self._waits.errand_blockage(robot):
            return _Words(ActivityCode.BLOCKED, 'cannot continue to a charger', blockage)
        return None

    def _idle_wait(self, robot: str) -> _Words | None:
        if self._waits.is_halted(robot) and (chain := self._waits.chain(robot)):
            return _Words(ActivityCode.WAITS_FOR_ROBOT, 'may not drive', self._chain_text(chain))
        return None

    def _chain_text(self, chain: WaitChain) -> str:
        """Return for whom a robot waits, and what the robot at the root of the wait does."""
        root = chain.root
        text = f'it waits for {", ".join(chain.ahead)}'
        if root not in chain.ahead:
            text += f', behind {root}'
        cause = self._root_cause(root)
        return f'{text} ({root}: {cause})' if cause else text

    def _root_cause(self, root: str) -> str:
        """Return why a robot is in the way; '' if it is about to make way."""
        words = self._words(root)
        task = _task_of(self._state, root)
        if task and words.code in _MAY_WAIT:
            return self._waits.blockage(root, self._state.tasks.live[task]) or words.text
        if words.code in (ActivityCode.FREE, ActivityCode.NO_WORKER):
            stay = 'it stays at its goal' if self._waits.stays(root) else ''
            return self._waits.hindrance(root) or stay
        if words.code is ActivityCode.UNAVAILABLE:
            return words.reason or words.text
        return words.text


def _task_of(state: StateWithTasks, robot: str) -> str:
    """Return the task whose load a robot has, or else the one that it holds, or ''."""
    return state.tasks.loads.get(robot) or next(iter(state.tasks.tasks_of(robot)), '')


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
        text = f'waits for a confirmation of {load}'
        words = _Words(ActivityCode.AWAITS_CONFIRMATION, text, reason, names_task=True)
        return None if state.controls.parked else words
    if trip.resumable and record.reason != DISOWNED and record.failures < record.attempts_max:
        return None
    return _needs_person(record)


def _needs_person(record: TaskRecord) -> _Words:
    text = f'needs a person for the load of {record.name}'
    return _Words(ActivityCode.NEEDS_PERSON, text, record.reason, names_task=True)


def _work(state: StateWithTasks, robot: str) -> _Words | None:
    book = state.tasks
    task = _task_of(state, robot)
    row = state.roster.rows.get(robot)
    if not book.tasks_of(robot) or (row and row.description.availability is Availability.SILENT):
        return None
    record = book.live[task]
    if record.status is TaskStatus.STOPPING:
        return _Words(ActivityCode.WORKING, f'giving up {task}', record.reason, names_task=True)
    if book.step_of(task) == DROPOFF:
        return _Words(ActivityCode.LOADED, f'carries the load of {task}', names_task=True)
    verb = 'working on' if record.status is TaskStatus.STARTED else 'assigned to'
    return _Words(ActivityCode.WORKING, f'{verb} {task}', names_task=True)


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
        if reason == FINISHES_WORK:
            return _Words(ActivityCode.UNAVAILABLE, 'will charge', reason)
        return CHARGING_WORDS[code_of(reason)]._replace(text='sent to charge', reason=reason)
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
