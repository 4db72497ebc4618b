"""`swarm init` writes what the graph of a model shows, and assumes nothing."""

from __future__ import annotations

from collections.abc import Sequence
import io
import json
import math
from pathlib import Path
import re
import sys

import numpy as np
import onnx
from onnx import TensorProto, helper, numpy_helper
from PIL import Image
import pytest
from swarm_testing.onnx_models import answering_model, mean_colour_model, save_model, value

from swarm_consensus.cli.main import main
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.inference.compressed import decode_file
from swarm_consensus.inference.detection.boxes import grid_of
from swarm_consensus.inference.likelihood import LikelihoodRule
from swarm_consensus.inference.model import LoadedModel
from swarm_consensus.inference.node.validation import validate_inference
from swarm_consensus.inference.settings import INFERENCE_PARAMETERS
from swarm_consensus.inference.trial import HeldOut, score

RED = (200, 40, 40)
# The logit of `open` for a red image, with pixels from 0 to 1.
LOGIT = 4 * (RED[0] - RED[1]) / 255
TWO = [[0, 4], [4, 0], [0, 0]]
ONE = [[4], [-4], [0]]
# With a gain of 1, the outputs for noise would look like those of a Sigmoid.
GAIN = 4
MEAN = np.array([0.485, 0.456, 0.406])
STD = np.array([0.229, 0.224, 0.225])
UNSTATED = 'nothing states its normalisation'
UNIT = ('--normalisation', 'unit')

Capture = pytest.CaptureFixture[str]


@pytest.fixture(autouse=True)
def directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Image.new('RGB', (8, 8), RED).save('red.png')


def write_classifier(
    weights: object,
    last: Sequence[str] = ('Identity',),
    *,
    first: Sequence[tuple[str, object]] = (),
    shape: Sequence[int | str] | None = None,
) -> None:
    """
    Write m.onnx, which multiplies the mean colour by a matrix.

    :param last: the operators after that.
    :param first: the operators before it, each with a constant.
    :param shape: of the output.
    """
    matrix = np.array(weights, np.float32)
    shape = [1, matrix.shape[1]] if shape is None else shape
    steps = [(operator, np.float32(constant).reshape(-1, 1, 1)) for operator, constant in first]
    steps += [('GlobalAveragePool', None), ('Flatten', None), ('MatMul', matrix)]
    target = np.array([-1 if isinstance(axis, str) else axis for axis in shape], np.int64)
    steps += [(operator, target if operator == 'Reshape' else None) for operator in last]
    nodes = []
    constants = []
    for n, (operator, constant) in enumerate(steps):
        inputs = [f't{n}']
        if constant is not None:
            inputs.append(f'c{n}')
            constants.append(numpy_helper.from_array(constant, f'c{n}'))
        options = {'to': TensorProto.FLOAT} if operator == 'Cast' else {}
        nodes.append(helper.make_node(operator, inputs, [f't{n + 1}'], **options))
    ends = [value('t0', [1, 3, 8, 8])], [value(f't{len(steps)}', shape)]
    save_model(Path('m.onnx'), nodes, *ends, constants)


def init(*words: str, labels: str = 'closed,open') -> int:
    return main(['init', '--name', 'a', '--model', 'm.onnx', '--labels', labels, *words])


def loaded(**changes: object) -> LoadedModel:
    """Load the model as a node of swarm.yaml does, and give it red.png."""
    node = compose(load_swarm('swarm.yaml'))[1]
    values = {each.name: each.default for each in INFERENCE_PARAMETERS}
    model = LoadedModel(validate_inference({**values, **node.parameters, **changes}))
    model.preprocessor.write(decode_file(Path('red.png').read_bytes(), 1 << 20))
    return model


def logit_of_open(model: LoadedModel) -> float:
    closed, opened = LikelihoodRule(model.spec.output_kind).apply(model.run())
    return float(opened - closed)


def warnings_of_check(capsys: Capture, *words: str) -> str:
    capsys.readouterr()
    assert main(['check', 'swarm.yaml', *words]) == 0
    return capsys.readouterr().err


@pytest.mark.parametrize(
    ('weights', 'last', 'shape'),
    [
        (TWO, ['Identity'], None),
        (TWO, ['Softmax', 'Cast', 'Identity', 'Squeeze'], [2]),
        (TWO, ['LogSoftmax', 'Reshape'], [1, 2, 1, 1]),
        (TWO, ['Softmax', 'Log'], None),
        (TWO, ['Sigmoid'], None),
        (ONE, ['Sigmoid'], [1, 1]),
        (ONE, ['Sigmoid', 'Reshape'], [1]),
        (ONE, ['Sigmoid', 'Reshape'], ['n', 1]),
        (ONE, ['Sigmoid', 'Squeeze'], []),
    ],
)
def test_each_head_gives_the_probability_of_the_model(weights, last, shape) -> None:
    write_classifier(weights, last, shape=shape)
    assert init(*UNIT) == 0
    assert 'output_kind' not in Path('swarm.yaml').read_text()
    model = loaded()
    assert logit_of_open(model) == pytest.approx(LOGIT, abs=1e-3)
    batch = HeldOut(model.preprocessor.buffer.reshape(1, -1).copy(), np.array([1]))
    assert score(model, batch).loss == pytest.approx(math.log1p(math.exp(-LOGIT)), abs=1e-3)


def test_single_sigmoid_needs_no_setting_and_a_wrong_one_is_refused(capsys: Capture) -> None:
    write_classifier(ONE, ['Sigmoid'])
    assert init('--normalisation', 'unit') == 0
    assert warnings_of_check(capsys) == ''
    for kind in ('auto', 'scores'):
        assert logit_of_open(loaded(output_kind=kind)) == pytest.approx(LOGIT, abs=1e-3)
    file = Path('swarm.yaml')
    file.write_text(file.read_text().replace('#stretch_range: true', 'output_kind: logits'))
    assert main(['check', 'swarm.yaml']) == 2
    assert 'comes from a Sigmoid' in capsys.readouterr().err


def test_single_sigmoid_with_three_labels_is_not_called_a_regression(capsys: Capture) -> None:
    write_classifier(ONE, ['Sigmoid'])
    assert init(labels='a,b,c') == 2
    assert 'a single number decides between two labels' in capsys.readouterr().err


def test_single_logit_must_be_stated(capsys: Capture) -> None:
    write_classifier(ONE)
    assert init(*UNIT) == 2
    assert 'run again with `--output-kind logits`' in capsys.readouterr().err
    assert init(*UNIT, '--output-kind', 'logits') == 0
    assert warnings_of_check(capsys) == ''
    assert logit_of_open(loaded()) == pytest.approx(LOGIT, abs=1e-3)


def test_softmax_over_one_number_is_refused(capsys: Capture) -> None:
    write_classifier(ONE, ['Softmax'])
    assert init(*UNIT) == 2
    assert 'the same for every image' in capsys.readouterr().err


@pytest.mark.parametrize(
    ('choice', 'expected'),
    [
        ('unit', np.divide(RED, 255)),
        ('symmetric', np.divide(RED, 127.5) - 1),
        ('raw', RED),
        ('imagenet', (np.divide(RED, 255) - MEAN) / STD),
    ],
)
def test_stated_normalisation_reaches_the_model(choice, expected, capsys: Capture) -> None:
    write_classifier(GAIN * np.eye(3))
    assert init('--normalisation', choice, labels='r,g,b') == 0
    assert loaded().run() / GAIN == pytest.approx(expected, abs=1e-3)
    assert warnings_of_check(capsys) == ''


def test_imagenet_keeps_the_centre_of_the_image() -> None:
    mean_colour_model(Path('m.onnx'), [1, 3, 56, 56])
    image = Image.new('RGB', (128, 64), 'blue')
    # The model sees 56 of the 64 rows; the filter reaches 2 pixels further.
    image.paste(RED, (34, 2, 94, 62))
    image.save('red.png')
    assert init('--normalisation', 'imagenet', labels='r,g,b') == 0
    red = 10 * (np.divide(RED, 255) - MEAN) / STD
    assert loaded().run() == pytest.approx(red, abs=1e-2)
    assert loaded(crop_fraction=1.0).run() != pytest.approx(red, abs=1.0)


def test_unknown_normalisation_is_refused_by_init_and_check(capsys: Capture) -> None:
    write_classifier(TWO)
    assert init() == 2
    assert 'run again with `--normalisation imagenet` or' in capsys.readouterr().err
    assert not Path('swarm.yaml').exists()
    assert init(*UNIT) == 0
    file = Path('swarm.yaml')
    text = file.read_text()
    file.write_text(text.replace('normalisation: unit', 'mean: [0]'))
    assert warnings_of_check(capsys) == ''
    file.write_text(text.replace('normalisation: unit', ''))
    assert main(['check', 'swarm.yaml']) == 2
    assert UNSTATED in capsys.readouterr().err


def test_standard_metadata_states_the_range_and_the_colours() -> None:
    about = {'Image.NominalPixelRange': 'NominalRange_0_255', 'Image.BitmapPixelFormat': 'Bgr8'}
    mean_colour_model(Path('m.onnx'), [1, 3, 8, 8], about)
    assert init(labels='b,g,r') == 0
    assert loaded().run() / 10 == pytest.approx(RED[::-1], abs=1e-3)


@pytest.mark.slow
def test_torch_export_for_imagenet_with_external_weights(capsys: Capture) -> None:
    write_classifier(GAIN * np.eye(3, 1000))
    onnx.save(onnx.load('m.onnx'), 'm.onnx', save_as_external_data=True, location='m.onnx.data')
    Path('names.txt').write_text('\n'.join(['crane', *map(str, range(998)), 'crane']))
    assert init('--network', '--normalisation', 'imagenet', labels='names.txt') == 0
    assert 'tar -chf - swarm.yaml m.onnx m.onnx.data swarm_labels.txt' in capsys.readouterr().out
    model = loaded()
    assert model.spec.labels[-1] == 'crane (999)'
    assert model.run()[:3] / GAIN == pytest.approx((np.divide(RED, 255) - MEAN) / STD, abs=1e-3)
    assert main(['check', 'swarm.yaml']) == 0
    printed = capsys.readouterr()
    (pin,) = re.findall('model_hash: [0-9a-f]{64}', printed.out)
    file = Path('swarm.yaml')
    file.write_text(file.read_text().replace('#stretch_range: true', pin))
    assert 'normalisation' not in warnings_of_check(capsys)
    weights = Path('m.onnx.data')
    weights.write_bytes(weights.read_bytes()[::-1])
    assert main(['check', 'swarm.yaml']) == 2
    assert 'model_hash asks for' in capsys.readouterr().err


@pytest.mark.parametrize(
    'first',
    [
        [('Sub', MEAN), ('Div', STD)],
        [('Mul', 1 / 255), ('Sub', MEAN), ('Mul', 1 / STD)],
        [('Add', -255 * MEAN), ('Div', 255 * STD)],
    ],
)
def test_graph_that_normalises_gets_the_range_that_it_expects(first) -> None:
    write_classifier(GAIN * np.eye(3), first=first)
    assert init(labels='r,g,b') == 0
    assert 'normalisation' not in Path('swarm.yaml').read_text()
    assert loaded().run() / GAIN == pytest.approx((np.divide(RED, 255) - MEAN) / STD, abs=1e-3)


@pytest.mark.parametrize(
    ('answers', 'is_captured', 'code'),
    [('imagenet\nlogits\n', False, 0), ('imagenet\n\n', False, 2), ('imagenet\nlogits\n', True, 2)],
)
def test_terminal_is_asked_despite_options(answers, is_captured, code, monkeypatch) -> None:
    write_classifier(ONE)
    monkeypatch.setattr(sys, 'stdin', io.StringIO(answers))
    monkeypatch.setattr(sys.stdin, 'isatty', lambda: True)
    monkeypatch.setattr(sys.stdout, 'isatty', lambda: not is_captured)
    assert init() == code
    assert loaded().spec.mean == tuple(MEAN) if code == 0 else not Path('swarm.yaml').exists()


def test_files_beside_the_model_leave_nothing_to_assume(capsys: Capture) -> None:
    write_classifier(TWO)
    config = {'image_mean': [0.4] * 3, 'image_std': [0.2] * 3}
    Path('preprocessor_config.json').write_text(json.dumps(config))
    assert init() == 0
    assert loaded().spec.mean == (0.4,) * 3
    assert loaded(normalisation='symmetric').spec.mean == (0.5,)
    assert warnings_of_check(capsys) == ''


def test_layout_colour_and_output_are_written() -> None:
    answers = {'best': np.zeros(1, np.int64), 'y': np.array([[0.5, 2.5]], np.float32)}
    answering_model(Path('m.onnx'), [1, 8, 8, 1], answers)
    assert init(*UNIT) == 0
    assert logit_of_open(loaded()) == pytest.approx(2, abs=1e-3)


def test_detector_gets_its_task_and_an_ssd_needs_its_normalisation(capsys: Capture) -> None:
    boxes = np.tile(np.float32([0.1, 0.1, 0.5, 0.5]), (1, 20, 1))
    answering_model(Path('m.onnx'), [1, 3, 32, 32], {'a': boxes, 'b': np.full((1, 20, 2), 0.1)})
    assert init() == 2
    assert UNSTATED in capsys.readouterr().err
    assert init('--normalisation', 'symmetric') == 0
    assert load_swarm('swarm.yaml').robots[0].inference[0].parameters['task'] == 'detection'


def test_layout_that_the_model_does_not_show_is_an_option(capsys: Capture) -> None:
    rows = np.column_stack(
        [grid_of(64, 64, 64).origins + 4, np.full((64, 2), 8), np.full((64, 3), 0.1)]
    )
    answering_model(Path('m.onnx'), [1, 3, 64, 64], {'output': np.float32(rows)[None]})
    assert init() == 2
    assert 'run again with `--detector yolov8` or `--detector yolox`' in capsys.readouterr().err
    assert init('--detector', 'yolox') == 0
    assert main(['check', 'swarm.yaml']) == 0
    assert 'm.onnx: yolox, 2 labels' in capsys.readouterr().out


def test_other_format_gets_advice_on_its_export(capsys: Capture) -> None:
    Path('m.onnx').write_bytes(b'PK\x03\x04' + bytes(100))
    assert init() == 2
    assert 'torch.onnx.export' in capsys.readouterr().err


def test_narrow_16_bit_image_is_reported_until_it_is_stretched(capsys: Capture) -> None:
    write_classifier(TWO)
    assert init('--normalisation', 'imagenet') == 0
    for name, low, high in (('wide.png', 0, 60_000), ('narrow.png', 7_000, 9_040)):
        counts = np.linspace(low, high, 1024).astype(np.uint16).reshape(32, 32)
        counts[0, 0] = 65_535  # a hot pixel
        Image.fromarray(counts).save(name)
    assert warnings_of_check(capsys, '--picture', 'wide.png') == ''
    assert '`stretch_range: true`' in warnings_of_check(capsys, '--picture', 'narrow.png')
    file = Path('swarm.yaml')
    file.write_text(file.read_text().replace('#stretch_range', 'stretch_range'))
    assert warnings_of_check(capsys, '--picture', 'narrow.png') == ''
