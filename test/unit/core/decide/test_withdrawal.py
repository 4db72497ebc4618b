"""Contrary evidence withdraws an answer, and noise does not; measured at the subscribers."""

import math
from random import Random

import pytest
from swarm_testing.watched_door import Site, door

from swarm_consensus.core.decide.values.types import Status

LEVELS = pytest.mark.parametrize('level', ['fused', 'agreed', 'committed'])
OPEN = door(0.95)
CLOSED = door(0.05)


def held(site, robot='robot_1'):
    """Return the label on which a subscriber acts, or ''."""
    last = site.published(robot)[-1]
    return last.choice if last.status is Status.DECIDED else ''


def all_held(site):
    return {held(site, robot) for robot in site.robots}


def changes_in(site, seconds):
    """Return how often a subscriber changes between acting and waiting."""
    first = len(site.published()) - 1
    site.run(seconds)
    acts = [answer.status is Status.DECIDED for answer in site.published()[first:]]
    return sum(before != after for before, after in zip(acts, acts[1:], strict=False))


@LEVELS
@pytest.mark.parametrize('keys', ['', 'expires_after: 0', 'on_deadline: give_up'])
def test_one_sure_dissenter_withdraws_the_answer_until_it_agrees_again(level, keys):
    site = Site(f'level: {level}, {keys}').cameras()
    site.show(2, OPEN)
    assert all_held(site) == {'open'}
    logs = site.swarm.digests()
    site.show(0.8, OPEN, OPEN, CLOSED)
    assert all_held(site) == {''}
    assert site.read().status is not Status.DECIDED
    assert changes_in(site, 6) == 0
    site.show(0.4, OPEN)
    assert all_held(site) == {'open'}
    assert site.read().status is Status.DECIDED
    assert site.swarm.digests() == logs


@LEVELS
def test_reason_says_who_says_what(level):
    site = Site(f'level: {level}').cameras()
    site.show(2, OPEN)
    site.show(1, OPEN, OPEN, CLOSED)
    said = "the robots disagree: robot_1, robot_2 say 'open'; robot_3 says 'closed'"
    assert said in site.published()[-1].reason
    assert said in site.read().reason


def test_learners_withdraw_the_answer_within_the_deadline():
    site = Site('', robots=8).cameras()
    site.show(4, OPEN)
    assert all_held(site) == {'open'}
    site.show(1, *[OPEN] * 6, CLOSED, CLOSED)
    assert all_held(site) == {''}
    assert all("robot_7, robot_8 say 'closed'" in site.read(x).reason for x in site.robots)
    site.show(1, OPEN)
    assert all_held(site) == {'open'}


@LEVELS
def test_robot_that_is_cut_off_withdraws_the_answer_that_its_camera_contradicts(level):
    site = Site(f'level: {level}, evidence_age_max: 1, expires_after: 30').cameras()
    site.show(2, OPEN)
    site.swarm.world.crash('robot_2')
    site.swarm.world.crash('robot_3')
    site.show(2, OPEN, None, None)
    assert held(site) == 'open'
    site.show(0.8, CLOSED, None, None)
    assert site.read().expired
    assert "robot_1 says 'closed'" in site.read().reason
    site.show(5, None)
    assert site.read().expired


@LEVELS
@pytest.mark.parametrize(('probability', 'seconds'), [(0.7, 0.8), (0.87, 3.6)])
def test_unsure_robots_withdraw_the_answer(level, probability, seconds):
    site = Site(f'level: {level}, expires_after: 0').cameras()
    site.show(2, OPEN)
    site.show(seconds, door(probability))
    assert all_held(site) == {''}


@pytest.mark.slow
@LEVELS
@pytest.mark.parametrize('mean', [0.85, 0.87, 0.885, 0.9])
def test_noise_near_the_threshold_does_not_flap(level, mean):
    noise = Random(1)
    site = Site(f'level: {level}').cameras()
    site.show(2, OPEN)
    site.show(0, lambda: door(noise.gauss(mean, 0.02)))
    assert changes_in(site, 20) <= 1


@LEVELS
def test_one_unsure_image_changes_nothing(level):
    site = Site(f'level: {level}').cameras()
    site.show(2, OPEN)
    site.show(0.2, door(0.7))
    site.show(2, OPEN)
    assert {answer.status for answer in site.published()} == {Status.DECIDED}


@pytest.mark.slow
@LEVELS
def test_noise_beside_a_dissenter_does_not_flap(level):
    noise = Random(1)
    site = Site(f'level: {level}').cameras()
    site.show(2, OPEN)
    sure = door(0.99)
    site.show(0, sure, sure, lambda: door(noise.gauss(0.046, 0.01)))
    assert changes_in(site, 20) <= 1


@pytest.mark.parametrize('level', ['agreed', 'committed'])
def test_change_of_the_scene_and_one_stray_image_withdraw_nothing(level):
    site = Site(f'level: {level}').cameras()
    site.show(2, OPEN)
    site.show(0.2, OPEN, OPEN, CLOSED)
    site.show(2, OPEN)
    site.show(2, CLOSED)
    assert [answer.choice for answer in site.published()] == ['open', 'closed']


def test_robots_at_other_places_do_not_withdraw_a_sighting():
    site = Site('fusion: any').cameras()
    site.show(2, OPEN, OPEN, CLOSED)
    site.show(4, OPEN, OPEN, None)
    assert [answer.choice for answer in site.published()][-1:] == ['closed']


def test_weak_sighting_withdraws_the_all_clear():
    site = Site('fusion: any').cameras()
    site.show(2, OPEN)
    site.show(0.8, OPEN, OPEN, door(0.4))
    assert all_held(site) == {''}


@LEVELS
def test_mix_of_two_scenes_is_never_decided(level):
    old = tuple(map(math.log, (0.6, 1e-4, 0.4)))
    new = tuple(map(math.log, (1e-4, 0.6, 0.4)))
    site = Site(f'level: {level}, correlation: 0', labels='stop, yield, go').cameras()
    site.show(2, old)
    site.show(3, new)
    choices = [answer.choice for answer in site.published()]
    assert 'go' not in choices
    assert choices[-1] == 'yield'
