"""The client's methods that take text: valid arguments, and how to read back what they store."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
import inspect
import re
from types import SimpleNamespace
from typing import Any

from swarm_consensus.client import LoadResolution
from swarm_consensus.features.fleet.dispatch.messages import PageKind
from swarm_consensus.features.mapping.recall.store.sharing import stored_kind
from swarm_testing.client_methods import ALL_METHODS, example_arguments
from swarm_testing.unicode_robot import ARRAYS, MODEL, ROBOT, STREAM

NEW = object()  # Replaced by a name that no earlier call has used.
Check = Callable[[Any, SimpleNamespace, Any], Awaitable[None]]


def text_arguments(method: Any) -> dict[str, str]:
    """Return the annotations of the arguments that can hold text."""
    return {
        name: each.annotation
        for name, each in inspect.signature(method).parameters.items()
        if re.match(r'(?!Callable).*\b(str|object|Any|Data)\b', str(each.annotation))
    }


METHODS = {name: method for name, (_, method) in ALL_METHODS.items() if text_arguments(method)}


async def proposed(swarm, given, _):
    (decision,) = (await swarm.read(given.subject)).decisions
    found = (decision.subject, decision.choice, decision.value.decode())
    assert found == (given.subject, given.choice, given.value)


async def has_key(swarm, key, value):
    item = (await swarm.get(key)).item
    assert (item.key, item.value.decode()) == (key, value)


async def was_put(swarm, given, _):
    await has_key(swarm, given.key, given.value)
    assert (await swarm.delete(given.key)).done


async def were_put(swarm, given, _):
    for key, value in given.put.items():
        await was_put(swarm, SimpleNamespace(key=key, value=value), None)


async def is_locked(swarm, given, lock):
    await has_key(swarm, given.key, given.owner or lock.owner)


async def is_elected(swarm, given, election):
    await has_key(swarm, given.key, given.candidate or election.owner)
    assert await election.leader() == election.owner


async def is_shared(swarm, given, _):
    items = (await swarm.shared.get(given.key)).items
    stored = {(item.key, value.decode()) for item in items for value in item.values}
    assert (given.key, given.value if 'value' in vars(given) else given.element) in stored


async def was_counted(swarm, given, _):
    items = (await swarm.shared.get(given.key)).items
    assert given.key in [item.key for item in items if item.count]


async def task_added(swarm, given, _):
    assert [each.task for each in (await swarm.tasks.list(given.task)).tasks] == [given.task]
    assert ((await swarm.tasks.data(given.task)).value or b'').decode() == given.data
    assert (await swarm.tasks.cancel(given.task)).done


async def task_cancelled(swarm, given, _):
    (task,) = (await swarm.tasks.list(given.task)).tasks
    assert task.status.name == 'CANCELLED' and given.why in task.reason


def appended(log: Callable[[Any], Any]) -> Check:
    async def check(swarm, given, answer):
        record = (await log(swarm).read(given.stream, offset=answer.offset)).records[0]
        assert (record.data.decode(), record.key) == (given.data, given.key)

    return check


async def remembered(swarm, given, _):
    found = (await swarm.memory.recall(count=30, about=given.about)).memories
    stored = [(each.text, each.kind, each.about, list(each.relations)) for each in found]
    # A blank kind means the default kind.
    assert (given.text, stored_kind(given.kind), given.about, given.relations) in stored


async def mission_returns(swarm, mission, result):
    report = (await swarm.wait_mission(mission)).mission
    assert (report.mission, report.result) == (mission, result)
    assert (await swarm.forget_mission(mission)).done


async def mission_begun(swarm, given, _):
    # Any mission code name is accepted, because another robot may have that code.
    (report,) = (await swarm.mission(given.mission)).missions
    assert report.name == given.name
    if given.name == 'echo':
        await mission_returns(swarm, given.mission, given.input)


async def signalled(swarm, given, _):
    if given.name == 'go':
        await mission_returns(swarm, given.mission, given.payload)


async def answered(swarm, given, answer):
    assert answer.answer == given.argument


async def new_task(swarm, name):
    assert (await swarm.tasks.add(name, 1.0, 1.0)).done


async def new_mission(swarm, name):
    assert (await swarm.begin_mission(name, 'listen')).done


def shared_log(swarm):
    return swarm.log.shared([ROBOT])


def case(check: Check | None = None, **valid: object) -> tuple[Check | None, dict[str, object]]:
    """Describe a method: how to read back what it stored, and valid arguments."""
    return check, valid


APPEND = {'stream': STREAM, 'data': 'd', 'key': ''}
CASES = {name: case(**example_arguments(method, NEW)) for name, method in METHODS.items()}
# These methods have a check, or need particular arguments.
# An argument that is a function creates an object under a new name, and that name is passed.
CASES |= {
    'swarm.propose': case(proposed, subject=NEW, choice='c', value='v'),
    'swarm.measure': case(subject='level', values={'height': 1.0}, deviation=0.1),
    'swarm.decide': case(subject='animal', timeout=0.02),
    'swarm.put': case(was_put, key=NEW, value='v'),
    'swarm.grant': case(ttl=60.0),
    'swarm.keep_alive': case(lease=1),
    'swarm.revoke': case(lease=1),
    'swarm.transaction': case(were_put, put={}),
    'swarm.lock': case(is_locked, key=NEW, owner='o'),
    'swarm.election': case(is_elected, key=NEW, candidate='c'),
    'swarm.shared.put': case(is_shared, key=NEW, value='v'),
    'swarm.shared.assign': case(is_shared, key=NEW, value='v'),
    'swarm.shared.add': case(is_shared, key=NEW, element='e'),
    'swarm.shared.grow': case(is_shared, key=NEW, element='e'),
    'swarm.shared.discard': case(key=NEW, element='e'),
    'swarm.shared.increment': case(was_counted, key=NEW),
    'swarm.tasks.add': case(task_added, task=NEW, x=1.0, y=1.0, data='d'),
    'swarm.tasks.cancel': case(task_cancelled, task=new_task, why='w'),
    'swarm.tasks.wait': case(timeout=0.02),
    'swarm.tasks.serve': case(handler=asyncio.sleep, position=(0.0, 0.0)),
    'swarm.tasks.resolve': case(task=new_task, load=LoadResolution.GIVE_UP),
    'swarm.tasks.confirm': case(task=new_task),
    # Without a velocity_gate the robot never reports rest, so the call lasts until its timeout.
    'swarm.fleet.stop': case(timeout=0.02),
    'swarm.controls.go_to': case(robot=ROBOT, at=(1.0, 1.0)),
    **{
        f'swarm.controls.{x}': case(robot=ROBOT) for x in ('out_of_service', 'charge', 'in_service')
    },
    'swarm.dispatch.add': case(name=NEW, content={'at': {'x': 1, 'y': 2}}),
    'swarm.dispatch.read': case(kind=PageKind.TASKS),
    'swarm.policies.tune': case(subjects={'animal': {}}),
    'swarm.routes.close': case(area=NEW, place=(0.0, 0.0, 1.0, 1.0)),
    'swarm.routes.clear': case(robot='robot_2'),
    'swarm.routes.set_manual': case(robot='robot_2'),
    'swarm.schedules.create': case(name=NEW, definition={}),
    'swarm.search.answer': case(question=NEW, label='cup'),
    'swarm.search.wait': case(timeout=0.02),
    'swarm.log.__call__': case(follow=False),
    'swarm.log.consume': case(stream=STREAM, name=NEW, robots=[ROBOT]),
    'swarm.log.append': case(appended(lambda swarm: swarm.log), **APPEND),
    'shared.__call__': case(follow=False),
    'shared.consume': case(stream=STREAM, name=NEW),
    'shared.append': case(appended(shared_log), **APPEND),
    'swarm.memory.remember': case(remembered, text=NEW, kind='note', about=NEW, relations=[]),
    'swarm.begin_mission': case(mission_begun, mission=NEW, name='echo', input='i'),
    'swarm.run_mission': case(mission_begun, mission=NEW, name='echo', input='i', timeout=0.05),
    'swarm.wait_mission': case(timeout=0.02),
    'swarm.signal_mission': case(signalled, mission=new_mission, name='go', payload='p'),
    'swarm.cancel_mission': case(mission=new_mission),
    'swarm.acknowledge': case(code='tasks-failed'),
    'swarm.query_mission': case(answered, mission=new_mission, query='echo', argument='a'),
    'swarm.change_membership': case(voters=[ROBOT]),
    'swarm.contribute': case(model=MODEL, arrays=ARRAYS),
}
