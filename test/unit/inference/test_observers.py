"""Whose evidence shows that nothing is there, with `fusion: any`, in virtual time."""

import json

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.simulation.robot_settings import settings_of

MODEL = 'package://swarm_consensus/models/object_detector.onnx'


def answer(subject, keys, absent_by_robot):
    """Return the answer of four robots, of which `a` and `b` have a detector for the subject."""
    detector = [{'model': MODEL, 'topic': 'image', 'subject': subject}]
    robots = [{'name': name, 'inference': detector if name in 'ab' else []} for name in 'abcd']
    file = {'swarm': 'w', 'robots': robots, 'subjects': {'barrel': {'detect': 'barrel', **keys}}}
    swarm = VirtualSwarm.of_settings(settings_of(parse_swarm(json.dumps(file), 'swarm.yaml')), 1)
    swarm.elect()
    for _ in range(5):
        for robot, absent in absent_by_robot.items():
            swarm.believe(robot, absent, 1 - absent, subject=subject)
        swarm.run(0.3)
    return {each.choice for each in swarm.decisions('a') if each.status is Status.DECIDED}


@pytest.mark.parametrize(
    ('subject', 'keys', 'seeing', 'expected'),
    [
        ('barrel', {}, 'ab', {'absent'}),
        ('barrel', {}, 'acd', set()),
        ('barrel', {'level': 'fused'}, 'acd', set()),
        ('barrel/front', {}, 'acd', set()),
        ('barrel', {'quorum': 1}, 'a', {'absent'}),
        ('barrel', {'quorum': 1}, 'c', set()),
        ('barrel', {'quorum': 3}, 'abc', {'absent'}),
        ('barrel', {'quorum': 3}, 'acd', set()),
    ],
)
def test_other_publishers_do_not_replace_a_blind_detector(subject, keys, seeing, expected):
    assert answer(subject, keys, dict.fromkeys(seeing, 0.99)) == expected


def test_sighting_of_another_publisher_counts():
    assert answer('barrel', {}, {'c': 0.01}) == {'present'}
