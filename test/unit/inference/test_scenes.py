"""A classifier's beliefs average the noise of a scene, and follow a change of scene at once."""

import numpy as np
import pytest

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.inference.likelihood import log_softmax
from swarm_consensus.inference.subjects.scenes import SceneFilter
from swarm_consensus.simulation.robot_settings import settings_of
from swarm_consensus.simulation.subscribers import Subscribers
from swarm_consensus.simulation.world import World

RATES_HZ = (1, 2, 5, 10, 30)
# Mean logits, and the deviation of each image's.
SURE_A = (7, 0, 0), 0.5
SURE_C = (0, 0, 7), 0.5
UNCLEAR = (5, 4, 0), 1.5
NOTHING = (0, 0, 0), 0.1


def images(scene, count, seed=1):
    logits = np.random.default_rng(seed).normal(*scene, size=(count, 3))
    return log_softmax(logits).astype(np.float32)


def filtered(results, rate_hz):
    """Return the probabilities of the belief after each image."""
    scenes = SceneFilter()
    return np.exp(
        [
            scenes.update('sign', 'camera', result, number * SECOND // rate_hz)
            for number, result in enumerate(results)
        ]
    )


@pytest.mark.parametrize('rate_hz', RATES_HZ)
def test_repeated_views_are_never_surer_than_one_image(rate_hz):
    same = np.repeat(images(UNCLEAR, 1), 100, axis=0)
    assert np.allclose(filtered(same, rate_hz), np.exp(same))
    results = images(UNCLEAR, 300)
    beliefs = filtered(results, rate_hz)
    assert (beliefs <= np.maximum.accumulate(np.exp(results)) + 1e-6).all()
    assert beliefs.max(axis=1).mean() <= np.exp(results).max(axis=1).mean() + 1e-6
    assert np.allclose(beliefs.sum(axis=1), 1.0)


@pytest.mark.parametrize('rate_hz', [5, 10, 30])
def test_unclear_scene_does_not_flap(rate_hz):
    results = images(UNCLEAR, 30 * rate_hz)
    flaps = np.count_nonzero(np.diff(filtered(results, rate_hz).argmax(axis=1)))
    assert flaps < np.count_nonzero(np.diff(results.argmax(axis=1))) / 3


@pytest.mark.parametrize('rate_hz', RATES_HZ)
@pytest.mark.parametrize('seed', range(5))
def test_clear_change_is_followed(rate_hz, seed):
    count = 3 * rate_hz

    def after(old, new):
        results = np.concatenate([images(old, count, seed), images(new, count, seed + 1)])
        return filtered(results, rate_hz)[count:]

    assert after(SURE_A, SURE_C)[:, 2].min() > 0.9
    assert after(SURE_A, NOTHING).max() < 0.5
    assert after(UNCLEAR, SURE_C)[1:, 2].min() > 0.9


def test_changes_in_quick_succession_are_not_taken_for_noise():
    results = np.concatenate([images(scene, 3) for scene in (SURE_A, SURE_C) * 20])
    assert np.allclose(filtered(results, 30), np.exp(results), atol=0.02)


def test_slow_feed_of_unrelated_photographs_is_unchanged():
    results = images(((0, 0, 0), 3.0), 50)
    assert (filtered(results, 2) == np.exp(results)).all()


def test_objects_are_not_mixed_and_the_oldest_is_forgotten():
    results = images(UNCLEAR, 60)
    scenes = SceneFilter(scenes_max=2)
    for number, result in enumerate(results):
        stamp_ns = number * SECOND // 30
        belief = scenes.update('sign/1', '1', result, stamp_ns)
        scenes.update('sign/2', '2', images(SURE_C, 1)[0], stamp_ns)
    assert np.allclose(np.exp(belief), filtered(results, 30)[-1])
    scenes.update('sign/3', '3', results[0], stamp_ns)
    assert (scenes.update('sign/1', '1', results[0], 2 * SECOND) == results[0]).all()


@pytest.mark.parametrize('stamp_ns', [0, 3 * SECOND])
def test_nothing_is_kept_over_a_pause_or_a_step_back_of_the_clock(stamp_ns):
    results = images(UNCLEAR, 60)
    scenes = SceneFilter()
    for number, result in enumerate(results):
        scenes.update('sign', '', result, number * SECOND // 30)
    assert (scenes.update('sign', '', results[0], stamp_ns) == results[0]).all()


def test_very_low_floor_gives_finite_beliefs():
    scenes = SceneFilter()
    for stamp_ns in range(3):
        assert np.isfinite(scenes.update('sign', '', np.float32([0, -1000]), stamp_ns)).all()


class Cameras:
    """Three robots with the smallest file, whose cameras run at 30 Hz."""

    def __init__(self):
        text = 'swarm: test\nrobots: 3\nsubjects: {sign: {labels: [a, b, c]}}'
        configs = [each.config for each in settings_of(parse_swarm(text, 'test.yaml'))]
        self.deadline_ns = configs[0].policies[0].deadline_ns
        self.world = World(1, configs, overhear=False)
        self.programs = Subscribers(self.world)
        self.scenes = {robot: SceneFilter() for robot in self.world.robots}
        self.run(5 * SECOND)

    def run(self, duration_ns):
        """Return the bytes that the robots send meanwhile."""
        before = self.world.network.bytes
        self.world.run(self.world.now_ns + duration_ns)
        return self.world.network.bytes - before

    def show(self, robot, result):
        belief = self.scenes[robot].update('sign', '', result, self.world.now_ns)
        self.world.put(robot, BeliefSeen('sign', 0, tuple(belief.tolist()), 0))
        return self.run(SECOND // 90)

    def watch(self, scene, seconds):
        results = images(scene, 90 * seconds)
        return sum(self.show(self.world.robots[n % 3], each) for n, each in enumerate(results))

    def is_decided(self):
        answer = self.programs.answer('robot_2', 'sign')
        return answer is not None and answer.status is Status.DECIDED


def test_unclear_scene_costs_at_most_three_times_the_idle_traffic():
    cameras = Cameras()
    idle_bytes = cameras.run(5 * SECOND)
    cameras.watch(UNCLEAR, 2)
    assert cameras.watch(UNCLEAR, 5) <= 3 * idle_bytes


def test_one_sure_contrary_image_withdraws_the_answer_within_the_deadline():
    cameras = Cameras()
    cameras.watch(((5, 0, 0), 1.0), 2)
    assert cameras.is_decided()
    cameras.show('robot_1', images(SURE_C, 1)[0])
    cameras.run(cameras.deadline_ns - 12 * MILLISECOND)
    assert not cameras.is_decided()
