"""A watch reports each expiry and return, and ends on the answer of its robot."""

from __future__ import annotations

from dataclasses import replace
import random
from types import SimpleNamespace
from typing import Any

import pytest
from rclpy.task import Future
from swarm_testing.expiries import expiry_of, return_of, supported

from swarm_consensus.core.client import in_force
from swarm_consensus.core.client.decision_watch import changes
from swarm_consensus.core.client.decisions import NewDecisionSelector
from swarm_consensus.core.client.in_force import CurrentDecisionSelector
from swarm_consensus.core.client.values import Decision, Reading
from swarm_consensus.core.client.watches import DecisionFilter
from swarm_consensus.core.decisions.types import Level, Status

levels = pytest.mark.parametrize('level', list(Level))


class Robot:
    """A robot whose messages and responses arrive when the test delivers them."""

    def __init__(self, *past: Decision) -> None:
        self.responses: list[tuple[Future, Any]] = []
        self.time_ns = 1_000
        self.become(*past)

    def become(self, *past: Decision) -> None:
        """Stand for another robot with these past messages."""
        self.current: dict[str, Decision] = {}
        self.of_quorum = self.current
        self.topic: list[Decision] = []
        self.index = 0
        self.publish(*past)

    def publish(self, *decisions: Decision) -> None:
        for decision in decisions:
            self.time_ns += 1
            self.index = max(self.index, decision.index)
            self.current[decision.subject] = decision
            self.topic.append(replace(decision, stamp_ns=self.time_ns))

    def status(self) -> Future:
        return self._later(SimpleNamespace(guest=True))

    def read(self, subject: str, *, linearizable: bool = True) -> Future:
        found = (self.of_quorum if linearizable else self.current).get(subject)
        return self._reading(subject, [found] if found else [])

    def read_log(self, *_: object, **_options: object) -> Future:
        return self._reading('', [supported()] if self.index else [])

    def _reading(self, subject: str, found: list[Decision]) -> Future:
        stamped = tuple(replace(decision, stamp_ns=self.time_ns) for decision in found)
        return self._later(Reading(subject, Status.DECIDED, '', self.index, '', stamped))

    def _later(self, result: Any) -> Future:
        self.responses.append((Future(), result))
        return self.responses[-1][0]

    def respond(self) -> None:
        while self.responses:
            future, result = self.responses.pop()
            future.set_result(result)

    def deliver(self, watch: CurrentDecisionSelector | NewDecisionSelector) -> list[str]:
        """Deliver everything, and return the choices that the watch forwards."""
        while self.topic:
            watch.on_decision(self.topic.pop(0))
        passed = []
        for _ in range(8):
            self.respond()
            passed += watch.step()
        assert not watch.is_waiting
        return [decision.choice for decision in passed]


@pytest.fixture(autouse=True)
def no_catch_up(monkeypatch):
    monkeypatch.setattr(in_force, 'CATCH_UP_S', 0.0)


def watching(first: Decision) -> tuple[Robot, CurrentDecisionSelector]:
    robot = Robot(first)
    watch = CurrentDecisionSelector(robot, 'door')
    assert robot.deliver(watch) == [first.choice]
    return robot, watch


@levels
def test_each_expiry_and_return_is_forwarded(level):
    first = supported(level)
    later = [expiry_of(first), return_of(first), expiry_of(return_of(first))]
    robot, watch = watching(first)
    robot.publish(*later)
    assert robot.deliver(watch) == ['', 'open', '']
    assert all(map(DecisionFilter('door', answered_only=True).accept_once, [first, *later]))


@levels
def test_late_joiner_gets_only_the_present_state(level):
    first = supported(level)
    robot = Robot(first, expiry_of(first))
    assert robot.deliver(CurrentDecisionSelector(robot, 'door')) == ['']
    robot.become(first, expiry_of(first), return_of(first))
    assert robot.deliver(CurrentDecisionSelector(robot, 'door')) == ['open']
    robot.become(first)
    robot.current.clear()
    assert robot.deliver(CurrentDecisionSelector(robot, 'door')) == []


def test_watch_without_the_past_gets_the_return_of_an_earlier_decision():
    robot = Robot(supported(), expiry_of(supported()))
    watch = NewDecisionSelector(robot)
    assert robot.deliver(watch) == []
    robot.publish(return_of(supported()), expiry_of(supported()))
    assert robot.deliver(watch) == ['open', '']


def test_held_back_decision_is_no_duplicate():
    later = supported(subject='door/2', index=9, choice='closed')
    robot, watch = watching(later)
    robot.publish(supported())
    assert robot.deliver(watch) == ['open']
    chosen = DecisionFilter('', answered_only=True)
    assert list(map(chosen.accept_once, [later, supported(), supported()])) == [True, True, False]


@levels
def test_failover_replays_no_past_return_and_reads_a_missed_expiry(level):
    first = supported(level)
    robot, watch = watching(first)
    robot.become(expiry_of(first))
    robot.topic.clear()
    watch.on_failover()
    assert robot.deliver(watch) == ['']
    robot.become(first, expiry_of(first))
    watch.on_failover()
    assert robot.deliver(watch) == []


@pytest.mark.parametrize('level', [Level.COMMITTED, Level.AGREED])
def test_lagging_robot_withdraws_the_newer_decision_but_brings_back_no_older_one(level):
    first = supported(level)
    second = replace(first, revision=2, index=2 * first.index, choice='closed')
    robot, watch = watching(second)
    robot.become(first)
    robot.of_quorum = {first.subject: second}
    watch.on_failover()
    assert robot.deliver(watch) == []
    # A linearizable read has the newer decision, but with the support of this robot.
    robot.of_quorum = {first.subject: expiry_of(second)}
    robot.publish(expiry_of(first), return_of(first))
    assert robot.deliver(watch) == ['']
    robot.publish(expiry_of(first), return_of(first), second)
    assert robot.deliver(watch) == ['closed']


@levels
@pytest.mark.parametrize('revision', [1, 3])
def test_forgotten_instance_starts_at_revision_one(level, revision):
    robot, watch = watching(supported(level, revision=revision))
    robot.publish(supported(level, index=2 * robot.index))
    assert robot.deliver(watch) == ['open']


def test_tables_are_bounded_and_an_evicted_subject_still_expires(monkeypatch):
    monkeypatch.setattr(in_force, 'TRACKED_SUBJECTS_MAX', 5)
    monkeypatch.setattr(changes, 'TRACKED_SUBJECTS_MAX', 5)
    many = [supported(subject=f'door/{n}', index=n, oldest_age_s=-1.0) for n in range(10, 30)]
    later = [*many, *many, expiry_of(supported())]
    robot, watch = watching(supported())
    robot.publish(*later)
    assert robot.deliver(watch) == [*20 * ['open'], '']
    chosen = DecisionFilter('', answered_only=True)
    assert sum(map(chosen.accept_once, later)) == 21
    assert len(watch._forwarded) == len(chosen._changes._last) == 5


@levels
def test_watch_ends_on_the_answer_of_its_robot_in_any_order_of_arrival(level):
    for seed in range(150):
        draw = random.Random(seed)
        made = supported(level)
        robot = Robot(made)
        watch = CurrentDecisionSelector(robot, draw.choice(['', 'door', 'door/1']))
        history = list(robot.topic)
        told = []
        for step in range(30):
            action = draw.choice(['flip', 'decide', 'respond', 'take', 'take', 'move'])
            if action == 'flip' and not robot.current[made.subject].expired:
                robot.publish(expiry_of(made))
            elif action == 'flip':
                made = return_of(made)
                robot.publish(made)
            elif action == 'decide':
                revision = draw.choice([1, made.revision + 1])
                made = supported(level, revision=revision, index=2 * made.index, choice=str(step))
                robot.publish(made)
            elif action == 'respond':
                robot.respond()
            elif action == 'move' and draw.random() < 0.3:
                robot.time_ns += draw.choice([-100, 100])
                robot.become(*history)
                watch.on_failover()
            elif robot.topic:
                watch.on_decision(robot.topic.pop(0))
            if action in ('flip', 'decide'):
                history.append(robot.topic[-1])
            told += [decision.choice for decision in watch.step()]
        told += robot.deliver(watch)
        assert told[-1] == robot.current[made.subject].choice, f'seed {seed}'
