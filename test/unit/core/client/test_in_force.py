"""A late watcher gets one current proposed value per subject, even if the robot republishes."""

from __future__ import annotations

from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import pytest
from rclpy.task import Future

from swarm_consensus.core.client.decision_watch import in_force
from swarm_consensus.core.client.decision_watch.in_force import CurrentDecisionSelector
from swarm_consensus.core.client.decision_watch.selectors import NewDecisionSelector
from swarm_consensus.core.client.values import Decision, Reading
from swarm_consensus.core.decide.values.types import Level, Status
from swarm_consensus.core.loop.values.client_errors import RobotNotFoundError

MADE = Decision(
    *('sign', 1, 'stop', b'', 0.9, Level.COMMITTED, Status.DECIDED, 1, 1), *('r1', (), 0.25, '', 0)
)


def at_once(result: Any) -> Future:
    future = Future()
    if isinstance(result, Exception):
        future.set_exception(result)
    else:
        future.set_result(result)
    return future


class Robot:
    """Fake robot services that expose the applied decisions and the quorum state."""

    def __init__(self, *subjects: str, level: Level = Level.COMMITTED) -> None:
        self.made: list[Decision] = []
        self.time_ns = 0
        self.has_quorum = True
        self.there = True
        for subject in subjects:
            self.decide(subject, level)

    def decide(self, subject: str, level: Level = Level.COMMITTED) -> Decision:
        self.time_ns += 10
        revision = 1 + sum(each.subject == subject for each in self.made)
        index = len(self.made) + 1 if level is Level.COMMITTED else 0
        made = replace(
            MADE,
            subject=subject,
            revision=revision,
            level=level,
            index=index,
            choice=f'{subject} {revision}',
            stamp_ns=self.time_ns,
        )
        self.made.append(made)
        return made

    def status(self) -> Future:
        if not self.there:
            return at_once(RobotNotFoundError('nobody'))
        leader = 'r1' if self.has_quorum else ''
        return at_once(SimpleNamespace(guest=False, has_quorum=self.has_quorum, leader=leader))

    def read(self, subject: str, *, linearizable: bool = True) -> Future:
        return self._answer(subject, [d for d in self.made if d.subject == subject][-1:])

    def read_log(
        self,
        from_index: int = 1,
        count_max: int = 1000,
        *,
        linearizable: bool = True,
        timeout: float = 2.0,
    ) -> Future:
        if not self.there:
            return at_once(RobotNotFoundError('nobody'))
        if linearizable and not self.has_quorum:
            return at_once(Reading('', Status.NO_QUORUM, 'alone', 0, '', ()))
        return self._answer('', self.made[:count_max])

    def _answer(self, subject: str, found: list[Decision]) -> Future:
        if not self.there:
            return at_once(RobotNotFoundError('nobody'))
        self.time_ns += 1
        read = tuple(replace(decision, stamp_ns=self.time_ns) for decision in found)
        index = max((decision.index for decision in self.made), default=0)
        return at_once(Reading(subject, Status.DECIDED, '', index, '', read))


def told(
    watch: CurrentDecisionSelector | NewDecisionSelector, decisions: list[Decision]
) -> list[str]:
    """Feed decisions to a watch and return the choices that it passes on."""
    passed: list[Decision] = []
    for decision in decisions:
        watch.on_decision(decision)
        passed += watch.step()
    for _ in range(5):
        passed += watch.step()
    return [decision.choice for decision in passed]


@pytest.mark.parametrize('level', [Level.COMMITTED, Level.AGREED])
def test_watch_reports_current_decision_per_subject_then_updates(level: Level) -> None:
    robot = Robot('sign/1', 'sign/2', 'sign/1', 'sign/1', 'sign/2', level=level)
    watch = CurrentDecisionSelector(robot, '')
    assert sorted(told(watch, list(robot.made))) == ['sign/1 3', 'sign/2 2']
    assert told(watch, [robot.decide('sign/1', level) for _ in range(3)]) == [
        'sign/1 4',
        'sign/1 5',
        'sign/1 6',
    ]


def test_watch_skips_superseded_decisions_of_starting_robot() -> None:
    """Without a leader, the robot has not applied any of its log yet."""
    robot = Robot()
    robot.has_quorum = False
    watch = CurrentDecisionSelector(robot, 'mode')
    assert told(watch, []) == []
    robot.has_quorum = True
    for _ in range(3):
        robot.decide('mode')
    assert told(watch, list(robot.made)) == ['mode 3']
    assert told(watch, [robot.decide('mode'), robot.decide('mode')]) == ['mode 4', 'mode 5']


def test_watch_queries_robot_that_appears_late() -> None:
    robot = Robot('mode', 'mode')
    robot.there = False
    watch = CurrentDecisionSelector(robot, 'mode')
    assert told(watch, []) == [] and watch.is_waiting
    robot.there = True
    assert told(watch, []) == ['mode 2'] and not watch.is_waiting


def test_watch_reports_no_duplicates_after_robot_restart() -> None:
    robot = Robot('mode', 'mode')
    watch = CurrentDecisionSelector(robot, 'mode')
    assert told(watch, [*robot.made, robot.decide('mode')]) == ['mode 2', 'mode 3']
    assert told(watch, [replace(each, stamp_ns=10**6) for each in robot.made]) == []


def test_watch_uses_local_decisions_without_quorum() -> None:
    robot = Robot('mode', 'mode')
    robot.has_quorum = False
    assert told(CurrentDecisionSelector(robot, 'mode'), list(robot.made)) == ['mode 2']


def test_watch_reports_current_decision_that_is_no_longer_published() -> None:
    robot = Robot('mode', *['sign'] * 200)
    assert told(CurrentDecisionSelector(robot, 'mode'), []) == ['mode 1']


def test_watch_takes_decisions_from_evidence_only_from_the_answers_topic() -> None:
    robot = Robot('sign', 'sign')
    robot.made[1] = replace(robot.made[1], voters=('r1',))
    watch = CurrentDecisionSelector(robot, 'sign')
    assert told(watch, robot.made[:1]) == [] and not watch.is_waiting
    assert told(watch, [robot.decide('sign')]) == ['sign 3']


@pytest.mark.parametrize('level', [Level.COMMITTED, Level.AGREED])
@pytest.mark.parametrize('revisions', [1, 3])
def test_forgotten_instance_starts_at_revision_one(level: Level, revisions: int) -> None:
    robot = Robot(*revisions * ['sign/1'], level=level)
    watch = CurrentDecisionSelector(robot, 'sign')
    assert told(watch, list(robot.made)) == [f'sign/1 {revisions}']
    again = replace(robot.decide('sign/1', level), revision=1, choice='sign/1 1')
    robot.made[-1] = again
    assert told(watch, [again]) == ['sign/1 1']


def test_table_is_bounded_and_an_evicted_value_is_not_repeated(monkeypatch) -> None:
    monkeypatch.setattr(in_force, 'TRACKED_SUBJECTS_MAX', 5)
    robot = Robot()
    watch = CurrentDecisionSelector(robot, '')
    told(watch, [])
    many = [robot.decide(f'sign/{number}') for number in range(20)]
    assert len(told(watch, [*many, *many])) == 20
    assert len(watch._forwarded) == 5


@pytest.mark.parametrize('level', [Level.COMMITTED, Level.AGREED])
def test_watch_without_history_skips_past_decisions(level: Level) -> None:
    """Cyclone DDS may still deliver past decisions, and a restarted robot republishes its log."""
    robot = Robot('mode', 'sign')
    robot.decide('mode', level)
    watch = NewDecisionSelector(robot)
    assert told(watch, list(robot.made)) == []
    assert told(watch, [robot.decide('mode', level), robot.decide('sign')]) == ['mode 3', 'sign 2']
    assert told(watch, [replace(each, stamp_ns=10**6) for each in robot.made[:2]]) == []


def test_watch_reports_all_published_decisions_if_query_fails() -> None:
    robot = Robot('mode', 'mode')
    robot.there = False
    watch = NewDecisionSelector(robot)
    assert told(watch, list(robot.made)) == ['mode 1', 'mode 2'] and not watch.is_waiting
