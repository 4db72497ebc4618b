"""
Validates the parameters of nav_worker, for the node and for `swarm check`. Needs no ROS.

A rule that keeps the node from starting belongs here. Errors are ValueError, with what to change.
"""

from __future__ import annotations

from collections.abc import Mapping
import importlib
from importlib.util import find_spec
from typing import Any

from swarm_consensus.core.base.graph.topic_names import validate_topic
from swarm_consensus.core.ros.message_fields import fill
from swarm_consensus.features.fleet.tasks.worker.works import (
    ARGUMENTS,
    CallKind,
    Work,
    filled,
    works_from,
)

# Arguments of the right types, to try the fields before there is a task.
_TEXTS = ('task', 'group', 'data', 'step', 'location')
_SAMPLE = {name: '' if name in _TEXTS else 1.0 for name in ARGUMENTS} | {'order': 1}
# The arguments of a call that belongs to no task.
NO_TASK = {name: type(sample)() for name, sample in _SAMPLE.items()}
# The capabilities in `works` that dock and undock the robot.
DOCK = 'dock'
UNDOCK = 'undock'


def validate_worker(values: Mapping[str, Any]) -> tuple[Work, ...]:
    """Return the works for tasks. Types and fields are checked only where ROS is installed."""
    if values['battery_charged'] < values['battery_reserve']:
        raise ValueError('battery_charged is below battery_reserve: make it higher')
    try:
        works = works_from(values['works'])
    except ValueError as error:
        raise ValueError(f'works: {error}') from None
    docks = dock_works(values)
    for work in (*works, *docks):
        place = f"works: '{work.capability}'"
        validate_topic(place, work.name)
        if find_spec('rclpy') is not None:
            try:
                message_of(work, _SAMPLE)
            except ValueError as error:
                raise ValueError(f'{place}: {error}') from None
    if values['docking'] == 'works':
        return tuple(work for work in works if work not in docks)
    return works


def dock_works(values: Mapping[str, Any]) -> tuple[Work, ...]:
    """Return the calls that dock and undock; none if the robot does not dock."""
    if values['docking'] == 'nav2':
        dock = {'dock_id': '$location', 'navigate_to_staging_pose': False}
        undock = {'dock_type': values['dock_type']}
        return (
            Work(DOCK, CallKind.ACTION, 'dock_robot', 'nav2_msgs', 'DockRobot', dock),
            Work(UNDOCK, CallKind.ACTION, 'undock_robot', 'nav2_msgs', 'UndockRobot', undock),
        )
    if values['docking'] == 'none':
        return ()
    works = works_from(values['works'])
    found = {work.capability: work for work in works if work.capability in (DOCK, UNDOCK)}
    if DOCK not in found:
        raise ValueError(f"docking is 'works': add an entry '{DOCK}=...' to works")
    drives_to_staging = found[DOCK].fields.get('navigate_to_staging_pose', True)
    if found[DOCK].type == 'DockRobot' and drives_to_staging and values.get('site_right_of_way'):
        raise ValueError(
            f"works: '{DOCK}' would ignore right of way: add `navigate_to_staging_pose: false`"
        )
    return tuple(found.values())


def message_of(work: Work, arguments: Mapping[str, Any]) -> Any:
    """Return the goal, request or message of a work, filled with the arguments of a task."""
    kind = type_of(work)
    if work.way is CallKind.ACTION:
        message = kind.Goal()
    elif work.way is CallKind.SERVICE:
        message = kind.Request()
    else:
        message = kind()
    fill(message, filled(work.fields, arguments))
    return message


def type_of(work: Work) -> Any:
    """Return the action, service or message type of a work."""
    # The directory of the types is also the name of their Python module.
    try:
        return getattr(importlib.import_module(f'{work.package}.{work.way.value}'), work.type)
    except (ImportError, AttributeError) as error:
        name = f'{work.package}/{work.way.value}/{work.type}'
        raise ValueError(f'there is no type {name}: {error}') from None
