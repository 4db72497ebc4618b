"""Tests of `swarm tasks`: its arguments and how tasks are printed."""

from __future__ import annotations

import argparse
import asyncio
from datetime import UTC, datetime
import json
import time
from unittest.mock import AsyncMock

import pytest

from swarm_consensus.client import Status, TaskList, TaskState, TaskStatus, WorkExplanation
from swarm_consensus.features.fleet.dispatch.client import DispatchOutcome, WorkReading
from swarm_consensus.features.fleet.dispatch.inputs import task_input
from swarm_consensus.features.fleet.tasks import cli as tasks


def parsed(*words: str) -> argparse.Namespace:
    """Parse the arguments of `swarm tasks`."""
    parser = argparse.ArgumentParser()
    tasks.add_arguments(parser)
    return parser.parse_args(list(words))


def test_tasks_arguments_have_defaults() -> None:
    arguments = parsed('add', 't', '1', '-2.5', '--robot', 'r')
    assert (arguments.task, arguments.x, arguments.y, arguments.z) == ('t', 1.0, -2.5, 0.0)
    assert (arguments.worth, arguments.robots, arguments.attempts) == (1.0, 1, 3)
    assert arguments.capability == [] and arguments.group == ''
    more = parsed('add', 't', '1', '2', '--capability', 'a', '--capability', 'b', '--robot', 'r')
    assert more.capability == ['a', 'b']
    assert parsed('cancel', 't', '--robot', 'r').why == ''
    assert parsed('cancel', 't', 'late').why == parsed('cancel', 't', '--why', 'late').why == 'late'
    assert parsed('list', '--robot', 'r').task == ''


@pytest.mark.parametrize(
    'words',
    [
        (),
        ('add', '--robot', 'r'),
        ('add', 't', 'x', '2', '--robot', 'r'),
        ('add', 't', '1', '2', '--opens-at', 'noon'),
        ('add', 't', '1', '2', '--opens-at', '2040-01-05', '--opens-in', '5'),
    ],
)
def test_wrong_usage_is_exit_code_2(
    words: tuple[str, ...], capsys: pytest.CaptureFixture[str]
) -> None:
    with pytest.raises(SystemExit) as caught:
        parsed(*words)
    assert caught.value.code == 2
    assert 'usage:' in capsys.readouterr().err


@pytest.mark.parametrize('place', [(), ('1',), ('1', '2', '--at', 'object_1')])
def test_add_requires_exactly_one_position(
    place: tuple[str, ...], capsys: pytest.CaptureFixture[str]
) -> None:
    """A missing or ambiguous position is reported before connecting to a robot."""
    assert tasks.run(parsed('add', 't', *place, '--robot', 'r')) == 2
    assert '--at' in capsys.readouterr().err


def test_add_sends_dates_in_local_time_as_a_valid_order() -> None:
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv('TZ', 'JST-9')
        time.tzset()
        words = '--from', 'dock', '--to', '1,2', '--confirm', 'pickup'
        arguments = parsed('add', 't', *words, '--opens-at', '2040-01-05 09:00')
    time.tzset()
    client = AsyncMock()
    client.dispatch.add.return_value = DispatchOutcome(Status.DECIDED, '')
    assert asyncio.run(tasks._add_with_dates(arguments, client)) == 0
    order = task_input(json.dumps(client.dispatch.add.call_args.args[1]))
    assert order.opens_at == datetime(2040, 1, 5, tzinfo=UTC) and order.deadline_at is None
    assert (order.at, order.to.y, order.confirm_pickup) == ('dock', 2.0, True)


class PagedClient:
    """Fake client that lists the given tasks in pages."""

    def __init__(self, names: list[str], page: int) -> None:
        self.names = sorted(names)
        self.page = page
        self.asked = 0
        self.limits: dict[str, float] = {}

    @property
    def tasks(self) -> PagedClient:
        return self

    dispatch = tasks

    async def read(
        self, kind: int, task: str, *, prefix: str, after: str, count_max: int, **more: object
    ) -> WorkReading:
        found = [n for n in self.names if n.startswith(prefix) and n > after]
        limits = {'opens_in': None, 'closes_in': None, 'deadline_in': None} | self.limits
        items = [{'name': n, 'ended': False, **limits} for n in found[:count_max]]
        page = {'items': items, 'more': len(found) > count_max}
        return WorkReading(Status.DECIDED, '', json.dumps(page))

    async def explain(self, task: str, **more: object) -> WorkExplanation:
        return WorkExplanation(Status.DECIDED, '')

    async def list(self, task: str, *, prefix: str, after: str, **more: object) -> TaskList:
        self.asked += 1
        found = [n for n in self.names if n.startswith(prefix) and n > after]
        if task:
            found = [n for n in self.names if n == task]
        states = [TaskState(n, TaskStatus.OPEN, 1, 9, 0, (), (), 0, '') for n in found[: self.page]]
        return TaskList(Status.DECIDED, '', 9, tuple(states), len(found) > self.page)


def test_tasks_list_fetches_all_pages(capsys: pytest.CaptureFixture[str]) -> None:
    client = PagedClient([f't{number:04}' for number in range(2500)] + ['other'], 1000)
    assert asyncio.run(tasks._list(parsed('list', '--robot', 'r'), client)) == 0
    assert capsys.readouterr().out.split()[1::3] == client.names
    assert client.asked == 3
    asyncio.run(tasks._list(parsed('list', '--prefix', 'o', '--robot', 'r'), client))
    assert capsys.readouterr().out == 'OPEN      other  -\n'
    assert asyncio.run(tasks._list(parsed('list', 'none', '--robot', 'r'), client)) == 1
    assert "no task 'none'" in capsys.readouterr().err


def test_tasks_list_shows_dates_in_local_time(capsys: pytest.CaptureFixture[str]) -> None:
    client = PagedClient([f't{number:03}' for number in range(450)], 300)
    ahead_s = datetime(2037, 1, 5, 6).timestamp() - time.time()
    client.limits = {'opens_in': ahead_s - 2, 'deadline_in': ahead_s + 3600}
    assert asyncio.run(tasks._list(parsed('list', '--robot', 'r'), client)) == 0
    dates = '  earliest start 2037-01-05 06:00; latest end 2037-01-05 07:00\n'
    assert capsys.readouterr().out.count(dates) == 450


def test_task_row_shows_status_holder_and_reason() -> None:
    held = TaskState('t', TaskStatus.STARTED, 3, 9, 8, ('r1', 'r2'), ('r2',), 0, '')
    assert tasks.row(held) == 'STARTED   t  r2'
    ended = TaskState('t', TaskStatus.FAILED, 3, 9, 0, ('r1',), (), 3, 'the door is locked')
    assert tasks.row(ended) == 'FAILED    t  r1  the door is locked'
    assert tasks.row(TaskState('t', TaskStatus.OPEN, 1, 9, 0, (), (), 0, '')) == 'OPEN      t  -'
