"""The keys `zone` and `image_zone` in swarm.yaml."""

from pathlib import Path

import numpy as np
from PIL import Image
import pytest
from swarm_testing.presence import colour_detector, scene

from swarm_consensus.cli.main import main
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.simulation.robot_settings import settings_of

SQUARE = '[[4, 1], [7, 1], [7, 3], [4, 3]]'
CORNER = '[[0, 0], [0.5, 0], [0.5, 0.3], [0, 0.3]]'


@pytest.fixture(autouse=True)
def directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    colour_detector(Path('m.onnx'))


def write(keys, robots=1, nodes='inference: [{model: m.onnx}]'):
    text = f'swarm: s\nrobots: {robots}\n{nodes}\nsubjects:\n  here: {{{keys}}}\n'
    Path('swarm.yaml').write_text(text)


def test_zone_needs_one_robot_and_no_majority():
    write(f'detect: person, zone: {SQUARE}', robots=3)
    swarm = load_swarm('swarm.yaml')
    (policy,) = settings_of(swarm)[0].config.policies
    assert (policy.quorum, policy.level.name, policy.expires_after_ns) == (1, 'FUSED', 3.5e9)
    assert policy.zone == (4, 1, 7, 1, 7, 3, 4, 3)
    assert swarm.robots[0].inference[0].parameters['zones'] == [
        'here=4.0 1.0 7.0 1.0 7.0 3.0 4.0 3.0'
    ]


@pytest.mark.parametrize(
    ('keys', 'said'),
    [
        ('zone: [4, 1, 7, 1, 7, 3]', 'must be a list of corners'),
        ('zone: kitchen', 'must be a list of corners'),
        ('zone: [[4, 1, 0], [7, 1, 0], [7, 3, 0]]', 'must be a list of corners'),
        ('zone: [[4, 1], [7, 1]]', 'needs at least 3'),
        ('zone: [[4, 1], [7, 3], [7, 1], [4, 3]]', 'crosses itself'),
        ('zone: [[1, 1], [2, 2], [3, 3]]', 'on one line'),
        ('zone: [[0, 0], [640, 0], [640, 480]]', 'use `image_zone`'),
        ('zone: [[0, 0], [x, 0], [1, 1]]', 'zone'),
        (f'zone: {SQUARE}, level: agreed', 'may omit the only robot'),
        (f'zone: {SQUARE}, fusion: linear', 'cell by cell'),
        (f'zone: {SQUARE}, same_place: true', 'leave out `same_place`'),
        (f'zone: {SQUARE}, image_zone: {CORNER}', 'use two subjects'),
        (f'image_zone: {SQUARE}', 'image_zone'),
    ],
)
def test_invalid_zone_is_refused(keys, said, capsys):
    write(f'detect: person, {keys}')
    assert main(['check', 'swarm.yaml']) == 2
    assert said in capsys.readouterr().err


@pytest.mark.parametrize(
    ('keys', 'options', 'said'),
    [
        (f'labels: [a, b], zone: {SQUARE}', {'nodes': ''}, 'needs `detect`'),
        (f'detect: person, zone: {SQUARE}', {'nodes': 'detections: [{topic: d}]'}, 'needs a model'),
        (f'detect: person, image_zone: {CORNER}', {'robots': 2}, 'the image of one camera'),
        (
            f'detect: person, image_zone: {CORNER}',
            {'nodes': 'inference: [{model: m.onnx, crop: [0.2, 0, 1, 1]}]'},
            'would not see all of the image_zone',
        ),
    ],
)
def test_zone_that_no_camera_could_answer_is_refused(keys, options, said, capsys):
    write(keys, **options)
    assert main(['check', 'swarm.yaml']) == 2
    assert said in capsys.readouterr().err


@pytest.mark.parametrize(
    ('polygon', 'answer'), [(CORNER, 'present'), ('[[0, 0.3], [1, 0.3], [1, 1], [0, 1]]', 'absent')]
)
def test_only_a_box_that_stands_in_the_image_zone_counts(polygon, answer, capsys):
    Image.fromarray(scene(np.random.default_rng(1), 0.9)).save('person.png')
    write(f'detect: person, image_zone: {polygon}')
    assert main(['check', 'swarm.yaml', '--picture', 'person.png']) == 0
    assert f'{answer} for here' in capsys.readouterr().out


def test_calibration_says_that_it_cannot_fit_a_zone(capsys):
    write(f'detect: person, zone: {SQUARE}')
    assert main(['calibrate', 'swarm.yaml', '.']) == 2
    assert 'has a `zone`' in capsys.readouterr().err
