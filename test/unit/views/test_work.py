"""The observer's copy of tasks and missions: order, times, gaps, and events that race a read."""

from __future__ import annotations

import random

import pytest

from swarm_consensus.features.fleet.tasks.protocol.book import ENDED_MAX
from swarm_consensus.views.values import MissionLine, TaskLine
from swarm_consensus.views.work import MissionCopy, TaskCopy, work_view


def task(name: str, status: str, revision: int, index: int) -> TaskLine:
    return TaskLine(name, status, (), '', revision=revision, index=index)


def mission(status: str, length: int) -> MissionLine:
    return MissionLine('m', 'code', status, '', (), '', history_length=length)


def read(copy, lines):
    copy.begin_read()
    copy.end_read(lines)
    return copy


def test_running_tasks_are_listed_first_then_the_most_recently_ended():
    done = [task(f'a{n}', 'DONE', 4, n) for n in range(1200)]
    tasks = read(TaskCopy(), [*done, task('y', 'OPEN', 1, 1), task('z', 'STARTED', 3, 2)])
    view = work_view('r1', tasks, MissionCopy())
    assert [line.task for line in view.tasks[:4]] == ['z', 'y', 'a1199', 'a1198']
    assert view.task_counts == {'STARTED': 1, 'OPEN': 1, 'DONE': 1200}
    # A read without news costs the pages no update.
    assert read(tasks, view.tasks).lines() is view.tasks


def test_only_observed_changes_have_a_timestamp():
    tasks = read(TaskCopy(), [task('old', 'OPEN', 1, 1)])

    def times():
        return {line.task: (line.added_s, line.since_s) for line in tasks.lines()}

    tasks.add_event(task('old', 'OPEN', 2, 2), 5.0)
    tasks.add_event(task('new', 'OPEN', 1, 3), 10.0)
    assert times() == {'old': (None, None), 'new': (10.0, 10.0)}
    tasks.add_event(task('old', 'AWARDED', 3, 4), 20.0)
    read(tasks, [task('old', 'AWARDED', 3, 4), task('new', 'DONE', 4, 9)])
    assert times() == {'old': (None, 20.0), 'new': (10.0, None)}
    # The name was forgotten and is used again.
    tasks.add_event(task('new', 'OPEN', 1, 50), 30.0)
    assert times()['new'] == (30.0, 30.0)


def test_events_older_than_a_page_still_provide_timestamps():
    tasks = read(TaskCopy(), [task('a', 'AWARDED', 3, 7)])
    for revision, status in enumerate(['OPEN', 'AWARDED', 'AWARDED'], start=1):
        tasks.add_event(task('a', status, revision, 4 + revision), 10.0 * revision)
    (line,) = tasks.lines()
    assert (line.added_s, line.since_s) == (10.0, 20.0)


def test_event_gap_is_reported_but_a_stale_event_is_not():
    tasks = read(TaskCopy(), [task('a', 'AWARDED', 2, 5)])
    assert not tasks.add_event(task('a', 'OPEN', 1, 4), 0.0)
    assert tasks.lines()[0].status == 'AWARDED'
    assert tasks.add_event(task('a', 'DONE', 4, 7), 0.0)
    assert tasks.add_event(task('b', 'AWARDED', 2, 8), 0.0)
    missions = MissionCopy()
    assert not missions.add_event(mission('RUNNING', 2), 0.0)
    assert not missions.add_event(mission('COMPLETED', 9), 0.0)
    assert missions.add_event(mission('RUNNING', 2), 0.0)


def test_pruned_tasks_disappear_and_a_failed_read_changes_nothing():
    tasks = read(TaskCopy(), [task(f't{n}', 'DONE', 4, n) for n in range(ENDED_MAX)])
    tasks.add_event(task('last', 'CANCELLED', 2, ENDED_MAX), 0.0)
    assert (len(tasks.lines()), tasks.lines()[-1].task) == (ENDED_MAX, 't1')
    assert len(read(tasks, None).lines()) == ENDED_MAX
    assert read(tasks, []).lines() == ()


@pytest.mark.parametrize('seed', range(20))
def test_no_change_is_lost_between_the_pages_and_the_events(seed):
    """Tasks change while the pages are read, and their events arrive late."""
    rng = random.Random(seed)
    robot: dict[str, TaskLine] = {}
    queued: list[TaskLine] = []
    tasks, pages, index = TaskCopy(), [], 0
    tasks.begin_read()
    for page in 'abcdef':
        for name in rng.choices('abcdef', k=3):
            index += 1
            revision = robot[name].revision + 1 if name in robot else 1
            robot[name] = task(name, 'OPEN', revision, index)
            queued.append(robot[name])
        pages += [robot[page]] if page in robot else []
        for _ in range(rng.randint(0, len(queued))):
            tasks.add_event(queued.pop(0), None)
    tasks.end_read(pages)
    assert not any(tasks.add_event(line, None) for line in queued)
    assert {line.task: line for line in tasks.lines()} == robot
