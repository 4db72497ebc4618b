"""The interval that a subscriber holds on a changing value, with the smallest file."""

import math
from random import Random
from statistics import fmean, median

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.client.decision_watch.changes import DecisionChange, DecisionChanges
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen, DecisionMade, DecisionUpdated
from swarm_consensus.core.decide.values.estimates import measurement_row, parse_estimates
from swarm_consensus.core.decide.values.revisions import revision_choice
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.radio.wire.hashes import numbers_hash
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.simulation.robot_settings import settings_of

LEVELS = ('fused', 'agreed', 'committed')
TOLERANCE = 0.2


class Gauges:
    """Robots that measure `truth(seconds)`, each in its own rhythm, and their subscribers."""

    def __init__(self, truth, *, robots=3, deviation=0.02, rate_hz=5, shared=0.0, keys=''):
        subject = f'{{numbers: [height], tolerance: {TOLERANCE}, {keys}}}'
        text = f'swarm: tanks\nrobots: {robots}\nsubjects: {{level: {subject}}}\n'
        self.swarm = VirtualSwarm.of_settings(settings_of(parse_swarm(text, 'swarm.yaml')))
        self.swarm.simulation.run_until_led()
        self.truth = truth
        self.offsets = dict.fromkeys(self.swarm.robots, 0.0)
        self._deviation = deviation
        self._shared = shared
        self._period_ns = SECOND // rate_hz
        self._is_angle = 'angles' in keys
        self._random = Random(1)
        for robot in self.swarm.robots:
            self._plan(robot, self._random.randrange(self._period_ns))
        self.swarm.run(4)

    def _plan(self, robot, delay_ns):
        self.swarm.world.at(self.swarm.world.now_ns + delay_ns, lambda: self._measure(robot))

    def _measure(self, robot):
        self._plan(robot, self._period_ns)
        if robot not in self.offsets:
            return
        common = Random(int(self.swarm.now_s)).gauss(0, math.sqrt(self._shared))
        error = self._deviation * (common + self._random.gauss(0, math.sqrt(1 - self._shared)))
        number = self._wrapped(self.truth(self.swarm.now_s) + self.offsets[robot] + error)
        row = measurement_row([number], [self._deviation])
        self.swarm.world.put(robot, BeliefSeen('level', numbers_hash(['height']), row, 0))

    def _wrapped(self, number):
        return math.remainder(number, math.tau) if self._is_angle else number

    def held(self):
        return [self.swarm.decisions(robot)[-1] for robot in self.swarm.robots]

    def holds_truth(self, answer):
        return answer.status.answered and all(
            abs(self._wrapped(each.value - self.truth(self.swarm.now_s))) <= each.margin
            for each in parse_estimates(answer.choice)
        )

    def watch(self, seconds):
        """Return the share of the time with a true interval, and the answers that were held."""
        hits, answers = [], []
        for _ in range(round(seconds / 0.07)):
            self.swarm.run(0.07)
            held = self.held()
            answers += held
            hits += map(self.holds_truth, held)
        return fmean(hits), answers

    def count(self, kind=DecisionMade):
        return len(self.swarm.outputs('robot_1', kind))


def margin(answer):
    return parse_estimates(answer.choice)[0].margin


def drift(speed_per_s):
    return lambda time_s: speed_per_s * time_s


@pytest.mark.slow
@pytest.mark.parametrize(
    ('truth', 'options', 'margin_max'),
    [
        *[(drift(0.1), {'keys': f'level: {level}'}, 0.15) for level in LEVELS],
        (drift(0.02), {}, 0.08),
        (drift(0.02), {'deviation': 0.001}, 0.02),
        (drift(0.05), {'rate_hz': 1}, 0.12),
        (drift(0.05), {'shared': 0.9}, 0.12),
        (drift(-1.0), {'rate_hz': 10}, 0.4),
        (drift(0.1), {'robots': 7}, 0.2),
        (drift(0.5), {'keys': 'angles: [height]'}, 0.3),
        (lambda time_s: 0.3 * math.sin(time_s / 2), {}, 0.15),
        (lambda time_s: time_s // 4.1 % 2, {}, 0.1),
        (lambda time_s: time_s // 4.1 * 0.04, {'deviation': 0.002}, 0.01),
    ],
)
def test_held_interval_is_true_and_narrow_while_the_value_changes(truth, options, margin_max):
    gauges = Gauges(truth, **options)
    before = gauges.count()
    share, answers = gauges.watch(12)
    assert share >= 0.93
    assert median(margin(each) for each in answers if each.status.answered) <= margin_max
    assert all(margin(each) <= TOLERANCE for each in answers if each.status is Status.DECIDED)
    assert gauges.count() - before <= 12 * 12


@pytest.mark.parametrize('level', LEVELS)
def test_steady_value_stays_decided_with_one_revision_and_few_updates(level):
    gauges = Gauges(drift(0.0), deviation=0.05, rate_hz=10, keys=f'level: {level}')
    before = gauges.count()
    share, answers = gauges.watch(10)
    assert share >= 0.93
    assert {each.status for each in answers} == {Status.DECIDED}
    assert [each.revision for each in answers[:3]] == [each.revision for each in answers[-3:]]
    assert gauges.count() - before <= 15


@pytest.mark.parametrize('level', ['agreed', 'committed'])
def test_robots_share_the_numbers_of_a_revision_and_a_read_gives_the_held_ones(level):
    gauges = Gauges(drift(0.1), keys=f'level: {level}')
    _, answers = gauges.watch(4)
    choices = {(each.revision, revision_choice(each)) for each in answers}
    assert len(choices) == len(dict(choices)) < gauges.count(DecisionUpdated)
    coordinator = gauges.swarm.runtime('robot_1')._core.coordinator
    read = coordinator.answer('level', gauges.swarm.world.now_ns)
    gauges.swarm.run(0.05)
    assert read.choice in [each.choice for each in gauges.swarm.decisions('robot_1')[-2:]]


@pytest.mark.parametrize('level', LEVELS)
def test_contradiction_ends_the_old_interval_within_the_deadline(level):
    gauges = Gauges(drift(0.0), robots=4, keys=f'level: {level}')
    gauges.offsets.update(robot_1=1.0, robot_2=1.0, robot_3=-1.0, robot_4=-1.0)
    gauges.swarm.run(1)
    assert all(each.status is not Status.DECIDED and each.reason for each in gauges.held())


def test_step_ends_the_old_interval_although_the_log_takes_no_revision():
    gauges = Gauges(drift(0.0), keys='quorum: 1')
    for robot in ('robot_2', 'robot_3'):
        del gauges.offsets[robot]
        gauges.swarm.world.crash(robot)
    gauges.swarm.run(4)
    gauges.truth = lambda time_s: 1.0
    gauges.swarm.run(0.35)
    held = gauges.held()[0]
    assert held.status is Status.LOW_CONFIDENCE and gauges.holds_truth(held)
    gauges.swarm.run(0.65)
    assert any(each.expired for each in gauges.swarm.decisions('robot_1')[-2:])


@pytest.mark.parametrize('keys', ['', 'on_deadline: give_up', 'expires_after: 0'])
def test_interval_of_a_moving_value_grows_when_the_sensors_stop(keys):
    gauges = Gauges(drift(0.15), keys=keys)
    gauges.offsets.clear()
    _, answers = gauges.watch(4)
    assert gauges.held()[0].status is (
        Status.UNDECIDED if 'give_up' in keys else Status.LOW_CONFIDENCE
    )
    assert 'give_up' in keys or gauges.holds_truth(answers[-1])
    assert 'it changes by' in answers[-1].reason


def test_final_decision_keeps_its_numbers():
    gauges = Gauges(drift(0.1), keys='revise: never')
    _, answers = gauges.watch(2)
    assert len({each.choice for each in answers}) == 1
    assert not gauges.count(DecisionUpdated)


def test_watch_of_the_past_gets_each_update_once():
    gauges = Gauges(drift(0.1))
    changes = DecisionChanges()
    answers = gauges.swarm.decisions('robot_1')
    assert gauges.count(DecisionUpdated)
    for answer in answers:
        assert changes.add(answer) is not DecisionChange.REPEATED
        assert changes.add(answer) is DecisionChange.REPEATED
