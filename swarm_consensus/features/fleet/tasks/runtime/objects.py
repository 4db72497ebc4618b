"""
Tasks attached to map objects: they start at the object's position and follow it.

Each robot knows the object positions from its map. The leader proposes to move the tasks whose
object has moved, and to cancel those whose object is gone.
"""

from __future__ import annotations

from dataclasses import replace
import math

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.log.raft.status import Role
from swarm_consensus.core.log.state.replicated import Outcome
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import Feature, ticks_until
from swarm_consensus.core.loop.values.events import Notice, Output
from swarm_consensus.features.fleet.site.object_places import ObjectPlace, ObjectPlaceListener
from swarm_consensus.features.fleet.tasks.messages import TaskAtObjectRequest
from swarm_consensus.features.fleet.tasks.protocol.objects import tasks_at_objects
from swarm_consensus.features.fleet.tasks.protocol.operations import (
    MOVES_MAX,
    AddTaskAtObject,
    CancelTask,
    MoveTasks,
    TaskMove,
)
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord, TaskStatus
from swarm_consensus.features.fleet.tasks.protocol.state import with_tasks
from swarm_consensus.features.fleet.tasks.runtime.commands import TASKS, TASKS_AT_OBJECTS
from swarm_consensus.features.fleet.tasks.runtime.requests import propose_change

# Minimum displacement that moves a task, since every move makes the robots rebid.
MOVED_M = 0.25
# Time between two checks of the positions while the map does not change.
CHECK_NS = SECOND
# Minimum time between two checks while objects move.
FOLLOW_NS = SECOND // 10
# Grace period, since an object may be missing from the map briefly.
GONE_NS = 5 * SECOND
# Maximum number of known ids listed in the error for an unknown id.
NAMED_MAX = 5


class KnownObjects:
    """
    The objects in this robot's map; shared through `Core.shared`.

    :ivar places: their positions by current and former id.
    """

    def __init__(self) -> None:
        self.places: dict[str, ObjectPlace] = {}
        self._objects: tuple[ObjectPlace, ...] = ()

    def update(self, objects: tuple[ObjectPlace, ...]) -> None:
        """Replace all objects."""
        self._objects = objects
        self.places = {name: each for each in objects for name in each.aliases}
        self.places |= {each.id: each for each in objects}

    def placed(self, operation: AddTaskAtObject) -> AddTaskAtObject:
        """Return a task with its object's present id and position; raise ValueError if unknown."""
        place = self.places.get(operation.object)
        if place is None:
            raise ValueError(self._missing(operation.object))
        task = replace(operation.add.task, x_m=place.x_m, y_m=place.y_m, z_m=place.z_m)
        return replace(operation, add=replace(operation.add, task=task), object=place.id)

    def _missing(self, name: str) -> str:
        known = [each.id for each in self._objects[:NAMED_MAX]]
        if not known:
            return f"there is no '{name}': the map of objects is empty"
        more = ' and others' if len(self._objects) > NAMED_MAX else ''
        return f"there is no '{name}' in the map of objects, but {', '.join(known)}{more}"


class TaskObjectFeature(Feature):
    """Runtime feature for tasks attached to objects."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._config = core.config
        self._state = with_tasks(core.state)
        self._raft = core.raft
        self._proposals = core.proposals
        self._objects = core.shared(KnownObjects)
        # When this robot last knew the position of each task's object.
        self._known_ns: dict[str, int] = {}
        self._check_at_ns = 0
        self._checked_ns = 0
        # Whether a `MoveTasks` is in flight.
        self._moving = False
        core.shared(ObjectPlaceListener).on_update = self._on_places

    def _on_places(self, objects: tuple[ObjectPlace, ...]) -> None:
        self._objects.update(objects)
        self._check_at_ns = min(self._check_at_ns, self._checked_ns + FOLLOW_NS)

    def handle(self, request: TaskAtObjectRequest, now_ns: int, outputs: list[Output]) -> None:
        """Propose a task at the present place of its object, or refuse the request."""
        operation = request.operation
        asked = operation.object
        refusal_reason = ''
        try:
            operation = self._objects.placed(operation)
        except ValueError as error:
            if not (request.request_id and self._state.is_duplicate(request.request_id)):
                refusal_reason = str(error)
        if operation.object != asked:
            task = operation.add.task.task
            text = f"'{asked}' is {operation.object} now, and task '{task}' refers to that object"
            outputs.append(Notice(text))
        request = replace(request, operation=operation)
        propose_change(self._core, request, now_ns, outputs, refusal_reason)

    # -- effects -----------------------------------------------------------------------------------

    def ticks_until_due(self, now_ns: int) -> int:
        """Return the number of ticks, at least 1, until the next position check."""
        return ticks_until(self._check_at_ns, now_ns, self._config.tick_ns)

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Move tasks to follow their objects."""
        if now_ns < self._check_at_ns:
            return
        self._checked_ns = now_ns
        self._check_at_ns = now_ns + CHECK_NS
        leads = self._raft.role is Role.LEADER
        moves: list[TaskMove] = []
        known_ns: dict[str, int] = {}
        for record, name in tasks_at_objects(self._state.tasks, self._state.keyvalue):
            place = self._objects.places.get(name)
            if place is not None:
                known_ns[record.name] = now_ns
                if place.id != name or _apart_m(record, place) > MOVED_M:
                    moves.append(
                        TaskMove(record.name, place.id, x_m=place.x_m, y_m=place.y_m, z_m=place.z_m)
                    )
            elif record.name in self._known_ns:
                known_ns[record.name] = self._known_ns[record.name]
                if leads and now_ns - known_ns[record.name] >= GONE_NS:
                    self._end(record, name)
        self._known_ns = known_ns
        if leads and moves and not self._moving:
            self._moving = True
            operation = MoveTasks(tuple(moves[:MOVES_MAX]))
            self._proposals.propose(TASKS_AT_OBJECTS, operation, self._moved)

    def _moved(self, outcome: Outcome | None) -> None:
        self._moving = False
        # The object may have moved on while the proposal was in flight.
        self._check_at_ns = min(self._check_at_ns, self._checked_ns + FOLLOW_NS)

    def _end(self, record: TaskRecord, name: str) -> None:
        """Cancel an open task whose object is gone; a holder may have removed the object itself."""
        if record.status is TaskStatus.OPEN:
            cancel = CancelTask(record.name, f'{name} is not in the map of objects any more')
            self._proposals.propose(TASKS, cancel, lambda outcome: None)


def _apart_m(record: TaskRecord, place: ObjectPlace) -> float:
    task = record.task
    return math.dist((task.x_m, task.y_m, task.z_m), (place.x_m, place.y_m, place.z_m))
