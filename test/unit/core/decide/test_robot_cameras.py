"""Several cameras of one robot answer one subject, by the rule that holds between robots."""

import math

import pytest
from swarm_testing.watched_door import Site, door

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen, InferenceUpdate
from swarm_consensus.core.decide.beliefs.robot_cameras import shared_subjects
from swarm_consensus.core.decide.policy.settings import SubjectSettings
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.ros.node.consensus_settings import policy_from

MISS = 0.03
SURE = 0.97
LEVELS = pytest.mark.parametrize('level', ['fused', 'agreed', 'committed'])


class Cell:
    """Three robots with the cameras `front` and `rear`; the tests change those of robot_3."""

    def __init__(self, level='fused', same_place='false'):
        policy = f'level: {level}, detect: person, same_place: {same_place}'
        nodes = 'detections: [{name: front, topic: a}, {name: rear, topic: b}]'
        self.site = Site(policy, labels='', nodes=nodes)
        self.views = {'front': None, 'rear': None}
        self.rear_age_s = 0.03
        for robot in self.site.robots:
            for camera in self.views:
                self.site.swarm.every(0.2, lambda r=robot, c=camera: self._look(r, c))
                self.site.run(0.03)

    def _look(self, robot, camera):
        view = self.views[camera] if robot == 'robot_3' else MISS
        age_s = self.rear_age_s if (robot, camera) == ('robot_3', 'rear') else 0.03
        if view is not None:
            self.site.believe(robot, door(1 - view), f'door@{camera}', age_s)

    def show(self, seconds, front, rear):
        """Return the answers that the subscriber of robot_1 held meanwhile, without repetitions."""
        self.views = {'front': front, 'rear': rear}
        first = max(0, len(self.site.published()) - 1)
        self.site.run(seconds)
        held = [
            x.choice if x.status is Status.DECIDED else '' for x in self.site.published()[first:]
        ]
        return [answer for n, answer in enumerate(held) if held[n - 1 : n] != [answer]]

    @property
    def reason(self):
        return self.site.published()[-1].reason


@LEVELS
def test_miss_of_one_camera_never_replaces_the_sighting_of_another(level):
    cell = Cell(level, same_place='true' if level == 'agreed' else 'false')
    assert cell.show(3, MISS, MISS)[-1] == 'absent'
    assert cell.show(1, MISS, SURE)[-1] == 'present'
    assert cell.show(6, MISS, SURE) == ['present']
    assert cell.show(3, MISS, MISS)[-1] == 'absent'


def test_weak_sightings_of_two_cameras_add_up():
    cell = Cell()
    assert cell.show(3, MISS, 0.8)[-1] == ''
    assert cell.show(1, 0.8, 0.8)[-1] == 'present'


def test_camera_that_never_started_prevents_absent_but_not_present():
    cell = Cell()
    assert 'absent' not in cell.show(12, MISS, None)
    assert 'robot_3 (camera rear is silent)' in cell.reason
    assert cell.site.swarm.status('robot_3').status.sees == 'camera rear is silent'
    assert cell.show(1, SURE, None)[-1] == 'present'
    assert cell.show(2, MISS, None) == ['present', '']
    assert cell.show(3, MISS, MISS)[-1] == 'absent'
    assert cell.site.swarm.status('robot_3').status.sees == 'yes'


@pytest.mark.parametrize(
    ('cause', 'words'),
    [('death', 'rear is silent'), ('report', 'rear, it is dark'), ('clock', 'rear, stamps of')],
)
def test_absent_expires_with_the_oldest_camera_and_the_reason_names_it(cause, words):
    cell = Cell()
    cell.show(3, MISS, MISS)
    if cause == 'report':
        cell.site.swarm.world.put('robot_3', InferenceUpdate('door@rear', 'it is dark: why'))
        cell.site.swarm.world.put('robot_3', InferenceUpdate('door@front', ''))
    cell.rear_age_s = 60
    assert cell.show(5.5, MISS, MISS if cause == 'clock' else None) == ['absent', '']
    assert f'robot_3 (camera {words}' in cell.reason


def test_camera_that_dies_during_a_sighting_does_not_interrupt_that_of_another():
    cell = Cell()
    cell.show(3, SURE, SURE)
    assert cell.show(10, SURE, None) == ['present']


def test_robot_with_a_dead_camera_does_not_block_a_majority():
    cell = Cell(same_place='true')
    cell.show(3, SURE, None)
    assert cell.show(6, MISS, None)[-1] == 'absent'


def test_belief_is_as_old_as_the_images_that_it_needs():
    shared, _ = shared_subjects(['door@front', 'door@rear'])['door']
    policy = policy_from('door', SubjectSettings(labels=('absent', 'present'), fusion='any'), 3)

    def combined(camera, probability, now_s):
        belief = BeliefSeen('door', 0, door(1 - probability), 0)
        return shared.combine(camera, belief, policy, now_s * SECOND)

    assert combined('rear', 0.08, 0) is None
    # The user's own publisher does not replace a camera.
    assert combined('', MISS, 0) is None
    absent = combined('front', MISS, 2)
    assert absent.age_ns == 2 * SECOND
    assert absent.log_likelihood == pytest.approx((0, math.log(0.08 / 0.92)))
    assert combined('front', SURE, 3).age_ns == 0
    assert combined('rear', MISS, 4).age_ns == SECOND
