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
from swarm_consensus.inference.likelihood import LikelihoodRule
from swarm_consensus.inference.spec import OutputKind
from swarm_consensus.operations.calibration.presence import fit_presence

FILE = Path('swarm.yaml')


@pytest.fixture(autouse=True)
def directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    colour_detector(Path('yolo.onnx'))


def save(label, number, image):
    Path('photos', label).mkdir(parents=True, exist_ok=True)
    Image.fromarray(image).save(f'photos/{label}/{number}.png')


def photograph(present=120):
    """Write images on which the detector is too timid: an even chance is at a score of 0.27."""
    random = np.random.default_rng(1)
    for label, count, mean in (('absent', 120, -2.0), ('present', present, 0.0)):
        for number in range(count):
            save(label, number, scene(random, expit(random.normal(mean, 0.6))))


def calibrate(capsys, *options):
    capsys.readouterr()
    assert main(['calibrate', str(FILE), *options]) == 0
    return capsys.readouterr().out.replace('\n', ' ')


def fitted():
    return load_swarm(FILE).robots[0].inference[0].parameters


def test_fit_recovers_the_likelihood_ratio_whatever_the_share_of_sightings():
    random = np.random.default_rng(0)
    truth = (random.random(20_000) < 0.1).astype(np.intp)
    # The log-likelihood ratio of these two normal distributions is 2 x + 2.
    odds = random.normal(2.0 * truth - 2.0, 1.0)
    fit = fit_presence(np.column_stack([0 * odds, odds]), truth)
    rule = LikelihoodRule(OutputKind.LOGITS, **fit)
    beliefs = rule.from_logits(np.array([[0.0, -1.0], [0.0, 0.0]]))
    assert beliefs[:, 1] - beliefs[:, 0] == pytest.approx([0.0, 2.0], abs=0.15)


@pytest.mark.parametrize('same_place', ['false', 'true'])
def test_detector_of_init_gets_a_temperature_a_prior_and_a_guarantee(same_place, capsys):
    assert main(['init', '--model', 'yolo.onnx', '--detect', 'person']) == 0
    FILE.write_text(FILE.read_text().replace('same_place: false', f'same_place: {same_place}'))
    photograph()
    save('absent', 'dark', np.zeros((64, 64, 3), np.uint8))
    output = calibrate(capsys, 'photos', '--right', '85%', '--write')
    assert 'Guarantee' in output and 'Missed: ' in output and 'dark.png' in output
    assert ('all figures are for one robot' in output) == (same_place == 'false')
    rule = LikelihoodRule(OutputKind.LOGITS, **{x: fitted()[x] for x in ('temperature', 'prior')})
    assert np.exp(rule.from_logits(np.array([0.0, 0.0])))[1] > 0.9
    # Equal images must not count as independent views.
    correlation = load_swarm(FILE).subjects['thing'].get('correlation')
    assert correlation is None if same_place == 'false' else correlation > 0.8


def test_detector_of_two_subjects_keeps_its_temperature(capsys):
    subjects = 'subjects: {a: {detect: car}, b: {detect: person}}'
    FILE.write_text(f'swarm: w\nrobots: 2\ninference: [{{model: yolo.onnx}}]\n{subjects}')
    photograph()
    assert 'answers several subjects' in calibrate(capsys, 'photos', '--subject', 'b', '--write')
    assert fitted()['temperature'] == 1.0 and 'prior' not in fitted()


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
    assert 'temperature' not in fitted()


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
