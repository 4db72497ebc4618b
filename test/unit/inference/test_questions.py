"""Subjects with `detect` and `select`, from swarm.yaml to the beliefs of `swarm check`."""

from pathlib import Path
import re

import numpy as np
from PIL import Image
import pytest
from swarm_testing.onnx_models import UNIT_PIXELS, answering_model
from swarm_testing.presence import colour_detector, scene

from swarm_consensus.cli._support.models import slow_model_warnings
from swarm_consensus.cli.main import main
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.inference.camera_check import CameraCheck, CameraFault
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.likelihood import rule_for
from swarm_consensus.inference.loading import load
from swarm_consensus.inference.pixels import pixels_of
from swarm_consensus.inference.pushed.measure import checked_model
from swarm_consensus.inference.pushed.offers import FileOffer
from swarm_consensus.inference.settings import INFERENCE_PARAMETERS
from swarm_consensus.inference.spec import Color, spec_from
from swarm_consensus.inference.subjects.questions import has_subject_labels

FILE = Path('swarm.yaml')
DETECTOR = '{model: yolo.onnx}'
CLASSIFIER = '{model: pets.onnx, subject: s}'
PETS = ('tabby, tabby cat', 'lynx', 'pug', 'crane', 'crane')
SHARES = np.array([0.3, 0.25, 0.35, 0.06, 0.04])


@pytest.fixture(autouse=True)
def directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    colour_detector(Path('yolo.onnx'))
    logits = {'y': np.log(SHARES[None]).astype(np.float32)}
    answering_model(
        Path('pets.onnx'),
        [1, 3, 8, 8],
        logits,
        {'names': str(dict(enumerate(PETS))), **UNIT_PIXELS},
    )
    Image.fromarray(scene(np.random.default_rng(0), person=0.92)).save('person.png')


def write(nodes, subjects, robots='3'):
    FILE.write_text(f'swarm: w\nrobots: {robots}\ninference: [{nodes}]\nsubjects: {{{subjects}}}\n')
    return FILE


def node_values(file, robot='robot_1'):
    defaults = {each.name: each.default for each in INFERENCE_PARAMETERS}
    return [defaults | dict(x.parameters) for x in compose(load_swarm(file), robot)[1:]]


def test_detect_becomes_an_ordinary_policy_that_needs_every_robot_for_absence():
    assert load_swarm(write(DETECTOR, 's: {detect: person}')).subjects['s'] == {
        'labels': ['absent', 'present'],
        'fusion': 'any',
        'quorum': 'all',
        'on_deadline': 'give_up',
    }


@pytest.mark.parametrize(
    ('keys', 'expected'),
    [
        ('', {'fusion': 'any', 'quorum': '3'}),
        ('same_place: true', {'fusion': 'any', 'quorum': '2'}),
        ('same_place: true, quorum: majority', {'fusion': 'any', 'quorum': '2'}),
        ('fusion: median, level: agreed', {'fusion': 'median', 'quorum': '2'}),
        ('quorum: 1, expires_after: 9', {'quorum': '1', 'expires_after': 9.0}),
        ('revise: never', {'revise': 'never', 'expires_after': None}),
    ],
)
def test_defaults_count_the_robots_with_a_detector_and_yield_to_the_file(keys, expected):
    robots = '[a, b, c, {name: d, inference: []}]'
    policy = load_swarm(write(DETECTOR, f's: {{detect: person, {keys}}}', robots)).subjects['s']
    assert {key: policy.get(key) for key in expected} == expected


def test_detector_without_a_subject_answers_those_that_no_other_entry_names():
    subjects = 'a: {detect: person}, b: {detect: [car, person]}, c: {detect: car}'
    file = write(f'{{model: yolo.onnx, subject: c/rear}}, {DETECTOR}', subjects)
    rear, rest = node_values(file)
    assert (rear['task'], rear['detect']) == ('detection', ['c/rear=car'])
    assert rest['detect'] == ['a=person', 'b=car', 'b=person']
    guest = load_swarm(file).source.common.nodes['inference'][1]
    assert guest.settings['detect'].value == rest['detect']


@pytest.mark.parametrize(
    ('nodes', 'subject', 'message'),
    [
        (DETECTOR, 'detect: persn', "'s' has 'persn', which is not a label of the model; did you"),
        (DETECTOR, 'detect: person, labels: [a, b]', 'detect cannot be given together with `lab'),
        (DETECTOR, 'detect: person, level: agreed', 'it needs `same_place`'),
        (DETECTOR, 'detect: person, same_place: false, fusion: linear', 'contradicts `fusion'),
        ('', 'detect: person', 'needs a detector under `inference`'),
        (f'{DETECTOR}, {DETECTOR}', 'detect: car', 'would count twice'),
        ('{model: yolo.onnx, subject_from: frame_id}', 'detect: car', 'subject_from is not for'),
        ('{model: yolo.onnx, detect: car}', 'detect: car', 'follows from `subjects.<name>.detect`'),
        ('{model: pets.onnx, subject: s, task: classification}', 'detect: pug', 'use `select`'),
        (CLASSIFIER, 'select: pug, same_place: true', 'same_place has no effect without `detect`'),
        (CLASSIFIER, 'select: [lynks]', "did you mean 'lynx'?"),
        (CLASSIFIER, 'select: {a: pug, b: [lynx, pug]}', "select has 'pug' twice"),
        (CLASSIFIER, 'select: {other: pug}', 'the answer for all other labels'),
        (CLASSIFIER, 'select: {a: []}', 'select.a must be a label of the model, or a list'),
        ('{model: pets.onnx, subject: s, prior: [1, 2]}', 'select: pug', '2 values for 5 labels'),
    ],
)
def test_check_names_the_mistake(nodes, subject, message, capsys):
    assert main(['check', str(write(nodes, f's: {{{subject}}}'))]) == 2
    errors = capsys.readouterr().err
    assert message in errors
    assert errors.endswith('1 problem\n')


@pytest.mark.parametrize(
    ('nodes', 'subject'),
    [
        (DETECTOR, 'detect: person'),
        ('{model: pets.onnx, subject: s/left}', 'select: pug, correlation: 0.9'),
    ],
)
def test_check_warns_of_a_model_that_is_slower_than_its_beliefs_last(nodes, subject, capsys):
    assert main(['check', str(write(nodes, f's: {{{subject}, evidence_age_max: 1.0e-7}}'))]) == 0
    (warning,) = (line for line in capsys.readouterr().err.splitlines() if 'model takes' in line)
    assert warning.startswith('robot_1/inference_node, robot_2/inference_node')
    assert "beliefs about 's' expire after 1e-07 s, so they would never count" in warning


@pytest.mark.parametrize(
    ('keys', 'run_time_s', 'expected'),
    [
        ('', 1.5, ''),
        ('', 1.6, 'only part of the time.*evidence_age_max` to at least 4 s'),
        ('', 3.1, 'never count.*at least 8 s'),
        ('evidence_age_max: 8', 2.6, ''),
        ('evidence_age_max: 8, expires_after: 5', 2.6, 'after 5 s.*`expires_after` above it'),
        ('revise: never', 2.9, ''),
        ('revise: never', 3.1, 'never count.*evidence_age_max` to at least 4 s'),
        ('revise: never, level: fused', 1.6, 'only part of the time'),
        ('revise: never, evidence_age_max: 0', 99.0, ''),
    ],
)
def test_belief_must_last_until_the_next_unless_the_decision_is_final(keys, run_time_s, expected):
    swarm = load_swarm(write(DETECTOR, f's: {{detect: person, {keys}}}'))
    run_times_s = {'robot_2/inference_node': run_time_s}
    warnings = slow_model_warnings(swarm, compose(swarm), run_times_s)
    assert len(warnings) == bool(expected)
    assert re.search(expected, ''.join(warnings))


def test_select_sums_probabilities_after_temperature_and_prior_and_before_the_floor():
    prior = np.array([1.0, 2.0, 3.0, 4.0, 5.0])
    node = f'{{model: pets.onnx, subject: s, prior: {prior.tolist()}}}'
    file = write(node, 's: {select: {cat: [tabby, lynx], dog: pug}}')
    assert load_swarm(file).subjects['s'] == {'labels': ['cat', 'dog', 'other']}
    model = load(spec_from(*node_values(file)))
    shares = np.sqrt(SHARES) / prior
    expected = np.array([shares[:2].sum(), shares[2], shares[3:].sum()]) / shares.sum()
    # Each label of `other` is below this floor, and their sum is above it.
    beliefs = rule_for(model.spec, temperature=2.0, floor=np.log(0.08)).apply(model.run())
    np.testing.assert_allclose(np.exp(beliefs), expected, rtol=1e-5)


@pytest.mark.parametrize(
    ('nodes', 'subject', 'labels'),
    [(DETECTOR, 'detect: person', ['cow', 'car']), (CLASSIFIER, 'select: pug', [*'abcde'])],
)
def test_pushed_file_keeps_the_answers_and_must_have_the_asked_label(nodes, subject, labels):
    (values,) = node_values(write(nodes, f's: {{{subject}}}'))
    assert not has_subject_labels(values)
    with pytest.raises(ModelError, match='not a label of the model'):
        checked_model(values | FileOffer(labels=tuple(labels)).overrides(), [])
    labels = (*labels[:-1], subject.split()[-1])
    pushed, _ = checked_model(values | FileOffer(labels=labels).overrides(), [])
    assert list(pushed.spec.answers) == load_swarm(FILE).subjects['s']['labels']


@pytest.mark.parametrize(
    ('options', 'seen'),
    [
        ('--model yolo.onnx --detect person --subject intruder', '0.98 present for intruder'),
        ('--model yolo.onnx --detect car', 'absent for thing'),
        ('--model pets.onnx --select pug,lynx', 'among pug, lynx, other'),
        ('--model pets.onnx --labels a,b,c,d,e --select e', 'among e, other'),
    ],
)
def test_file_of_init_answers_the_question(options, seen, capsys):
    assert main(['init', *options.split()]) == 0
    assert main(['check', str(FILE), '--picture', 'person.png']) == 0
    assert seen in capsys.readouterr().out


@pytest.mark.parametrize(('rotate', 'box'), [(0, '18, 10 to 22, 14'), (90, '10, 42 to 14, 46')])
def test_check_rotates_its_picture_and_gives_boxes_in_the_original(rotate, box, capsys):
    write(f'{{model: yolo.onnx, rotate: {rotate}}}', 's: {detect: person}')
    assert main(['check', str(FILE), '--picture', 'person.png']) == 0
    assert f'person, pixels {box}' in capsys.readouterr().out


def test_lines_that_init_offers_for_a_detector_are_valid(capsys):
    assert main(['init', '--model', 'yolo.onnx']) == 0
    assert 'enable `detect`' in capsys.readouterr().out
    FILE.write_text(FILE.read_text().replace('#subjects:\n#', 'subjects:\n'))
    assert node_values(FILE)[0]['detect'] == ['intruder=person']


@pytest.mark.parametrize('image', [np.full((64, 64), 128, np.uint8), np.zeros((64, 64), np.uint16)])
def test_plain_image_is_blind_only_for_a_subject_with_detect(image):
    pixels = pixels_of(image[..., None], Color.GRAY)
    assert CameraCheck().check(pixels, 0.0) is None
    assert CameraCheck(needs_detail=True).check(pixels, 0.0) is CameraFault.FEATURELESS
