"""Tests of the task book: awards, duty expiry, and the reason why each task ends."""

from __future__ import annotations

from dataclasses import replace
from random import Random

import pytest

from swarm_consensus.core.base.images import ImageError
from swarm_consensus.features.fleet.tasks.protocol import book as book_module
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task
from swarm_consensus.features.fleet.tasks.protocol.book import TaskBook
from swarm_consensus.features.fleet.tasks.protocol.operations import (
    AddTask,
    Award,
    CancelTask,
    Renew,
    Report,
    ReportKind,
    TaskResultStatus,
)
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord, TaskStatus

TTL = 1_000


class Log:
    """Task book with a simulated log that drives it."""

    def __init__(self) -> None:
        self.book = TaskBook()
        self.index = 0
        self.now_ms = 0
        self.changes: list[TaskRecord] = []

    def do(self, operation, expected=TaskResultStatus.DONE):
        self.index += 1
        result, changes = self.book.apply(self.index, self.now_ms, operation)
        self.changes += changes
        assert result.status is expected, result
        return result

    def pass_ms(self, elapsed_ms: int, step_ms: int = 500) -> None:
        for _ in range(elapsed_ms // step_ms):
            self.index += 1
            self.now_ms += step_ms
            self.changes += self.book.elapse(self.index, self.now_ms)

    def add(self, name: str, **settings) -> None:
        attempts_max = settings.pop('attempts_max', 3)
        self.do(AddTask(Task(name, 0, 0, **settings), attempts_max))

    def duty(self, *robots: str, incarnation: int = 1) -> None:
        for robot in robots:
            self.do(Renew(robot, incarnation, TTL))

    def award(self, name: str, *robots: str, expected=TaskResultStatus.DONE) -> int:
        revision = self.record(name).revision
        self.do(Award(name, revision, tuple([(robot, 1) for robot in robots])), expected)
        return self.record(name).award

    def report(self, name, robot, kind, reason='', award=0, expected=TaskResultStatus.DONE):
        award = award or self.record(name).award
        self.do(Report(name, award, robot, kind, reason), expected)

    def record(self, name: str) -> TaskRecord:
        record = self.book.record(name)
        assert record is not None
        return record

    def stands(self, name: str) -> tuple[str, tuple[str, ...], str]:
        record = self.record(name)
        return record.status.name, record.holders, record.reason


@pytest.fixture
def log() -> Log:
    return Log()


def test_task_lifecycle_from_open_to_done(log: Log) -> None:
    log.add('t')
    log.duty('a')
    assert log.stands('t') == ('OPEN', (), '')
    award = log.award('t', 'a')
    assert log.stands('t') == ('AWARDED', ('a',), '') and award == log.index
    log.report('t', 'a', ReportKind.STARTED)
    assert log.stands('t') == ('STARTED', ('a',), '')
    log.report('t', 'a', ReportKind.DONE, 'all six screws')
    assert log.stands('t') == ('DONE', (), 'all six screws')
    assert [record.revision for record in log.changes] == [1, 2, 3, 4]
    assert 't' not in log.book.live


def test_first_claim_at_a_revision_wins(log: Log) -> None:
    log.add('t')
    log.duty('a', 'b')
    log.do(Award('t', 1, (('a', 1),)))
    log.do(Award('t', 1, (('b', 1),)), TaskResultStatus.CONFLICT)
    log.do(Award('t', 2, (('b', 1),)), TaskResultStatus.CONFLICT)
    assert log.stands('t')[1] == ('a',)


def test_off_duty_robot_cannot_claim_task(log: Log) -> None:
    log.add('t')
    log.award('t', 'a', expected=TaskResultStatus.NOT_ON_DUTY)
    log.duty('a', incarnation=2)
    log.award('t', 'a', expected=TaskResultStatus.NOT_ON_DUTY)


@pytest.mark.parametrize('robots', [('a',), ('a', 'a'), ('a', 'b', 'c')])
def test_two_robot_task_is_awarded_to_two_robots(log: Log, robots) -> None:
    log.add('t', robots=2)
    log.duty('a', 'b', 'c')
    log.award('t', *robots, expected=TaskResultStatus.INVALID)


def test_duty_expires_within_ttl_plus_two_time_advances(log: Log) -> None:
    log.add('t')
    log.duty('a')
    log.award('t', 'a')
    log.pass_ms(TTL)
    assert log.stands('t')[:2] == ('AWARDED', ('a',))
    log.pass_ms(500)
    assert log.stands('t') == ('OPEN', (), "robot 'a' has not renewed its duty in time")
    # A later report from the robot is stale and is rejected.
    log.report('t', 'a', ReportKind.DONE, award=3, expected=TaskResultStatus.CONFLICT)


def test_renewed_duty_does_not_expire(log: Log) -> None:
    log.add('t')
    log.duty('a')
    log.award('t', 'a')
    for _ in range(20):
        log.pass_ms(TTL)
        log.duty('a')
    assert log.stands('t')[:2] == ('AWARDED', ('a',))


def test_restart_releases_tasks_of_previous_boot(log: Log) -> None:
    log.add('t')
    log.duty('a')
    log.award('t', 'a')
    log.duty('a', incarnation=2)
    assert log.stands('t') == ('OPEN', (), "robot 'a' was booted anew")
    # Requests from the earlier boot are now rejected.
    log.do(Renew('a', 1, TTL), TaskResultStatus.NOT_ON_DUTY)
    log.do(Renew('a', 1, 0), TaskResultStatus.NOT_ON_DUTY)
    assert log.book.on_duty('a', 2)


def test_going_off_duty_releases_tasks(log: Log) -> None:
    log.add('t')
    log.duty('a')
    log.award('t', 'a')
    log.do(Renew('a', 1, 0))
    assert log.stands('t') == ('OPEN', (), "robot 'a' has gone off duty")
    assert not log.book.on_duty('a', 1)


def test_failed_task_reopens_until_attempts_are_exhausted(log: Log) -> None:
    log.add('t', attempts_max=2)
    log.duty('a', 'b')
    log.award('t', 'a')
    log.report('t', 'a', ReportKind.FAILED, 'the door is locked')
    assert log.stands('t') == ('OPEN', (), 'the door is locked')
    log.award('t', 'b')
    log.report('t', 'b', ReportKind.FAILED)
    assert log.stands('t') == ('FAILED', (), "robot 'b' has failed")


def test_a_cancelled_task_ends_when_its_robot_has_stopped(log: Log) -> None:
    log.add('t')
    log.duty('a')
    log.award('t', 'a')
    log.do(CancelTask('t', 'not needed'))
    assert log.stands('t') == ('STOPPING', ('a',), 'not needed')
    log.report('t', 'a', ReportKind.STOPPED)
    assert log.stands('t') == ('CANCELLED', (), 'not needed')
    log.do(CancelTask('t'), TaskResultStatus.ENDED)
    log.do(CancelTask('u'), TaskResultStatus.NOT_FOUND)


def test_task_completed_during_cancellation_is_done(log: Log) -> None:
    log.add('t')
    log.duty('a')
    log.award('t', 'a')
    log.do(CancelTask('t'))
    log.report('t', 'a', ReportKind.DONE)
    assert log.stands('t')[0] == 'DONE'


def test_an_open_task_is_cancelled_at_once(log: Log) -> None:
    log.add('t')
    log.do(CancelTask('t'))
    assert log.stands('t') == ('CANCELLED', (), 'cancelled')


def test_team_stops_before_task_reopens_after_losing_a_member(log: Log) -> None:
    log.add('t', robots=3)
    log.duty('a', 'b', 'c', 'd')
    log.award('t', 'a', 'b', 'c')
    log.report('t', 'b', ReportKind.DONE)
    log.duty('d')
    log.report('t', 'a', ReportKind.STOPPED, 'stuck')
    assert log.stands('t') == ('STOPPING', ('c',), 'stuck')
    log.award('t', 'a', 'b', 'd', expected=TaskResultStatus.CONFLICT)
    log.do(Renew('c', 1, 0))
    assert log.stands('t') == ('OPEN', (), 'stuck')
    log.duty('c')
    log.award('t', 'a', 'b', 'd')


def test_team_task_is_done_when_all_members_are_done(log: Log) -> None:
    log.add('t', robots=2)
    log.duty('a', 'b')
    log.award('t', 'a', 'b')
    log.report('t', 'a', ReportKind.DONE)
    assert log.stands('t')[:2] == ('AWARDED', ('b',))
    log.report('t', 'b', ReportKind.DONE)
    assert log.stands('t')[0] == 'DONE'


def test_grouped_tasks_are_awarded_in_order(log: Log) -> None:
    log.add('second', group='g', order=2)
    log.add('first', group='g', order=1)
    log.add('other', group='h', order=0)
    log.duty('a', 'b')
    log.award('second', 'a', expected=TaskResultStatus.BLOCKED)
    log.award('first', 'a')
    log.award('second', 'b', expected=TaskResultStatus.BLOCKED)
    log.report('first', 'a', ReportKind.DONE)
    log.award('second', 'b')


def test_task_not_started_in_time_expires(log: Log) -> None:
    log.pass_ms(2_000)
    log.add('closes', closes_ms=1_000)
    log.add('ends', deadline_ms=1_000)
    log.add('runs', deadline_ms=1_000)
    log.duty('a')
    log.award('runs', 'a')
    log.pass_ms(1_000)
    log.duty('a')
    assert log.stands('closes')[0] == 'OPEN' and log.stands('ends')[0] == 'EXPIRED'
    log.pass_ms(500)
    assert log.stands('closes') == ('EXPIRED', (), 'nobody could begin it in time')
    # A running task is left to its robot, but it cannot be restarted after the deadline.
    log.report('runs', 'a', ReportKind.FAILED, 'stuck')
    assert log.stands('runs') == ('EXPIRED', (), 'stuck; it is too late to begin it again')


def test_task_name_is_reserved_until_record_is_evicted(log: Log, monkeypatch) -> None:
    monkeypatch.setattr(book_module, 'ENDED_MAX', 2)
    for name in 'abc':
        log.add(name)
        log.do(CancelTask(name))
    log.do(AddTask(Task('c', 0, 0)), TaskResultStatus.EXISTS)
    log.add('a')


def test_full_task_book_refuses_new_tasks(log: Log, monkeypatch) -> None:
    monkeypatch.setattr(book_module, 'TASKS_MAX', 1)
    log.add('a')
    log.do(AddTask(Task('b', 0, 0)), TaskResultStatus.FULL)


def test_inconsistent_task_book_image_is_refused(log: Log) -> None:
    log.add('t')
    log.duty('a')
    log.award('t', 'a')
    image = log.book.image()
    (record,) = image.records
    for wrong in (
        replace(record, holders=()),
        replace(record, award=0),
        replace(record, status=TaskStatus.OPEN),
        replace(record, holders=('b',)),
        replace(record, status=TaskStatus.DONE),
        replace(record, changed_index=99),
    ):
        with pytest.raises(ImageError):
            TaskBook.restored(replace(image, records=(wrong,)), log.index, log.now_ms)
    with pytest.raises(ImageError):
        TaskBook.restored(replace(image, records=(record, record)), log.index, log.now_ms)
    with pytest.raises(ImageError):
        TaskBook.restored(replace(image, duties=()), log.index, log.now_ms)
    with pytest.raises(ImageError):
        TaskBook.restored(replace(image, duties=(('a', 1, 0, -1),)), log.index, log.now_ms)


def random_operation(random: Random, log: Log):
    names, robots = 'tuvw', 'abcd'
    name, robot = random.choice(names) + str(random.randrange(6)), random.choice(robots)
    record = log.book.record(name)
    award = record.award if record is not None and random.random() < 0.9 else random.randrange(50)
    kind = random.randrange(10)
    if kind < 2:
        settings = {'robots': random.choice([1, 1, 2])}
        settings['deadline_ms'] = random.choice([0, 0, random.randint(1, 9_000)])
        if random.random() < 0.3:
            settings |= {'group': 'g', 'order': random.randrange(3)}
        return AddTask(Task(name, 0, 0, **settings), random.randint(1, 3))
    if kind == 2:
        return CancelTask(name)
    if kind < 5:
        ttl_ms = random.choice([0, TTL, 3 * TTL, 3 * TTL, 3 * TTL])
        return Renew(robot, random.choice([1, 1, 1, 1, 2]), ttl_ms)
    if kind < 7:
        count = 1 if record is None else record.task.robots
        team = [(each, log.book.duties.get(each, 1)) for each in random.sample(robots, count)]
        return Award(name, 1 if record is None else record.revision, tuple(team))
    holders = record.holders if record is not None and record.holders else robots
    return Report(name, award, random.choice(holders), ReportKind(random.randint(1, 4)))


@pytest.mark.slow
def test_random_operations_never_double_award_and_snapshots_round_trip() -> None:
    seen: set[str] = set()
    for seed in range(60):
        random = Random(seed)
        log = Log()
        at_work: dict[str, tuple[int, set[str]]] = {}
        for _ in range(250):
            if random.random() < 0.15:
                log.pass_ms(500)
            else:
                log.index += 1
                _, changes = log.book.apply(log.index, log.now_ms, random_operation(random, log))
                log.changes += changes
            for record in log.changes:
                seen.add(record.status.name)
                award, holders = at_work.get(record.name, (0, set()))
                if record.award and record.award != award:
                    # At a new award, no robot may still be working under the previous one.
                    assert not holders, f'seed {seed}: {record}'
                    holders = set(record.holders)
                assert set(record.holders) <= holders, f'seed {seed}: {record}'
                assert not record.status.ended or not record.holders
                if record.status.ended and record.status is not TaskStatus.DONE:
                    assert record.reason
                at_work[record.name] = (record.award, set(record.holders))
                if record.status.ended:
                    del at_work[record.name]
            log.changes.clear()
            image = log.book.image()
            again = TaskBook.restored(image, log.index, log.now_ms)
            assert again.image() == image, f'seed {seed}'
            if random.random() < 0.05:
                log.book = again
    assert seen == {status.name for status in TaskStatus}
