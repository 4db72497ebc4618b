"""What a subscriber gets from sensors, in virtual time."""

import pytest
from swarm_testing.watched_door import Site, door

from swarm_consensus.core.decide.beliefs.messages import BeliefSeen, InferenceUpdate
from swarm_consensus.core.decide.values.estimates import METRES_PER_DEGREE, parse_estimates
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.radio.wire.hashes import numbers_hash
from swarm_consensus.core.settings.problems import SwarmFileError

PLACE = 'numbers: [latitude, longitude], tolerance: 5'


def measure(site, names, row_of, subject='door'):
    """Let each robot measure at 5 Hz, unless its row is None."""

    def put():
        for robot in site.robots:
            if row := row_of(robot):
                site.swarm.world.put(robot, BeliefSeen(subject, numbers_hash(names), row, 0))

    site.swarm.every(0.2, put)


@pytest.mark.parametrize('level', ['fused', 'agreed', 'committed'])
@pytest.mark.parametrize(('error_m', 'status'), [(1.7, Status.DECIDED), (4, Status.LOW_CONFIDENCE)])
def test_tolerance_of_a_place_is_in_metres_also_at_the_date_line(level, error_m, status):
    site = Site(f'{PLACE}, level: {level}', labels='')
    degrees = error_m / METRES_PER_DEGREE
    longitudes = dict(zip(site.robots, (179.999999, -179.999999, 180.0), strict=True))
    measure(site, ['latitude', 'longitude'], lambda x: (60.0, longitudes[x], degrees, 2 * degrees))
    site.run(3)
    answer = site.read()
    assert answer.status is status
    assert abs(parse_estimates(answer.choice)[1].value) == pytest.approx(180, abs=1e-5)
    assert status is Status.DECIDED or 'the tolerance is 5 m' in answer.reason


def test_tolerance_in_degrees_is_refused():
    with pytest.raises(SwarmFileError, match='in metres for latitude; 0.0001 degrees are 11.1 m'):
        Site(PLACE.replace('5', '0.0001'), labels='')


def test_reason_names_only_the_sensor_of_its_subject():
    site = Site(
        'numbers: [height], tolerance: 1}\n  heading: {numbers: [yaw], tolerance: 1', labels=''
    )
    rows = dict.fromkeys(site.robots, (1.0, 0.1))
    measure(site, ['height'], rows.get)
    updates = [InferenceUpdate('heading', 'no messages on imu')]
    site.swarm.every(1, lambda: [site.swarm.world.put('robot_2', each) for each in updates])
    site.run(2)
    rows.clear()
    site.run(8)
    assert 'robot_2' in site.read().reason and 'imu' not in site.read().reason
    updates.append(InferenceUpdate('door', '', idle='nothing is in range'))
    site.run(3)
    assert 'robot_2 (nothing is in range)' in site.read().reason
    updates[-1] = InferenceUpdate('door', '')
    site.run(3)
    assert 'in range' not in site.read().reason


BUMPER = 'measurements: [{name: bumper, subject: door, topic: bumper, accuracy: 0.99}]\n'


def watched(site, views):
    def put():
        for robot in site.robots:
            for source, probability in views.items():
                if probability:
                    site.believe(robot, door(1 - probability), source)

    site.swarm.every(0.2, put)

    def answer_after(seconds, *probabilities):
        views.update(zip(views, probabilities, strict=True))
        site.run(seconds)
        answer = site.read()
        return answer.choice if answer and answer.status is Status.DECIDED else ''

    return answer_after


def test_bumper_counts_as_another_camera_of_a_detector():
    nodes = BUMPER + 'detections: [{name: front, topic: a}]'
    site = Site('detect: person', labels='', nodes=nodes)
    answer_after = watched(site, dict.fromkeys(['door@front', 'door@bumper']))
    assert answer_after(3, 0.03, None) == ''
    assert answer_after(3, 0.03, 0.01) == 'absent'
    assert answer_after(1, 0.03, 0.99) == 'present'
    assert answer_after(8, None, 0.01) == ''


def test_topic_and_classifier_of_one_robot_are_fused_and_do_not_take_turns(tmp_path):
    (tmp_path / 'door.onnx').touch()
    nodes = BUMPER + f'inference: [{{subject: door, model: {tmp_path / "door.onnx"}}}]'
    site = Site('correlation: 0', nodes=nodes)
    answer_after = watched(site, dict.fromkeys(['door', 'door@bumper']))
    assert answer_after(3, 0.3, None) == 'open'
    assert answer_after(3, 0.3, 0.99) == 'closed'
    changes = len(site.published())
    assert answer_after(5, 0.3, 0.99) == 'closed' and len(site.published()) == changes
    assert answer_after(5, 0.3, None) == 'open'
