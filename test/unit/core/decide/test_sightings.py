"""`fusion: any` at the subscribers: a miss never outvotes a sighting, and sightings add up."""

import pytest
from swarm_testing.watched_door import Site, door

from swarm_consensus.core.decide.values.types import Status

LEVELS = pytest.mark.parametrize('level', ['fused', 'agreed', 'committed'])


def sees(probability):
    return door(1 - probability)


MISS = sees(0.03)


def cell(level, robots=3, consensus=''):
    policy = f'level: {level}, fusion: any, quorum: {robots // 2 + 1}'
    site = Site(policy, robots, labels='absent, present', consensus=consensus).cameras()
    site.show(3, MISS)
    assert held(site) == {'absent'}
    return site


def held(site):
    answers = [site.published(robot)[-1] for robot in site.robots]
    return {answer.choice if answer.status is Status.DECIDED else '' for answer in answers}


@LEVELS
def test_one_sighting_ends_absent_at_once_and_then_gives_present(level):
    site = cell(level)
    site.show(0.3, MISS, MISS, sees(0.6))
    assert held(site) == {''}
    site.show(0.6, MISS, MISS, sees(0.97))
    assert held(site) == {'present'}


@LEVELS
def test_weak_sightings_add_up(level):
    site = cell(level)
    site.show(2, MISS, MISS, sees(0.8))
    assert held(site) == {''}
    site.show(1, MISS, sees(0.8), sees(0.8))
    assert held(site) == {'present'}


def test_robot_that_may_lie_prevents_absent_but_cannot_decide_present():
    site = cell('agreed', robots=4, consensus='agreed_faults: byzantine')
    site.show(3, MISS, MISS, MISS, sees(0.9999))
    assert held(site) == {''}
    assert site.read().choice != 'absent'
    site.show(2, MISS, MISS, sees(0.97), sees(0.97))
    assert held(site) == {'present'}
