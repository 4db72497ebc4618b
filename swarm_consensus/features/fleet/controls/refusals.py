"""Why an operator's change is not proposed. Each function returns '' for a valid one."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from swarm_consensus.core.base.reasons import DUPLICATE_LOCATION, LOCATION_IN_USE
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.features.fleet.controls.messages import ControlRequest
from swarm_consensus.features.fleet.schedules.protocol.table import ScheduleTable
from swarm_consensus.features.fleet.site.locations import find_location
from swarm_consensus.features.fleet.tasks.protocol.control_values import (
    OrderRobot,
    RobotAction,
    SetLocation,
)
from swarm_consensus.features.fleet.tasks.protocol.itinerary import TaskPlace
from swarm_consensus.features.fleet.tasks.protocol.state import StateWithTasks, with_tasks
from swarm_consensus.features.fleet.tasks.runtime.locations import locations_of
from swarm_consensus.features.fleet.tasks.runtime.requests import robot_refusal

# A refusal names at most this many tasks and schedules.
USERS_NAMED = 10


def change_refusal(core: Core, request: ControlRequest) -> str:
    """Check a request against the state."""
    if request.request_id and core.state.is_duplicate(request.request_id):
        # A retry gets the result of its first attempt.
        return ''
    if isinstance(request.operation, OrderRobot):
        return _order_refusal(core, request.operation)
    if isinstance(request.operation, SetLocation):
        return _location_refusal(core, request.operation, request)
    return ''


def _order_refusal(core: Core, order: OrderRobot) -> str:
    chargers = [each.name for each in locations_of(core) if each.charger]
    if order.action is RobotAction.CHARGE and not chargers:
        return 'the site has no charger; set `charger: true` for one of `site.locations`'
    if order.place is not None and order.place.location in chargers:
        return f'the robot would block {order.place.location}; send it to charge instead'
    # The order of a former member can still be ended.
    return (
        ''
        if order.robot in with_tasks(core.state).controls.orders
        else robot_refusal(core, order.robot)
    )


def _location_refusal(core: Core, change: SetLocation, request: ControlRequest) -> str:
    name = change.name
    try:
        present = find_location(locations_of(core), name)
    except ValueError as error:
        return '' if request.is_new else str(error)
    if request.is_new:
        return DUPLICATE_LOCATION.format(name=name)
    if present.charger or present.parking:
        return f'"{name}" is a charger or a parking spot; change it in swarm.yaml'
    users = [] if request.force else list(_users(with_tasks(core.state), change))
    if not users:
        return ''
    more = f' and {len(users) - USERS_NAMED} more' if len(users) > USERS_NAMED else ''
    return LOCATION_IN_USE.format(name=name, users=', '.join(users[:USERS_NAMED]) + more)


def _users(state: StateWithTasks, change: SetLocation) -> Iterator[str]:
    """Yield the work that would keep the old place. Schedules follow a location that moves."""

    def uses(places: Iterable[TaskPlace]) -> bool:
        return any(each.location == change.name for each in places)

    if change.place is None:
        for name, row in sorted(state.of(ScheduleTable).rows.items()):
            if row.spec.task is not None and uses(row.spec.task.places):
                yield f'schedule {name}'
    book = state.tasks
    for name in sorted(book.live.keys() & book.itineraries.keys()):
        if uses(book.itineraries[name].places):
            yield f'task {name}'
