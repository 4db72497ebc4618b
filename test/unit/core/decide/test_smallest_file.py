"""What a subscriber holds if a subject has nothing but its labels and a level."""

import pytest
from swarm_testing.watched_door import Site, door

from swarm_consensus.core.decide.values.types import Status

LEVELS = ['fused', 'agreed', 'committed']


def held(site):
    """Return the last answers that the robots have published."""
    last = [site.published(robot)[-1] for robot in site.robots]
    return {(each.status, each.choice) for each in last}


@pytest.mark.parametrize('level', LEVELS)
def test_answer_follows_the_cameras_and_expires_without_them(level):
    site = Site(f'level: {level}').cameras()
    site.show(2, door(0.99))
    assert held(site) == {(Status.DECIDED, 'open')}
    site.show(2, door(0.01))
    assert held(site) == {(Status.DECIDED, 'closed')}
    site.show(5.5, None)
    assert held(site) == {(Status.UNDECIDED, '')}


@pytest.mark.parametrize('level', LEVELS)
def test_five_robots_with_the_same_doubt_are_hardly_surer_than_one(level):
    site = Site(f'level: {level}', robots=5).cameras()
    site.show(3, door(0.8))
    assert held(site) == {(Status.LOW_CONFIDENCE, 'open')}
    assert site.read().confidence == pytest.approx(0.82, abs=0.01)


def test_proposed_value_stays_in_force_without_evidence():
    site = Site('')
    site.swarm.propose('robot_1', 'closed', subject='door')
    site.run(60)
    assert held(site) == {(Status.DECIDED, 'closed')}
    assert site.read().choice == 'closed'
