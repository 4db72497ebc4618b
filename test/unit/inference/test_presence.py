"""A detector's scores over time, as the belief of one camera."""

import math
from random import Random

import pytest

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.inference.subjects.presence import PresenceFilter

RATES = pytest.mark.parametrize('rate_hz', [2, 5, 10, 30])
SEEN = 0.88
MISSED = 0.01


class Camera:
    def __init__(self, rate_hz, **keys):
        self.filter = PresenceFilter(**keys)
        self.rate_hz = rate_hz
        self.now_s = 0.0

    def image(self, score):
        self.now_s += 1 / self.rate_hz
        return math.exp(self.filter.update(score, round(self.now_s * SECOND))[1])

    def watch(self, score, seconds):
        return [self.image(score) for _ in range(round(seconds * self.rate_hz))]

    def seconds_until(self, score, is_reached):
        images = next(n for n in range(1, 1000) if is_reached(self.image(score)))
        return images / self.rate_hz


@pytest.mark.parametrize('rate_hz', [0.2, 1, 2, 5, 30])
def test_one_image_gives_no_answer_and_one_sighting_ends_absent(rate_hz):
    camera = Camera(rate_hz)
    assert camera.image(MISSED) > 0.2
    assert camera.watch(MISSED, 30)[-1] < 0.05
    assert 0.5 < camera.image(0.99) < 0.8
    assert camera.watch(SEEN, 30)[-1] > 0.95
    assert camera.image(MISSED) > 0.2


@RATES
def test_delays_hardly_depend_on_the_rate(rate_hz):
    camera = Camera(rate_hz)
    camera.watch(MISSED, 5)
    after_first_image_s = camera.seconds_until(SEEN, lambda p: p >= 0.9) - 1 / rate_hz
    assert 0.19 < after_first_image_s <= 0.5
    camera.watch(SEEN, 5)
    assert 1.29 < camera.seconds_until(MISSED, lambda p: p <= 0.1) <= 1.5


@RATES
def test_weak_sightings_end_absent_within_one_image_or_a_tenth_of_a_second(rate_hz):
    camera = Camera(rate_hz)
    camera.watch(MISSED, 5)
    assert camera.seconds_until(0.25, lambda p: p > 0.2) <= max(0.1, 1 / rate_hz)


@RATES
def test_fast_camera_is_no_surer_than_a_slow_one(rate_hz):
    for score in (MISSED, 0.2, 0.3, SEEN):
        slow = Camera(1).watch(score, 60)[-1]
        assert Camera(rate_hz).watch(score, 60)[-1] == pytest.approx(slow)


@RATES
def test_misses_in_bursts_never_give_absent(rate_hz):
    random = Random(rate_hz)
    camera = Camera(rate_hz)
    camera.watch(SEEN, 3)
    for _ in range(200):
        assert min(camera.watch(MISSED, random.uniform(0.5, 0.7))) > 0.1
        camera.watch(random.uniform(0.5, 0.95), 0.5)


@pytest.mark.parametrize('jump_s', [10, -10])
def test_absent_is_earned_again_after_a_gap(jump_s):
    camera = Camera(5)
    camera.watch(MISSED, 20)
    camera.now_s += jump_s
    assert camera.image(MISSED) > 0.2


def test_keys_set_the_score_of_a_sighting_and_the_wait_for_absent():
    camera = Camera(10, sighting_score=0.2, absent_after_s=4.0)
    assert camera.watch(0.2, 5)[-1] > 0.95
    assert camera.seconds_until(MISSED, lambda p: p <= 0.1) == pytest.approx(4.0, abs=0.11)
