"""
Value types for tasks and the robots that execute them.

Positions are in metres in a frame shared by all robots (REP-103). Work may use any unit, provided
the robots' rates use that unit per second. Task times are milliseconds on the *task clock*, which
is the same for all robots: committed time in a swarm.
"""

from __future__ import annotations

import math
from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.geometry.types import Point3
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.tasks.protocol.allocation.errors import AllocationError

ID_CHARACTERS_MAX = 128
CAPABILITIES_MAX = 32
TEAM_MAX = 64
ORDER_MAX = 10_000
# Maximum coordinate, amount of work, range and worth: far beyond any swarm's needs, yet small
# enough for sums of squares to keep their precision.
NUMBER_MAX = 1e9
TIME_MS_MAX = 2**53
# Prefix of the group of spare-time tasks. Only the robot whose name follows the prefix may take
# such a task, and it ranks below all other tasks.
SPARE_TIME = 'swarm_consensus/spare_time/'
# The same for the tasks that an operator gives to one robot; they rank like others.
ONE_ROBOT = 'swarm_consensus/robot/'

_Id = Annotated[str, Bounds(length_max=ID_CHARACTERS_MAX)]
_Capabilities = Annotated[tuple[_Id, ...], Bounds(length_max=CAPABILITIES_MAX)]
_TimeMs = Annotated[int, Bounds(maximum=TIME_MS_MAX)]


@value
class Task:
    """
    A job to be done at a location.

    :param task: name, unique among the tasks still retained.
    :param work: amount of work, which takes work / rate seconds; 0 if arriving is enough.
    :param worth: value of completing the task, > 0.
    :param payload_kg: payload that the robot must be able to carry.
    :param capabilities: capabilities that the robot must all have.
    :param robots: number of robots needed simultaneously.
    :param opens_ms: earliest start time; 0 for no limit.
    :param closes_ms: latest start time; 0 for no limit.
    :param deadline_ms: latest finish time; 0 for no limit.
    :param group: tasks in a group run by `order`: none starts until all with a lower order have
        finished. '' for no group.
    :raises AllocationError: a field is invalid; the message says what to change.
    """

    task: _Id
    x_m: float
    y_m: float
    z_m: float = 0.0
    work: float = 0.0
    worth: float = 1.0
    payload_kg: float = 0.0
    capabilities: _Capabilities = ()
    robots: Annotated[int, Bounds(minimum=1, maximum=TEAM_MAX)] = 1
    opens_ms: _TimeMs = 0
    closes_ms: _TimeMs = 0
    deadline_ms: _TimeMs = 0
    group: _Id = ''
    order: Annotated[int, Bounds(maximum=ORDER_MAX)] = 0

    def __post_init__(self) -> None:
        _check_name(self.task, 'a task')
        where = f"task '{self.task}'"
        for name in ('x_m', 'y_m', 'z_m'):
            _check_number(where, name, getattr(self, name), -NUMBER_MAX)
        for name in ('work', 'payload_kg'):
            _check_number(where, name, getattr(self, name), 0.0)
        _check_number(where, 'worth', self.worth, 0.0)
        if not self.worth > 0:
            raise AllocationError(f'{where}: worth is {self.worth:g}, it must be greater than 0')
        _check_capabilities(where, self.capabilities)
        if not 1 <= self.robots <= TEAM_MAX:
            raise AllocationError(f'{where}: robots is {self.robots}, give 1..{TEAM_MAX}')
        for name in ('opens_ms', 'closes_ms', 'deadline_ms'):
            if not 0 <= getattr(self, name) <= TIME_MS_MAX:
                raise AllocationError(f'{where}: {name} is {getattr(self, name)}, give 0..2^53')
        for name in ('closes_ms', 'deadline_ms'):
            end_ms = getattr(self, name)
            if end_ms and end_ms < self.opens_ms:
                raise AllocationError(
                    f'{where}: {name} ({end_ms}) is before opens_ms ({self.opens_ms})'
                )
        if not 0 <= self.order <= ORDER_MAX:
            raise AllocationError(f'{where}: order is {self.order}, give 0..{ORDER_MAX}')
        if self.order and not self.group:
            raise AllocationError(f'{where}: an order of {self.order} needs a group')

    def allows(self, begin_ms: float, end_ms: float) -> bool:
        """Return whether work between these times meets the closing time and the deadline."""
        begins_late = self.closes_ms > 0 and begin_ms > self.closes_ms
        ends_late = self.deadline_ms > 0 and end_ms > self.deadline_ms
        return not (begins_late or ends_late)


@value
class PlannedTask(Task):
    """
    A task as robots bid for it; it is never sent or stored.

    :param destination: where a transport ends.
    :param rank: a robot takes tasks of a higher rank first, whatever their gains.
    """

    destination: Point3 | None = None
    rank: float = 0


def destination_of(task: Task) -> Point3 | None:
    """Return where a transport ends; None for a task with one place."""
    return task.destination if isinstance(task, PlannedTask) else None


@value
class ReservedTask(PlannedTask):
    """A task for which only the robots in `only` may bid; it is never sent or stored."""

    only: tuple[str, ...] = ()


@value
class Worker:
    """
    A robot's capabilities and position.

    :param rate: work per second, > 0.
    :param payload_kg: maximum payload.
    :param range_m: remaining range until the battery reaches its reserve.
    :param free_in_s: time until the robot finishes its current work and is free at this position.
    :raises AllocationError: a field is invalid; the message says what to change.
    """

    robot: _Id
    x_m: float
    y_m: float
    z_m: float = 0.0
    speed_mps: float = 1.0
    rate: float = 1.0
    payload_kg: float = 0.0
    capabilities: _Capabilities = ()
    range_m: float = NUMBER_MAX
    free_in_s: float = 0.0

    def __post_init__(self) -> None:
        _check_name(self.robot, 'a robot')
        where = f"robot '{self.robot}'"
        for name in ('x_m', 'y_m', 'z_m'):
            _check_number(where, name, getattr(self, name), -NUMBER_MAX)
        for name in ('speed_mps', 'rate', 'payload_kg', 'range_m', 'free_in_s'):
            _check_number(where, name, getattr(self, name), 0.0)
        for name in ('speed_mps', 'rate'):
            if not getattr(self, name) > 0:
                raise AllocationError(f'{where}: {name} must be greater than 0')
        _check_capabilities(where, self.capabilities)

    def suits(self, task: Task) -> bool:
        """Return whether the robot meets a task's requirements, regardless of position."""
        if type(task) is ReservedTask and self.robot not in task.only:
            return False
        if task.group.startswith(SPARE_TIME) and task.group != SPARE_TIME + self.robot:
            return False
        if task.group.startswith(ONE_ROBOT) and task.group != ONE_ROBOT + self.robot:
            return False
        return self.payload_kg >= task.payload_kg and set(task.capabilities) <= set(
            self.capabilities
        )


def _check_name(name: str, what: str) -> None:
    if not 0 < len(name) <= ID_CHARACTERS_MAX:
        raise AllocationError(
            f'{what} has a name of {len(name)} characters, give 1..{ID_CHARACTERS_MAX}'
        )


def _check_number(where: str, name: str, number: float, minimum: float) -> None:
    if not math.isfinite(number) or not minimum <= number <= NUMBER_MAX:
        raise AllocationError(f'{where}: {name} is {number:g}, give {minimum:g}..{NUMBER_MAX:g}')


def _check_capabilities(where: str, capabilities: tuple[str, ...]) -> None:
    if len(capabilities) > CAPABILITIES_MAX:
        raise AllocationError(
            f'{where}: {len(capabilities)} capabilities, there can be {CAPABILITIES_MAX}'
        )
    for name in capabilities:
        _check_name(name, f'a capability of {where}')
    if len(set(capabilities)) != len(capabilities):
        raise AllocationError(f'{where}: duplicate capability')
