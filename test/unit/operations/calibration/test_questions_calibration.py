"""`swarm calibrate` for subjects with `detect` and `select`."""

from pathlib import Path

import numpy as np
from PIL import Image
import pytest
from scipy.special import expit
from swarm_testing.onnx_models import mean_colour_model
from swarm_testing.presence import colour_detector, scene

from swarm_consensus.cli.main import main
from swarm_consensus.core.settings.swarm_file import load_swarm

FILE = Path('swarm.yaml')


@pytest.fixture(autouse=True)
def directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    colour_detector(Path('yolo.onnx'))


def save(label, number, image):
    Path('photos', label).mkdir(parents=True, exist_ok=True)
    Image.fromarray(image).save(f'photos/{label}/{number}.png')


def photograph(present=120):
    """Write images on which the detector is timid: about 0.02 without an object, 0.27 with one."""
    random = np.random.default_rng(1)
    for label, count, mean in (('absent', 120, -4.0), ('present', present, -1.0)):
        for number in range(count):
            save(label, number, scene(random, expit(random.normal(mean, 0.6))))


def calibrate(capsys, *options):
    capsys.readouterr()
    assert main(['calibrate', str(FILE), *options]) == 0
    return capsys.readouterr().out.replace('\n', ' ')


def fitted():
    return load_swarm(FILE).robots[0].inference[0].parameters


@pytest.mark.parametrize('same_place', ['false', 'true'])
def test_detector_of_init_gets_a_sighting_score_and_a_guarantee(same_place, capsys):
    assert main(['init', '--model', 'yolo.onnx', '--detect', 'person']) == 0
    FILE.write_text(FILE.read_text().replace('same_place: false', f'same_place: {same_place}'))
    photograph()
    save('absent', 'dark', np.zeros((64, 64, 3), np.uint8))
    output = calibrate(capsys, 'photos', '--right', '85%', '--write')
    assert 'Guarantee' in output and 'Missed: ' in output and 'dark.png' in output
    assert 'all figures are for one robot' in output
    assert 0.08 < fitted()['sighting_score'] < 0.27
    assert fitted().keys().isdisjoint({'temperature', 'prior', 'absent_after'})
    # Images cannot justify a lower confidence, with which a short miss would give `absent`.
    assert load_swarm(FILE).subjects['thing']['confidence'] >= 0.9


def test_detector_of_two_subjects_keeps_its_keys(capsys):
    subjects = 'subjects: {a: {detect: car}, b: {detect: person}}'
    FILE.write_text(f'swarm: w\nrobots: 2\ninference: [{{model: yolo.onnx}}]\n{subjects}')
    photograph()
    assert 'answers several subjects' in calibrate(capsys, 'photos', '--subject', 'b', '--write')
    assert fitted()['sighting_score'] == 0.5


def test_check_says_that_the_keys_of_a_classifier_do_nothing_on_a_detector(capsys):
    entry = '{model: yolo.onnx, temperature: 0.4, prior: [0.8, 0.2]}'
    FILE.write_text(f'swarm: w\nrobots: 3\ninference: [{entry}]\nsubjects: {{a: {{detect: car}}}}')
    assert main(['check', str(FILE)]) == 0
    warnings = capsys.readouterr().err
    for key in ('temperature', 'prior'):
        assert warnings.count(f'`{key}` has no effect on a detector with `detect`; remove it') == 1


def test_images_with_too_few_sightings_are_refused(capsys):
    assert main(['init', '--model', 'yolo.onnx', '--detect', 'person']) == 0
    photograph(present=3)
    assert main(['calibrate', str(FILE), 'photos', '--right', '85%']) == 2
    assert 'too few things are "present"' in capsys.readouterr().err


def test_beliefs_from_different_places_are_fused_as_they_are(capsys):
    assert main(['init', '--model', 'yolo.onnx', '--detect', 'person']) == 0
    truth = np.arange(150) % 2
    logits = np.tile([3.0, 0.0], (150, 3, 1))
    logits[truth == 1, 0] = (0.0, 3.0)
    np.savez('run.npz', logits=logits, truth=truth)
    output = calibrate(capsys, 'run.npz', '--right', '90%', '--write')
    assert 'Missed: 0 of' in output and 'are right, for 3 robots' in output
    assert fitted().keys().isdisjoint({'temperature', 'sighting_score'})


def test_temperature_of_select_is_fitted_to_the_summed_answers(capsys):
    mean_colour_model(Path('m.onnx'), [1, 3, 4, 4])
    options = '--model m.onnx --labels red,green,blue --select red --normalisation unit --robots 1'
    assert main(['init', *options.split()]) == 0
    random = np.random.default_rng(2)
    for number in range(600):
        colour = random.integers(0, 256, 3)
        # The truth follows the model's logits at a temperature of 3.
        shares = np.exp(10 * colour / 255 / 3)
        label = 'red' if random.random() < shares[0] / shares.sum() else 'other'
        save(label, number, np.full((4, 4, 3), colour, np.uint8))
    calibrate(capsys, 'photos', '--write')
    assert fitted()['temperature'] == pytest.approx(3.0, rel=0.3)
