"""A regression's outputs become a measurement unchanged, or are refused with the cause."""

import math
from pathlib import Path

import numpy as np
from PIL import Image
import pytest
from swarm_testing.onnx_models import UNIT_PIXELS, answering_model

from swarm_consensus.cli.main import main
from swarm_consensus.inference.errors import InvalidOutputError, NonFiniteOutputError
from swarm_consensus.inference.regression import Regressor
from swarm_consensus.inference.spec import spec_from

NUMBERS = '{numbers: [x, y], tolerance: 0.5}'


@pytest.fixture(autouse=True)
def directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write_model(**outputs):
    arrays = {name: np.array([row], np.float32) for name, row in outputs.items()}
    answering_model(Path('m.onnx'), [1, 3, 8, 8], arrays, UNIT_PIXELS)


def measure(outputs=None, **parameters):
    values = {'task': 'regression', 'input': 'image', 'model': 'm.onnx', 'labels': []}
    model = Regressor(spec_from({**values, 'numbers': ['x', 'y'], **parameters}))
    return model.measure(outputs or model.run())


def check(keys, subject=NUMBERS, *options):
    entry = f'{{model: m.onnx, subject: s, {keys}}}'
    Path('s.yaml').write_text(
        f'swarm: w\nrobots: 3\ninference: [{entry}]\nsubjects:\n  s: {subject}'
    )
    return main(['check', 's.yaml', *options])


@pytest.mark.parametrize(
    ('source', 'row'),
    [
        ('deviations', [0.5, 2]),
        ('variances', [0.25, 4]),
        ('log_deviations', np.log([0.5, 2])),
        ('log_variances', np.log([0.25, 4])),
    ],
)
def test_deviations_come_from_the_second_half_or_from_another_output(source, row):
    write_model(out=[-3.5, 40.5, *row])
    paired = measure(deviation_from=source)
    write_model(spread=row, out=[-3.5, 40.5])
    assert measure(deviation_from=source, deviation_output='spread') == paired
    assert paired.values == [-3.5, 40.5]
    assert paired.deviations == pytest.approx([0.5, 2])


@pytest.mark.parametrize(
    ('row', 'source', 'message'),
    [
        ([1, math.nan, 1, 1], 'deviations', 'nan for y'),
        ([1, 1, math.inf, 1], 'deviations', 'inf for the deviation of x'),
        ([1, 1, 1, -2], 'variances', '-2 among its variances'),
        ([1, 1, 1, 1e4], 'log_variances', 'the deviation of y is inf'),
        ([1e13, 1, 1, 1], 'deviations', 'x is 1e\\+13'),
    ],
)
def test_invalid_output_is_refused_with_its_cause(row, source, message):
    write_model(out=[1, 1, 1, 1])
    with pytest.raises((InvalidOutputError, NonFiniteOutputError), match=message):
        measure([np.array(row, float)], deviation_from=source)


@pytest.mark.parametrize(
    ('keys', 'subject', 'message'),
    [
        ('task: regression', NUMBERS, 'deviation is missing'),
        ('task: regression, deviation: [1, 2, 3]', NUMBERS, '3 values for 2 numbers'),
        ('task: regression, deviation: 1, deviation_from: variances', NUMBERS, 'both set'),
        ('task: regression, deviation_from: variances', NUMBERS, 'length 2, but must have 4'),
        ('task: regression, deviation_from: variances, deviation_output: v', NUMBERS, 'has out'),
        ('task: regression, deviation: 1', '{numbers: [x], tolerance: 1}', 'must have 1'),
        ('task: regression, deviation: 1, temperature: 2', NUMBERS, 'temperature has no effect'),
        ('task: regression, deviation: 1', '{labels: [a, b]}', 'has no `numbers`'),
        ('', NUMBERS, 'a classifier gives labels'),
        ('deviation: 1', '{labels: [a, b]}', 'deviation is for regressions'),
    ],
)
def test_check_verifies_the_model_against_the_subject(keys, subject, message, capsys):
    write_model(out=[-3, 40])
    assert check(keys, subject) == 2
    errors = capsys.readouterr().err
    assert message in errors
    assert errors.endswith('1 problem\n')


def test_check_shows_the_measurement_and_warns_of_a_softmax(capsys):
    write_model(out=[0.25, 0.75])
    Image.new('RGB', (8, 8)).save('a.png')
    assert check('task: regression, deviation: [0.1, 2]', NUMBERS, '--picture', 'a.png') == 0
    output = capsys.readouterr()
    assert 'sees x = 0.25, deviation 0.1\n    sees y = 0.75, deviation 2' in output.out
    assert 'may be a classifier' in output.err
