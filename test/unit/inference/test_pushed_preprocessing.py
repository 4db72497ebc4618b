"""How a pushed file gets its preprocessing, and how its outputs are read."""

import io
import json

import numpy as np
import onnx
from onnx import TensorProto, helper
from PIL import Image
import pytest
from swarm_testing.onnx_models import mean_colour_model, save_model, value

from swarm_consensus.inference.compressed import decode_file
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.loading import load
from swarm_consensus.inference.pushed.measure import compare
from swarm_consensus.inference.pushed.offers import FileOffer
from swarm_consensus.inference.pushed.preprocessing import FilePreprocessing, spec_of
from swarm_consensus.inference.settings import INFERENCE_PARAMETERS

SHAPE = [1, 3, 32, 32]
TIMM = {'input_size': SHAPE[1:], 'crop_pct': 0.8, 'mean': [0.5, 0.4, 0.3], 'std': [0.2] * 3}


def classifier(directory, timm=None, last=None, **files):
    directory.mkdir()
    if timm:
        files['config'] = {'pretrained_cfg': timm}
    for name, content in files.items():
        (directory / f'{name}.json').write_text(json.dumps(content))
    path = mean_colour_model(directory / f'{directory.name}.onnx', SHAPE, {})
    if last:
        model = onnx.load(path)
        model.graph.node[-1].output[0] = 'logits'
        model.graph.node.append(helper.make_node(last, ['logits'], ['y']))
        onnx.save(model, path)
    return path


def swarm_yaml(path, **settings):
    values = {each.name: each.default for each in INFERENCE_PARAMETERS}
    return values | {'model': str(path), 'subject': 's', 'labels': ['r', 'g', 'b'], **settings}


class Node:
    """The steps of a node's trial that concern the preprocessing."""

    def __init__(self, path, **settings):
        self.original = swarm_yaml(path, **settings)
        self.file = FilePreprocessing(self.original, FileOffer())
        self.model = load(spec_of(self.file.values))

    def report(self):
        return self.file.report(self.model)

    def push(self, path, kept=None, **settings):
        kept = self.report() if kept is None else kept
        self.offer = FileOffer(1, str(path), (), json.dumps(settings), kept)
        file = FilePreprocessing(self.original, self.offer)
        file.check_kept(self.report())
        model = load(spec_of(file.values))
        file.check_model(model, self.file)
        self.file, self.model = file, model
        return file.describe(model)


def input_of(model):
    image = np.random.default_rng(1).integers(0, 256, (48, 64, 3), np.uint8)
    model.preprocessor.write(decode_file(png(image), 10_000))
    return model.preprocessor.buffer.tolist()


def png(image):
    file = io.BytesIO()
    Image.fromarray(image).save(file, 'png')
    return file.getvalue()


def test_plain_files_get_the_same_input_as_the_first_even_without_its_files(tmp_path):
    node = Node(classifier(tmp_path / 'first', TIMM))
    expected = input_of(node.model)
    for name in ('second', 'third'):
        said = node.push(classifier(tmp_path / name))
        assert 'mean 0.5/0.4/0.3, std 0.2/0.2/0.2 kept from config.json beside first.onnx' in said
        assert input_of(node.model) == expected
    (tmp_path / 'first' / 'config.json').unlink()
    late = FilePreprocessing(node.original, node.offer)
    assert input_of(load(spec_of(late.values))) == expected


def test_settings_of_a_push_are_kept_until_a_file_brings_its_own(tmp_path):
    node = Node(classifier(tmp_path / 'first'), mean=[0.1])
    assert node.report() == ''
    assert 'mean 0.1 from swarm.yaml' in node.push(classifier(tmp_path / 'a'))
    assert 'mean 0.7 from --set' in node.push(classifier(tmp_path / 'b'), mean=[0.7], color='bgr')
    said = node.push(classifier(tmp_path / 'c'), resize='nearest')
    assert said == 'mean 0.7 kept from --set for b.onnx; bgr by stretch, nearest'
    own = classifier(tmp_path / 'own', TIMM)
    with pytest.raises(ModelError, match='another mean or std than config'):
        node.push(own)
    node.push(own, mean=[], std=[])
    assert input_of(node.model) == input_of(Node(own).model)


def test_metadata_that_swarm_yaml_overrides_on_purpose_stays_overridden(tmp_path):
    node = Node(classifier(tmp_path / 'first', TIMM), mean=[0.1])
    assert 'mean 0.1 from swarm.yaml' in node.push(classifier(tmp_path / 'second', TIMM))


def test_plain_file_keeps_a_range_of_pixels_that_only_the_running_file_states(tmp_path):
    node = Node(mean_colour_model(tmp_path / 'first.onnx', SHAPE))
    said = node.push(classifier(tmp_path / 'second'))
    assert said.startswith('normalisation unit kept from the metadata of first.onnx')


def test_normalisation_of_a_push_replaces_the_numbers_of_swarm_yaml(tmp_path):
    node = Node(classifier(tmp_path / 'first'), mean=[0.1], scale=2.0)
    expected = input_of(Node(classifier(tmp_path / 'same'), normalisation='imagenet').model)
    node.push(classifier(tmp_path / 'second'), normalisation='imagenet')
    assert input_of(node.model) == expected
    node.push(classifier(tmp_path / 'third'))
    assert input_of(node.model) == expected


@pytest.mark.parametrize('word', ['unit', 'raw', 'imagenet'])
def test_file_that_contradicts_the_normalisation_of_swarm_yaml_is_refused(word, tmp_path):
    node = Node(classifier(tmp_path / 'first'), normalisation=word)
    with pytest.raises(ModelError, match='another mean or std than config'):
        node.push(classifier(tmp_path / 'second', TIMM))


def test_file_is_refused_where_keeping_is_not_sound(tmp_path):
    plain = classifier(tmp_path / 'plain')
    node = Node(classifier(tmp_path / 'first', TIMM))
    with pytest.raises(ModelError, match='all robots are updated'):
        node.push(plain, kept='')
    other = Node(classifier(tmp_path / 'other', TIMM | {'mean': [0.0] * 3}))
    with pytest.raises(ModelError, match='robots differ'):
        node.push(plain, kept=other.report())
    unscaled = Node(classifier(tmp_path / 'unscaled', preprocessor_config={'do_rescale': False}))
    with pytest.raises(ModelError, match='cannot be kept'):
        unscaled.push(plain)
    assert 'scale 1 from --set' in unscaled.push(plain, scale=1.0)

    nodes = [
        helper.make_node('Cast', ['x'], ['floats'], to=TensorProto.FLOAT),
        helper.make_node('GlobalAveragePool', ['floats'], ['mean']),
        helper.make_node('Flatten', ['mean'], ['y']),
    ]
    inputs = [value('x', SHAPE, TensorProto.UINT8)]
    takes_bytes = save_model(tmp_path / 'bytes.onnx', nodes, inputs, [value('y', [1, 3])], [])
    cropping = Node(plain, normalisation='raw')
    cropping.push(plain, fit='crop')
    with pytest.raises(ModelError, match='float input, not for a classifier with integer input'):
        cropping.push(takes_bytes)


@pytest.mark.parametrize(
    ('old', 'kind', 'new'),
    [
        ('Softmax', 'probabilities', None),
        ('Sigmoid', 'scores', None),
        (None, 'logits', 'Softmax'),
        (None, 'logits', 'Sigmoid'),
    ],
)
def test_outputs_of_another_kind_are_refused(old, kind, new, tmp_path):
    running = swarm_yaml(
        classifier(tmp_path / 'old', last=old), output_kind=kind, normalisation='unit'
    )
    pushed = running | {'model': str(classifier(tmp_path / 'new', last=new))}
    with pytest.raises(ModelError, match='output_kind'):
        compare(pushed, running, running, [], 60.0)
    right = {None: 'logits', 'Softmax': 'probabilities', 'Sigmoid': 'scores'}[new]
    pushed |= {'output_kind': right}
    said = compare(pushed, running | {'temperature': 2.0}, running, [], 60.0, ['output_kind'])
    assert 'temperature 1 from swarm.yaml (now 2)' in said
