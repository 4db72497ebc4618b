"""A model that cannot see is refused, and one that only hides its scores is not."""

from __future__ import annotations

import numpy as np
from onnx import TensorProto, helper, numpy_helper
from onnxruntime.quantization import CalibrationDataReader, quantize_static
import pytest
from swarm_testing.onnx_models import (
    answering_model,
    linear_model,
    save_model,
    split_weights,
    value,
)

from swarm_consensus.inference.detection.boxes import grid_of
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.loading import load
from swarm_consensus.inference.spec import spec_from

SIDE = 64
LABELS = ['ball', 'box', 'cone']
CONSTANT = 'the same for every input'
node = helper.make_node


def loaded(path, **settings):
    values = {'input': 'image', 'model': str(path), 'labels': LABELS, 'output_kind': 'auto'}
    return load(spec_from(values | settings))


def yolo(path, *, gain=6.0, bias=-5.0, is_final=False):
    """Write a YOLOv8 whose class n scores by colour n. The final form has only scores over 0.25."""
    grid = grid_of(64, SIDE, SIDE)
    cells = np.column_stack([grid.origins + 4, grid.strides, grid.strides])
    nodes = [
        node('AveragePool', ['images'], ['pooled'], kernel_shape=[8, 8], strides=[8, 8]),
        node('Conv', ['pooled', 'weights', 'bias'], ['map']),
        node('Reshape', ['map', 'row'], ['logits']),
        node('Sigmoid', ['logits'], ['scores']),
    ]
    constants = {
        'weights': np.float32(gain * np.eye(3)).reshape(3, 3, 1, 1),
        'bias': np.full(3, bias, np.float32),
        'row': np.array([1, 3, -1]),
        'cells': np.float32(cells).T[None],
    }
    if is_final:
        nodes += [
            node('ReduceMax', ['scores'], ['best'], axes=[1]),
            node('ArgMax', ['scores'], ['numbers'], axis=1),
            node('Cast', ['numbers'], ['classes'], to=TensorProto.FLOAT),
            node('Concat', ['cells', 'best', 'classes'], ['columns'], axis=1),
            node('Transpose', ['columns'], ['rows'], perm=[0, 2, 1]),
            node('NonMaxSuppression', ['boxes', 'best', 'count', 'half', 'quarter'], ['kept']),
            node('Gather', ['kept', 'two'], ['indices'], axis=1),
            node('Gather', ['rows', 'indices'], ['output0'], axis=1),
        ]
        constants |= {'boxes': np.float32(cells)[None], 'count': np.array([9]), 'two': np.array(2)}
        constants |= {'half': np.float32([0.5]), 'quarter': np.float32([0.25])}
    else:
        nodes += [
            node('ReduceMean', ['scores'], ['shift'], axes=[1]),
            node('Add', ['cells', 'shift'], ['moved']),
            node('Concat', ['moved', 'scores'], ['output0'], axis=1, name='last'),
        ]
    weights = [numpy_helper.from_array(array, name) for name, array in constants.items()]
    output = value('output0', [1, 'n', 6] if is_final else [1, 7, 64])
    return save_model(path, nodes, [value('images', [1, 3, SIDE, SIDE])], [output], weights)


def quantised(path, brightness, **options):
    class Images(CalibrationDataReader):
        def __init__(self):
            self.left = [np.full((1, 3, SIDE, SIDE), each, np.float32) for each in (0, brightness)]

        def get_next(self):
            return {'images': self.left.pop()} if self.left else None

    result = path.with_name('int8.onnx')
    quantize_static(path, result, Images(), **options)
    return result


def test_scores_that_share_a_quantisation_with_the_boxes_are_refused(tmp_path):
    path = yolo(tmp_path / 'm.onnx')
    with pytest.raises(ModelError, match=r'destroyed its scores.*multiples of 0\.2.*nodes_to_excl'):
        loaded(quantised(path, 1.0), task='detection')


def test_quantisation_as_the_message_advises_is_accepted(tmp_path):
    path = yolo(tmp_path / 'm.onnx')
    for options in ({'op_types_to_quantize': ['Conv']}, {'nodes_to_exclude': ['last']}):
        assert loaded(quantised(path, 1.0, **options), task='detection').published == LABELS


def test_quantisation_on_images_without_objects_is_refused(tmp_path):
    path = quantised(yolo(tmp_path / 'm.onnx'), 0.3, nodes_to_exclude=['last'])
    with pytest.raises(ModelError, match=r'they end at 0\.0'):
        loaded(path, task='detection')


@pytest.mark.parametrize('is_final', [False, True])
@pytest.mark.parametrize(('gain', 'said'), [(0.0, CONSTANT), (np.nan, 'NaN or infinite')])
def test_blind_detector_is_refused(tmp_path, gain, said, is_final):
    with pytest.raises(ModelError, match=said):
        loaded(yolo(tmp_path / 'm.onnx', gain=gain, is_final=is_final), task='detection')


def test_detector_that_finds_nothing_in_the_test_images_is_accepted(tmp_path):
    path = split_weights(yolo(tmp_path / 'm.onnx', gain=1e-3, is_final=True))
    assert loaded(path, task='detection').layout.kind.value == 'end_to_end'


@pytest.mark.parametrize('labels', [['background', *LABELS], [*LABELS, 'spare'], LABELS[1:]])
def test_graph_shows_the_classes_of_final_boxes(tmp_path, labels):
    with pytest.raises(ModelError, match='by its graph the model has 3 classes'):
        loaded(yolo(tmp_path / 'm.onnx', is_final=True), task='detection', labels=labels)


@pytest.mark.parametrize('softmax', [False, True])
@pytest.mark.parametrize(('weight', 'said'), [(0.0, CONSTANT), (np.nan, 'NaN or infinite')])
def test_blind_classifier_is_refused(tmp_path, weight, said, softmax):
    path = linear_model(tmp_path / 'm.onnx', [1, 4], np.full((4, 3), weight), softmax=softmax)
    with pytest.raises(ModelError, match=said):
        loaded(path, input='tensor')


def test_blind_regression_is_refused(tmp_path):
    path = answering_model(
        tmp_path / 'm.onnx', [1, 4], {'y': np.float32([[2.5]])}, is_constant=True
    )
    with pytest.raises(ModelError, match=CONSTANT):
        loaded(path, input='tensor', task='regression', numbers=['level'], deviation=[0.1])


def test_softmax_that_rounds_to_one_label_is_not_constant(tmp_path):
    nodes = [node('Tanh', ['x'], ['features']), node('Add', ['features', 'bias'], ['logits'])]
    nodes.append(node('Softmax', ['logits'], ['y']))
    bias = numpy_helper.from_array(np.float32([500, 0, 0]), 'bias')
    path = save_model(
        tmp_path / 'm.onnx', nodes, [value('x', [1, 3])], [value('y', [1, 3])], [bias]
    )
    assert loaded(path, input='tensor').spec.output_kind.value == 'probabilities'


@pytest.mark.parametrize(
    ('shape', 'settings'),
    [
        ([1, 3, 200_000, 200_000], {}),
        ([1, 3, 200_000, 200_000], {'task': 'detection'}),
        ([10**6, 3, 640, 640], {'task': 'detection'}),
        ([1, 3, 'h', 'w'], {'input_width': 16_384, 'input_height': 16_384}),
        ([1, 10**12], {'input': 'tensor'}),
    ],
)
def test_huge_input_is_refused_before_it_is_allocated(tmp_path, shape, settings):
    path = answering_model(tmp_path / 'm.onnx', shape, {'y': np.float32([[0.5, 1.5, 2.5]])})
    with pytest.raises(ModelError, match='at most 50,331,648 numbers'):
        loaded(path, **settings)
