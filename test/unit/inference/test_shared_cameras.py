"""Several cameras on one topic, and one camera for several robots in swarm.yaml."""

import pytest

from swarm_consensus.core.ros.sensor_reader import PublisherTurns
from swarm_consensus.core.settings.swarm_checks import doubtful_settings, mistaken_settings
from swarm_consensus.core.settings.swarm_file import load_swarm


def times_with_several(senders, has_ids):
    """Return when several publishers are found; each sender is (start_s, end_s, rate_hz)."""
    messages = sorted(
        (start_s + number / rate_hz, publisher, number + 1)
        for publisher, (start_s, end_s, rate_hz) in enumerate(senders)
        for number in range(round((end_s - start_s) * rate_hz))
    )
    turns = PublisherTurns()
    found = []
    for time_s, publisher, sequence in messages:
        turns.on_message(publisher if has_ids else None, sequence, time_s)
        if turns.are_several(time_s):
            found.append(time_s)
    return found


@pytest.mark.parametrize('has_ids', [False, True])
@pytest.mark.parametrize('rate_hz', [1, 10, 30])
def test_two_cameras_are_found_while_both_send(rate_hz, has_ids):
    found = times_with_several([(0, 30, 10), (5, 15, rate_hz)], has_ids)
    assert 7 < found[0] <= 8.1 and 15 < found[-1] <= 18.1


@pytest.mark.parametrize('has_ids', [False, True])
def test_restarts_of_a_driver_are_one_camera(has_ids):
    assert not times_with_several([(0, 10, 10), (8.5, 20, 10), (20, 30, 10)], has_ids)
    assert not times_with_several([(0, 2.5, 10), (2.5, 5, 10), (5, 10, 10)], has_ids)


def swarm(directory, entry, subject='{detect: person}', more=''):
    (directory / 'm.onnx').touch()
    file = directory / 'swarm.yaml'
    entry = f'{{model: m.onnx, subject: s, {entry}}}'
    file.write_text(
        f'swarm: w\nrobots: 2\ninference: [{entry}]\nsubjects: {{s: {subject}}}\n{more}'
    )
    return load_swarm(file)


def test_absolute_topic_of_several_robots_is_a_mistake_for_a_detector(tmp_path):
    (mistake,) = mistaken_settings(swarm(tmp_path, 'topic: /camera'))
    assert mistake.startswith('robot_1, robot_2 answer "s" from the same topic /camera')
    classifier = swarm(tmp_path, 'topic: /camera', '{labels: [a, b]}')
    assert not mistaken_settings(classifier)
    assert any('same topic /camera' in each for each in doubtful_settings(classifier))


def test_topics_in_the_namespace_or_on_separate_graphs_are_separate_cameras(tmp_path):
    assert not mistaken_settings(swarm(tmp_path, 'topic: camera, rotate: 90'))
    private = swarm(tmp_path, 'topic: /camera', more='network: {link: private}')
    assert not mistaken_settings(private)
