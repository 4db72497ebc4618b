"""With thousands of open tasks, requests stay cheap and the order of the work holds."""

from unittest.mock import Mock

import pytest
from swarm_testing.depot import TIMEOUT_NS, WORKER_KEYS, Depot

from swarm_consensus.features.fleet.tasks.messages import ExplainRequest, TaskRequest
from swarm_consensus.features.fleet.tasks.protocol import explainer
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task
from swarm_consensus.features.fleet.tasks.protocol.book import TaskBook
from swarm_consensus.features.fleet.tasks.protocol.itinerary import AddTaskWithPlaces, TaskPlace
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask, CancelTask
from swarm_consensus.features.fleet.tasks.runtime.offers import MANY_TASKS

pytestmark = pytest.mark.slow
COUNT = MANY_TASKS + 200


def add(depot, names, priority=0, x_m=2.5, **fields):
    for name in names:
        task = AddTask(Task(name, 0.0, 0.0, work=1000.0, **fields))
        operation = AddTaskWithPlaces(task, (TaskPlace(x_m, 2.0),), b'', priority)
        depot.swarm.put('robot_1', TaskRequest(2 * WORKER_KEYS, operation, '', TIMEOUT_NS))
    depot.run(3)


def held(depot):
    return depot.state.tasks.tasks_of('robot_1')


@pytest.fixture
def depot():
    """One robot at work on a task that blocks all others."""
    depot = Depot(1, starts='2.35,0.55,0')
    add(depot, ['first'], group='day')
    add(depot, [f'order_{number:04}' for number in range(COUNT)], group='day', order=1)
    assert len(depot.state.tasks.live) == COUNT + 1
    return depot


def test_adding_a_task_visits_neither_the_queue_nor_its_group(depot, monkeypatch):
    ranking = Mock(wraps=explainer.task_ranks)
    visit = Mock(wraps=TaskBook.blocked)
    monkeypatch.setattr(explainer, 'task_ranks', ranking)
    monkeypatch.setattr(TaskBook, 'blocked', lambda *arguments: visit(*arguments))
    add(depot, ['plain'])
    add(depot, ['grouped'], group='day', order=1)
    assert not ranking.called and visit.call_count < COUNT / 10


def test_urgent_task_goes_first_among_thousands(depot):
    add(depot, ['urgent'], priority=5, x_m=11.5, group='day', order=1)
    for before, after in (('first', 'urgent'), ('urgent', 'newest')):
        depot.change(TaskRequest, CancelTask(before))
        assert depot.run(20, lambda before=before: set(held(depot)) - {before})
        assert held(depot) == (after,)
        add(depot, ['newest'], priority=1, x_m=11.5)


def test_pages_explain_each_task_once(depot):
    names = []
    more = True
    while more:
        page = depot.ask(ExplainRequest, '', '', names[-1] if names else '', 1000)
        names += [each.task for each in page.tasks]
        more = page.more
    assert names == sorted(depot.state.tasks.live)
