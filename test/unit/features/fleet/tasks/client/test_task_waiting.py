"""What `tasks.wait` reports for each sequence of answers from the robot."""

import asyncio
import math

import pytest

from swarm_consensus.client import RobotNotFoundError, Status, TaskList, TaskState, TaskStatus
from swarm_consensus.features.fleet.tasks.client.waiting import wait_for_task
from swarm_consensus.features.keyvalue.client.values import KeyRange


def page(status=None, index=5):
    tasks = (TaskState('t', status, 1, index, 0, (), (), 0, 'why'),) if status else ()
    return TaskList(Status.DECIDED, '', index, tasks)


OPEN, DONE, FAILED = page(TaskStatus.OPEN), page(TaskStatus.DONE), page(TaskStatus.FAILED)
MISSING, BEHIND, SILENT = page(), page(index=4), TaskList(Status.UNKNOWN, 'no answer')
GONE = RobotNotFoundError('no robot')


class Script:
    def __init__(self, pages, quorum):
        self.pages, self.quorum = [*pages], quorum

    async def list(self, task):
        if (answer := self.pages.pop(0)) is GONE:
            raise answer
        return answer

    async def data(self, task):
        if self.quorum:
            return KeyRange(Status.DECIDED, '', applied_index=5)
        if self.quorum is None:
            return KeyRange(Status.REFUSED, 'a guest')
        return KeyRange(Status.NO_QUORUM, 'no majority')

    async def sleep(self, seconds):
        pass


@pytest.mark.parametrize(
    ('pages', 'quorum', 'timeout', 'status', 'text'),
    [
        ([OPEN, GONE, SILENT, BEHIND, BEHIND, OPEN, DONE], True, math.inf, 'DECIDED', 'why'),
        ([MISSING, MISSING, FAILED], False, math.inf, 'DECIDED', 'why'),
        ([OPEN, DONE], True, 0, 'DECIDED', 'why'),
        ([OPEN, OPEN], True, 0, 'UNKNOWN', 'still OPEN after 0 s; it goes on'),
        ([OPEN, OPEN], False, 0, 'NO_QUORUM', 'unknown whether'),
        ([MISSING, MISSING], False, 0, 'NO_QUORUM', 'no majority'),
        ([MISSING, MISSING], None, math.inf, 'UNKNOWN', 'a guest'),
        ([OPEN, GONE], True, 0, 'UNKNOWN', 'no robot'),
        ([BEHIND, BEHIND, MISSING], True, math.inf, 'REFUSED', 'no such task'),
        ([OPEN, MISSING, MISSING], True, math.inf, 'UNKNOWN', 'its record is gone'),
    ],
)
def test_wait_reports_only_what_is_certain(pages, quorum, timeout, status, text):
    script = Script(pages, quorum)
    run = asyncio.run(wait_for_task(script, script, 't', timeout))
    assert run.status.name == status and text in run.reason and not script.pages
    assert run.done == (pages[-1] is DONE)
