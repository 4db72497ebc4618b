"""Dispatch: another system names its work, and follows it over HTTP."""

import json

from swarm_testing.http_api import POINT

from swarm_consensus.features.fleet.dispatch.messages import PageKind
from swarm_consensus.features.fleet.tasks.protocol.operations import TaskResultStatus


async def test_a_name_is_dispatched_once_at_any_robot(robot_1, robot_2):
    task = {'at': POINT, 'capabilities': ['crane']}
    first = await robot_1.dispatch.add('lift', task)
    again = await robot_2.dispatch.add('lift', task)
    assert (first.done, first.repeated) == (True, False)
    assert (again.done, again.repeated, again.index) == (True, True, first.index)
    assert (await robot_2.dispatch.add('lift', {'at': POINT})).result is TaskResultStatus.EXISTS
    assert (await robot_2.tasks.cancel('lift')).done
    page = json.loads((await robot_1.dispatch.read(PageKind.TASKS, 'lift')).page)
    assert page['items'][0]['status'] == 'CANCELLED'
