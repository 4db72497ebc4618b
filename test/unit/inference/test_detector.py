"""Tests that each detector output layout is recognised and yields the same boxes."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
import json
from pathlib import Path
from typing import Any

import numpy as np
import onnx
from onnx import TensorProto, helper, numpy_helper
import pytest
from swarm_testing.onnx_models import answering_model, save_model, value

from swarm_consensus.inference.detection.boxes import grid_of, suppress
from swarm_consensus.inference.detection.detector import Boxes, Detector, Thresholds
from swarm_consensus.inference.errors import (
    InvalidOutputError,
    MissingSettingError,
    ModelError,
    NonFiniteOutputError,
)
from swarm_consensus.inference.pixels import pixels_of
from swarm_consensus.inference.spec import Color, spec_from

SIDE = 128  # input side length in px
CELLS = 16 * 16 + 8 * 8 + 4 * 4
LABELS = ('ball', 'box', 'cone')
THRESHOLDS = Thresholds(0.25, 0.45, 100)
# Candidates in input pixels: a ball detected three times, a box at the same place and a low-score
# cone.
FOUND = {
    40: ((20, 30, 60, 70), 0, 0.9),
    41: ((21, 30, 61, 70), 0, 0.8),
    56: ((20, 31, 60, 71), 0, 0.6),
    57: ((20, 30, 60, 70), 1, 0.7),
    90: ((80, 80, 100, 120), 2, 0.1),
}
# Expected boxes: corners in an image twice the input size, class and score.
EXPECTED = [((40, 60, 120, 140), 0, 0.9), ((40, 60, 120, 140), 1, 0.7)]


def centres(corners: np.ndarray) -> np.ndarray:
    """Convert corners to centre and size."""
    low, high = corners[:, :2], corners[:, 2:]
    return np.concatenate([(low + high) / 2, high - low], axis=1)


def scene(candidates: int = CELLS, labels: int = len(LABELS)) -> tuple[np.ndarray, np.ndarray]:
    """Return corners [candidates, 4] and scores [candidates, labels] that contain `FOUND`."""
    grid = grid_of(candidates, SIDE, SIDE)
    if grid is None:
        middles = np.random.default_rng(0).random((candidates, 2)) * SIDE
    else:
        middles = grid.origins + grid.strides / 2
    corners = np.concatenate([middles - 4, middles + 4], axis=1)
    scores = np.full((candidates, labels), 0.01)
    for row, (box, number, score) in FOUND.items():
        corners[row], scores[row, number % labels] = box, score
    return corners, scores


def yolov5() -> dict[str, np.ndarray]:
    corners, scores = scene(3 * CELLS)
    objectness = scores.max(axis=1, keepdims=True)
    return {'output0': np.concatenate([centres(corners), objectness, scores / objectness], axis=1)}


def yolov6() -> dict[str, np.ndarray]:
    corners, scores = scene()
    return {'outputs': np.column_stack([centres(corners), np.ones(CELLS), scores])}


def yolov8() -> dict[str, np.ndarray]:
    corners, scores = scene()
    return {'output0': np.concatenate([centres(corners), scores], axis=1).T}


def yolov8_with_corners() -> dict[str, np.ndarray]:
    return {'output': np.concatenate(scene(), axis=1).T}


def yolox() -> dict[str, np.ndarray]:
    corners, scores = scene()
    grid = grid_of(CELLS, SIDE, SIDE)
    assert grid is not None
    boxes = centres(corners)
    boxes[:, :2] = (boxes[:, :2] - grid.origins) / grid.strides
    boxes[:, 2:] = np.log(boxes[:, 2:] / grid.strides)
    objectness = scores.max(axis=1, keepdims=True)
    return {'output': np.concatenate([boxes, objectness, scores / objectness], axis=1)}


def yolox_decoded() -> dict[str, np.ndarray]:
    corners, scores = scene()
    objectness = scores.max(axis=1, keepdims=True)
    return {'output': np.concatenate([centres(corners), objectness, scores / objectness], axis=1)}


def suppressed(candidates: int = 100) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
    """Return the corners, scores and classes that remain after suppression."""
    corners, scores = scene(candidates)
    scores[[41, 56]] = 0.0
    return corners, scores.max(axis=1), scores.argmax(axis=1)


def end_to_end() -> dict[str, np.ndarray]:
    corners, scores, classes = suppressed()
    return {'output0': np.column_stack([corners, scores, classes])}


def yolov7_final() -> dict[str, np.ndarray]:
    """Return the output of YOLOv7's `--end2end`, which has no batch axis."""
    corners, scores, classes = suppressed()
    return {'output': np.column_stack([np.zeros(len(scores)), corners, classes, scores])}


def yolov6_final() -> dict[str, np.ndarray]:
    corners, scores, classes = suppressed()
    return {
        'num_dets': np.array([100], np.int64),
        'det_boxes': corners,
        'det_scores': scores,
        'det_classes': classes.astype(np.int64),
    }


def rtdetr() -> dict[str, np.ndarray]:
    corners, scores = scene(100)
    scores[[41, 56]] = 0.0
    return {'output0': np.concatenate([centres(corners) / SIDE, scores], axis=1)}


def rtdetr_listed() -> dict[str, np.ndarray]:
    corners, scores, classes = suppressed()
    return {'output0': np.column_stack([centres(corners) / SIDE, scores, classes])}


def detr() -> dict[str, np.ndarray]:
    """Return DETR outputs with softmax logits whose last column is the background."""
    corners, scores = scene(100)
    scores[[41, 56]] = 1e-3
    nothing = 1 - scores.sum(axis=1, keepdims=True)
    logits = np.log(np.concatenate([scores, np.maximum(nothing, 1e-9)], axis=1)) + 3.0
    return {'logits': logits, 'pred_boxes': centres(corners) / SIDE}


def detr_by_sigmoid() -> dict[str, np.ndarray]:
    corners, scores = scene(100)
    scores[[41, 56]] = 1e-3
    return {'pred_logits': np.log(scores / (1 - scores)), 'pred_boxes': centres(corners) / SIDE}


def ssd_scores() -> dict[str, np.ndarray]:
    """Return SSD outputs with a background score followed by a score per label."""
    corners, scores = scene(500)
    nothing = 1 - scores.sum(axis=1, keepdims=True)
    return {
        'scores': np.clip(np.concatenate([nothing, scores], axis=1), 0, 1),
        'boxes': corners / SIDE,
    }


def ssd_listed() -> dict[str, np.ndarray]:
    corners, scores, classes = suppressed()
    return {'boxes': corners, 'labels': classes.astype(np.int64), 'scores': scores}


def yolo_nas() -> dict[str, np.ndarray]:
    """Return SuperGradients outputs, in which stale boxes may follow the valid ones."""
    corners, scores, classes = suppressed()
    order = np.argsort(-scores)
    return {
        'graph2_num_predictions': np.array([2], np.int64),
        'graph2_pred_boxes': corners[order],
        'graph2_pred_scores': np.append(scores[order][:2], np.full(98, 0.9)),
        'graph2_pred_classes': classes[order].astype(np.int64),
    }


def ssd_of_tensorflow() -> dict[str, np.ndarray]:
    corners, scores, classes = suppressed()
    return {
        'detection_boxes': corners[:, [1, 0, 3, 2]] / SIDE,
        'detection_classes': classes + 1.0,
        'detection_scores': scores,
        'num_detections': np.array(100.0),
    }


def ssd_of_tensorflow_2() -> dict[str, np.ndarray]:
    corners, scores = scene(500)
    return ssd_of_tensorflow() | {
        'detection_anchor_indices': np.arange(100.0),
        'detection_multiclass_scores': np.column_stack([np.zeros(100), scene(100)[1]]),
        'raw_detection_boxes': corners[:, [1, 0, 3, 2]] / SIDE,
        'raw_detection_scores': np.column_stack([np.zeros(500), scores]),
    }


# The settings without which these outputs can be read in several ways.
UNIT = {'normalisation': 'unit'}
NEEDED = {
    yolox_decoded: {'detector': 'yolox'},
    detr: {'activation': 'softmax'},
    **dict.fromkeys((detr_by_sigmoid, ssd_scores, ssd_listed, yolo_nas), UNIT),
    **dict.fromkeys((ssd_of_tensorflow, ssd_of_tensorflow_2), UNIT),
}
LAYOUTS = {
    yolov5: 'yolov5',
    yolov6: 'yolov6',
    yolov7_final: 'yolov7',
    yolov8: 'yolov8',
    yolov8_with_corners: 'yolov8',
    yolox: 'yolox',
    yolox_decoded: 'yolox',
    end_to_end: 'end_to_end',
    rtdetr: 'rtdetr',
    rtdetr_listed: 'rtdetr',
    detr: 'detr',
    detr_by_sigmoid: 'detr',
    ssd_scores: 'ssd',
    ssd_listed: 'ssd',
    yolov6_final: 'end_to_end',
    ssd_of_tensorflow_2: 'ssd',
    yolo_nas: 'ssd',
    ssd_of_tensorflow: 'ssd',
}


def detector(
    folder: Path,
    answers: Mapping[str, np.ndarray],
    properties: Mapping[str, str] | None = None,
    *,
    batch: int | str = 1,
    batched: bool = True,
    kind: int = TensorProto.FLOAT,
    dtype: type = np.float32,
    shape: Sequence[int] = (3, SIDE, SIDE),
    **parameters: Any,
) -> Detector:
    """Load a detector that returns these outputs, with a batch axis added."""
    count = batch if isinstance(batch, int) else 1
    whole = {
        name: np.stack([answer] * count).astype(np.int64 if answer.dtype == np.int64 else dtype)
        for name, answer in answers.items()
    }
    if not batched:
        whole = {name: answer[0] for name, answer in whole.items()}
    path = answering_model(folder / 'm.onnx', [batch, *shape], whole, properties, kind=kind)
    return load(path, **parameters)


def of_layout(folder: Path, answers: Any, properties: Any = None, **parameters: Any) -> Detector:
    """Load one of `LAYOUTS`, with the settings that it needs."""
    parameters = NEEDED.get(answers, {}) | parameters
    return detector(
        folder, answers(), properties, batched=answers is not yolov7_final, **parameters
    )


def load(path: Path, **parameters: Any) -> Detector:
    values = {'task': 'detection', 'input': 'image', 'model': str(path), 'labels': list(LABELS)}
    return Detector(spec_from(values | {'fit': 'auto', 'color': 'auto'} | parameters))


def seen(model: Detector, width: int = 2 * SIDE, height: int = 2 * SIDE) -> Boxes:
    """Return the boxes that a detector finds in a blank image."""
    model.preprocessor.write(pixels_of(np.zeros((height, width, 3), np.uint8), Color.RGB))
    return model.decode_boxes(model.run(), THRESHOLDS)


def check(boxes: Boxes, expected: list[Any], tolerance: float = 0.01) -> None:
    assert boxes.classes.tolist() == [number for _, number, _ in expected]
    assert boxes.scores == pytest.approx([score for *_, score in expected], abs=tolerance)
    np.testing.assert_allclose(boxes.corners, [box for box, *_ in expected], atol=tolerance * 100)


@pytest.mark.parametrize('answers', LAYOUTS, ids=lambda answers: answers.__name__)
def test_each_layout_is_recognised_and_read(tmp_path, answers):
    model = of_layout(tmp_path, answers)
    assert model.layout.kind.value == LAYOUTS[answers]
    assert model.description.startswith(f'{LAYOUTS[answers]}, 3 labels, 128x128')
    check(seen(model), EXPECTED)


@pytest.mark.parametrize('answers', LAYOUTS, ids=lambda answers: answers.__name__)
def test_best_scores_of_subjects_ignore_classes_and_thresholds(tmp_path, answers):
    asked = ['play=cone', 'play=ball', 'store=box', 'road=cone']
    model = of_layout(tmp_path, answers, detect=asked, classes=['ball'])
    # The list of YOLO-NAS ends before the cone.
    cone = 0.0 if answers is yolo_nas else 0.1
    expected = {'play': 0.9, 'store': 0.7, 'road': cone}
    assert model.best_scores(model.run()) == pytest.approx(expected, abs=0.01)


def test_best_score_counts_the_second_label_of_a_box(tmp_path):
    answers = yolov8()
    answers['output0'][4 + 2, 40] = 0.85
    model = detector(tmp_path, answers, detect=['road=cone'])
    assert model.best_scores(model.run()) == pytest.approx({'road': 0.85})


def test_large_boxes_of_a_detr_are_not_taken_for_corners(tmp_path):
    answers = detr() | {'pred_boxes': np.tile([0.5, 0.5, 0.75, 0.75], (100, 1))}
    boxes = seen(detector(tmp_path, answers, activation='softmax'))
    np.testing.assert_allclose(boxes.corners[0], (32, 32, 224, 224), atol=0.01)


def test_letterboxed_boxes_are_mapped_back_and_clipped(tmp_path):
    """A wide image is letterboxed, and boxes that reach into the padding are clipped."""
    boxes = seen(detector(tmp_path, yolov8()), 2 * SIDE, SIDE)
    check(boxes, [((40, 0, 120, 76), 0, 0.9), ((40, 0, 120, 76), 1, 0.7)])


def test_labels_are_read_from_model_metadata(tmp_path):
    """Label names may be unordered and in Python or JSON notation, as exporters write them."""
    for names in ("{2: 'cone', 0: 'ball', 1: 'box'}", '{"0": "ball", "1": "box", "2": "cone"}'):
        model = detector(tmp_path, yolov8(), {'names': names}, labels=[])
        assert model.spec.labels == LABELS


@pytest.mark.parametrize(
    ('kind', 'dtype'),
    [(TensorProto.FLOAT16, np.float16), (TensorProto.UINT8, np.float32)],
    ids=['half precision', 'pixels as bytes'],
)
def test_detector_supports_other_tensor_dtypes(tmp_path, kind, dtype):
    check(seen(detector(tmp_path, yolov8(), kind=kind, dtype=dtype)), EXPECTED)


def test_detector_supports_channels_last_input(tmp_path):
    """Channels-last byte input is supported, as used by TensorFlow models."""
    answers = ssd_of_tensorflow()
    model = detector(tmp_path, answers, kind=TensorProto.UINT8, shape=(SIDE, SIDE, 3))
    check(seen(model), EXPECTED)


def test_fixed_batch_model_uses_only_one_image(tmp_path):
    model = detector(tmp_path, yolov8(), batch=4)
    assert 'batch of 4, of which one is used' in model.description
    check(seen(model), EXPECTED)


@pytest.mark.parametrize('answers', [yolov8, end_to_end], ids=lambda answers: answers.__name__)
def test_mask_and_keypoint_columns_are_ignored(tmp_path, answers):
    """Mask and keypoint columns are ignored if the metadata declares them."""
    ((name, table),) = answers().items()
    across = table.shape[0] < table.shape[1]
    more = np.full((32, table.shape[1]) if across else (len(table), 32), 9.0)
    longer = {name: np.concatenate([table, more], axis=0 if across else 1)}
    for task in ('segment', 'pose'):
        check(seen(detector(tmp_path, longer, {'task': task})), EXPECTED)


def test_masks_and_keypoints_are_not_counted_as_classes_without_metadata(tmp_path):
    table = yolov8()['output0']
    weights = np.full((32, CELLS), 0.5)
    segment = {'output0': np.vstack([table, weights]), 'output1': np.zeros((32, 32, 32))}
    pose = {'output0': np.vstack([table, *[table[:2], table[4:5]] * 17])}
    for answers in (segment, pose):
        check(seen(detector(tmp_path, answers)), EXPECTED)
        with pytest.raises(ModelError, match='has 3 classes'):
            detector(tmp_path, answers, labels=[*LABELS, 'extra'])


@pytest.mark.parametrize('classes', [1, 3])
def test_the_sigmoids_of_transformers_have_no_spare_column(tmp_path, classes):
    answers = detr_by_sigmoid()
    answers['logits'] = answers.pop('pred_logits')[:, :classes]
    labels = list(LABELS[:classes])
    settings = {'activation': 'sigmoid', **UNIT}
    check(seen(detector(tmp_path, answers, labels=labels, **settings)), EXPECTED[:classes])
    with pytest.raises(ModelError, match=f'give (its )?{classes} labels'):
        detector(tmp_path, answers, labels=labels[1:], **settings)


def test_detector_passes_the_image_size_to_models_that_need_it(tmp_path):
    """A model may take the image size as an input to scale its boxes, like RT-DETR and D-FINE."""
    corners, scores, classes = suppressed()
    weights = {
        'shares': (corners / SIDE).astype(np.float32),
        'certain': scores.astype(np.float32),
        'numbers': classes.astype(np.int64),
    }
    nodes = [
        helper.make_node('Cast', ['orig_target_sizes'], ['size'], to=TensorProto.FLOAT),
        helper.make_node('Concat', ['size', 'size'], ['sides'], axis=1),
        helper.make_node('Mul', ['shares', 'sides'], ['boxes']),
        helper.make_node('ReduceMean', ['images'], ['mean'], keepdims=0),
        helper.make_node('Cos', ['mean'], ['factor']),
        helper.make_node('Mul', ['certain', 'factor'], ['scores']),
        helper.make_node('Identity', ['numbers'], ['labels']),
    ]
    inputs = [value('images', [1, 3, SIDE, SIDE])]
    inputs += [value('orig_target_sizes', [1, 2], TensorProto.INT64)]
    outputs = [value('labels', [1, 100], TensorProto.INT64), value('boxes', [1, 100, 4])]
    outputs += [value('scores', [1, 100])]
    constants = [numpy_helper.from_array(array[None], name) for name, array in weights.items()]
    path = save_model(tmp_path / 'm.onnx', nodes, inputs, outputs, constants)
    check(seen(load(path, **UNIT)), EXPECTED)


# -- ambiguous shapes ------------------------------------------------------------------------------


def one_label(grid_candidates: int) -> dict[str, np.ndarray]:
    """Return single-label YOLOv5 outputs, which have as many columns as end-to-end ones."""
    corners, scores = scene(grid_candidates, 1)
    return {'output0': np.concatenate([centres(corners), scores, np.ones_like(scores)], axis=1)}


def test_single_class_output_is_distinguished_from_end_to_end_by_row_count(tmp_path):
    assert detector(tmp_path, one_label(3 * CELLS), labels=['ball']).layout.kind.value == 'yolov5'


def test_six_columns_are_final_boxes_only_if_the_last_has_classes(tmp_path):
    corners, scores = scene(100, 2)
    answers = {'output0': np.concatenate([centres(corners) / SIDE, scores], axis=1)}
    both = {'labels': ['ball', 'box']}
    assert detector(tmp_path, answers, **both).layout.kind.value == 'rtdetr'
    assert detector(tmp_path, end_to_end(), **both).layout.kind.value == 'end_to_end'


@pytest.mark.parametrize('labels', [LABELS, ['background', *LABELS]])
def test_two_readings_are_refused_whatever_the_labels(tmp_path, labels):
    with pytest.raises(MissingSettingError, match='add `detector: yolov8` or `detector: yolox`'):
        detector(tmp_path, yolox_decoded(), labels=list(labels))


def test_metadata_decides_between_two_readings(tmp_path):
    model = detector(tmp_path, yolox_decoded(), {'names': str(list(LABELS))})
    assert model.layout.kind.value == 'yolox'


def test_exponential_in_the_head_shows_a_yolox(tmp_path):
    table = yolox_decoded()['output'][None].astype(np.float32)
    path = answering_model(tmp_path / 'm.onnx', [1, 3, SIDE, SIDE], {'output': table})
    model = onnx.load(path)
    model.graph.node[-1].output[0] = 'table'
    model.graph.node.append(helper.make_node('Log', ['table'], ['logarithms']))
    model.graph.node.append(helper.make_node('Exp', ['logarithms'], ['output']))
    onnx.save(model, path)
    check(seen(load(path)), EXPECTED)


def test_yolov6_gets_other_pixels_than_yolox(tmp_path):
    red = pixels_of(np.full((SIDE, SIDE, 3), (255, 0, 0), np.uint8), Color.RGB)
    for answers, expected in ((yolov6, [1, 0, 0]), (yolox, [0, 0, 255])):
        preprocessor = detector(tmp_path, answers()).preprocessor
        preprocessor.write(red)
        assert preprocessor.buffer[0, :, 0, 0].tolist() == pytest.approx(expected)


@pytest.mark.parametrize(
    ('name', 'class_score', 'best'),
    [('output', 0.5, 0.9), ('output0', 0.5, 0.9), ('output', 0.95, 0.9), ('output0', 0.95, 0.855)],
)
def test_untrained_score_of_a_single_class_counts_only_in_yolov5(tmp_path, name, class_score, best):
    table = one_label(3 * CELLS)['output0']
    table[:, 5] = class_score
    model = detector(tmp_path, {name: table}, labels=['ball'], detect=['play=ball'])
    assert seen(model).scores[0] == pytest.approx(best)
    assert model.best_scores(model.run()) == pytest.approx({'play': best})


def test_seven_columns_without_rows_need_the_name_of_yolov7_or_a_setting(tmp_path):
    def without_rows(name, **parameters):
        nodes = [helper.make_node('TopK', ['rows', 'none'], [name, 'places'], axis=0)]
        constants = {'rows': np.zeros((1, 7), np.float32), 'none': np.array([0], np.int64)}
        weights = [numpy_helper.from_array(array, key) for key, array in constants.items()]
        ends = [value('images', [1, 3, SIDE, SIDE])], [value(name, ['n', 7])]
        return load(save_model(tmp_path / 'm.onnx', nodes, *ends, weights), **parameters)

    assert without_rows('output').spec.fit.value == 'letterbox'
    with pytest.raises(MissingSettingError, match='add `detector: yolov7`'):
        without_rows('flat_predictions')
    assert without_rows('flat_predictions', detector='yolov7').layout.kind.value == 'yolov7'


WRONG_LISTS = (['background', *LABELS], [*LABELS, 'spare'], LABELS[:-1], LABELS[1:])
# Without metadata, and without the last layers of a real graph, these do not show their classes.
FINAL = (end_to_end, rtdetr_listed, yolov6_final, yolov7_final, ssd_listed, yolo_nas)


@pytest.mark.parametrize('answers', LAYOUTS, ids=lambda answers: answers.__name__)
def test_one_label_too_many_or_too_few_is_never_misread(tmp_path, answers):
    needs_names = answers in (*FINAL, ssd_of_tensorflow, detr_by_sigmoid)
    properties = {'names': str(list(LABELS))} if needs_names else {}
    for labels in WRONG_LISTS:
        try:
            model = of_layout(tmp_path, answers, properties, labels=list(labels))
        except ModelError:
            continue
        assert [labels[number] for number in seen(model).classes] == ['ball', 'box'], labels


def coco_names() -> list[str]:
    names = [f'class {number}' for number in range(80)]
    for number, name in {0: 'person', 11: 'stop sign', 16: 'dog', 79: 'toothbrush'}.items():
        names[number] = name
    return names


def test_cocos_80_names_are_refused_where_the_classes_may_go_to_90(tmp_path):
    scores = np.column_stack([np.full(500, 0.9), scene(500, 90)[1]])
    with pytest.raises(ModelError, match="COCO's 80 names"):
        detector(tmp_path, ssd_scores() | {'scores': scores}, labels=coco_names(), **UNIT)
    for answers in (ssd_of_tensorflow, ssd_listed):
        for labels in (coco_names(), ['background', *coco_names()]):
            with pytest.raises(ModelError, match="COCO's 80 names"):
                of_layout(tmp_path, answers, labels=labels)
        assert len(of_layout(tmp_path, answers, labels=[*coco_names(), 'N/A']).published) == 80
    assert len(of_layout(tmp_path, end_to_end, labels=coco_names()).published) == 80


def test_logits_in_a_table_must_be_stated(tmp_path):
    answers = yolov8()
    scores = answers['output0'][4:]
    scores[...] = np.log(scores / (1 - scores))
    with pytest.raises(MissingSettingError, match=r'outside 0 to 1.*`activation: sigmoid`'):
        detector(tmp_path, answers)
    check(seen(detector(tmp_path, answers, activation='sigmoid')), EXPECTED)


@pytest.mark.parametrize('answers', [ssd_scores, detr_by_sigmoid], ids=lambda a: a.__name__)
def test_normalisation_must_be_stated_where_a_family_has_none(tmp_path, answers):
    with pytest.raises(MissingSettingError, match='`normalisation: unit`'):
        detector(tmp_path, answers())
    model = detector(tmp_path, answers(), normalisation='imagenet')
    assert (model.spec.std, model.spec.fit.value) == ((0.229, 0.224, 0.225), 'stretch')


@pytest.mark.parametrize(
    ('changes', 'said'),
    [
        ({'labels': []}, 'the model does not name them: give its 3 labels'),
        ({'labels': ['a', 'b']}, 'the model has 3 classes: give 3 labels'),
        ({'detector': 'yolov5'}, 'has the layout yolov8: leave detector out'),
        ({'output': 'boxes'}, 'has no such output: leave it out, or choose one of output0'),
        ({'input': 'laser_scan'}, 'a detector needs images'),
        ({'properties': {'task': 'obb'}}, 'rotated boxes'),
    ],
)
def test_invalid_detector_settings_give_actionable_errors(tmp_path, changes, said):
    with pytest.raises(ModelError) as caught:
        detector(tmp_path, yolov8(), **changes)
    assert said in str(caught.value)


def test_label_count_errors_use_the_output_shapes(tmp_path):
    with pytest.raises(ModelError, match='give 4 or 3 labels'):
        detector(tmp_path, detr(), labels=['ball', 'box'])
    with pytest.raises(ModelError, match='does not name them: give its labels'):
        of_layout(tmp_path, ssd_listed, labels=[])


# -- activation, background and classes -----------------------------------------------------------


def rfdetr() -> dict[str, np.ndarray]:
    """Return RF-DETR outputs: sigmoid logits with an extra, unused column."""
    logits, boxes = detr_by_sigmoid().values()
    return {'dets': boxes, 'labels': np.column_stack([logits, np.full(len(logits), -4.0)])}


def rfdetr_metadata(**about: Any) -> dict[str, str]:
    return {'rfdetr_inference': json.dumps({'schema_version': 1, 'task': 'detect', **about})}


def test_rfdetr_settings_are_read_from_metadata(tmp_path):
    about = {'class_names': LABELS, 'num_classes': 3, 'means': [0.1] * 3, 'stds': [0.2] * 3}
    model = detector(tmp_path, rfdetr(), rfdetr_metadata(**about), labels=[])
    check(seen(model), EXPECTED)
    assert (model.spec.labels, model.spec.mean, model.spec.std) == (LABELS, (0.1,) * 3, (0.2,) * 3)
    assert model.info.warnings == ()


def test_gaps_in_the_class_numbers_of_rfdetr_are_not_published(tmp_path):
    names = {'1': 'box', '3': 'bag'}
    properties = rfdetr_metadata(class_id_to_name=names, num_classes=3)
    model = detector(tmp_path, rfdetr(), properties, labels=[])
    assert model.published == ['box', 'bag']
    check(seen(model), EXPECTED[1:])


@pytest.mark.parametrize('text', ['{', '[]', '{"stds": [0]}', '{"class_id_to_name": {"a": "b"}}'])
def test_invalid_metadata_of_rfdetr_is_an_error(tmp_path, text):
    with pytest.raises(ModelError, match='rfdetr_inference is invalid'):
        detector(tmp_path, rfdetr(), {'rfdetr_inference': text})


@pytest.mark.parametrize(('answers', 'activation'), [(rfdetr, 'sigmoid'), (detr, 'softmax')])
def test_activation_of_a_spare_logit_must_be_stated(tmp_path, answers, activation):
    unnamed = {f'its_{name}': answer for name, answer in answers().items()}
    with pytest.raises(MissingSettingError) as caught:
        detector(tmp_path, unnamed, **UNIT)
    assert (caught.value.key, caught.value.choices[0]) == ('activation', activation)
    check(seen(detector(tmp_path, unnamed, activation=activation, **UNIT)), EXPECTED)


def test_names_of_the_outputs_show_rfdetr_and_detr(tmp_path):
    for model in (detector(tmp_path, rfdetr()), of_layout(tmp_path, detr)):
        check(seen(model), EXPECTED)
        assert model.spec.mean == (0.485, 0.456, 0.406)


def test_the_declared_activation_overrides_the_metadata(tmp_path):
    check(seen(detector(tmp_path, detr(), rfdetr_metadata(), activation='softmax')), EXPECTED)
    with pytest.raises(ModelError, match='activation is for logits'):
        detector(tmp_path, yolov8(), activation='softmax')


@pytest.mark.parametrize('logits', [False, True], ids=['probabilities', 'logits'])
@pytest.mark.parametrize('first', [True, False], ids=['first', 'last'])
@pytest.mark.parametrize('name', [None, 'background', '__background__', 'no object'])
def test_the_background_is_never_published(tmp_path, logits, first, name):
    """The background may be the first or the last column, with or without a label."""
    answers = detr()
    scores = np.roll(answers.pop('logits'), int(first), axis=1)
    answers['scores'] = scores if logits else np.exp(scores - 3.0)
    labels = list(LABELS)
    if name:
        labels.insert(0 if first else len(labels), name)
    activation = 'softmax' if logits else 'auto'
    model = detector(tmp_path, answers, labels=labels, activation=activation, **UNIT)
    boxes = seen(model)
    assert [labels[number] for number in boxes.classes] == ['ball', 'box']
    assert boxes.scores == pytest.approx([0.9, 0.7], abs=0.01)
    assert (boxes.refused, model.published) == (0, list(LABELS))


def test_a_box_is_kept_although_the_background_scores_higher(tmp_path):
    answers = ssd_scores()
    answers['scores'][90] = 0.6, 0.0, 0.0, 0.4
    boxes = seen(detector(tmp_path, answers, labels=['background', *LABELS], **UNIT))
    assert boxes.classes.tolist() == [1, 2, 3]


@pytest.mark.parametrize('answers', [yolov8, end_to_end, ssd_listed], ids=lambda a: a.__name__)
def test_a_background_label_is_dropped_in_other_layouts(tmp_path, answers):
    check(seen(of_layout(tmp_path, answers, labels=['Background', 'box', 'cone'])), EXPECTED[1:])


def test_background_class_with_another_name_is_refused(tmp_path):
    with pytest.raises(ModelError, match="most candidates on a blank image are 'rest'"):
        of_layout(tmp_path, ssd_scores, labels=['rest', *LABELS])


def test_unknown_position_of_the_background_is_refused(tmp_path):
    answers = ssd_scores()
    answers['scores'][:, 0] = 0.01
    with pytest.raises(ModelError, match='`background` in its position'):
        detector(tmp_path, answers, **UNIT)
    assert detector(tmp_path, answers, labels=['background', *LABELS], **UNIT).published == [
        *LABELS
    ]


@pytest.mark.parametrize('answers', LAYOUTS, ids=lambda answers: answers.__name__)
def test_classes_keeps_only_the_named_labels(tmp_path, answers):
    model = of_layout(tmp_path, answers, classes=['box', 'cone'])
    seen(model)
    # The ball has a higher score, and must not use up the limit.
    boxes = model.decode_boxes(model.run(), Thresholds(0.25, 0.45, 1))
    check(boxes, EXPECTED[1:])
    assert boxes.refused == 0


@pytest.mark.parametrize(
    ('name', 'said'),
    [
        ('Cones', "did you mean 'cone'"),
        ('ball', "did you mean 'sports ball'"),
        ('2', "not class numbers; did you mean 'cone'"),
        ('zebra', 'its labels are sports ball, cone'),
        ('background', 'is never published'),
    ],
)
def test_unknown_name_in_classes_is_an_error(tmp_path, name, said):
    with pytest.raises(ModelError, match=f"classes has '{name}', .*{said}"):
        detector(tmp_path, yolov8(), labels=['background', 'sports ball', 'cone'], classes=[name])


# -- invalid outputs -------------------------------------------------------------------------------


def test_invalid_boxes_are_counted_with_a_reason(tmp_path):
    rows = [
        (20, 30, 60, 70, 0.9, 0),
        (130, 30, 150, 70, 0.8, 0),
        (20, np.inf, 60, 70, 0.8, 0),
        (20, 30, 60, 70, 0.8, 3),
    ]
    for number, reason in ((1, 'outside the image'), (2, 'not numbers'), (3, 'is of class 3')):
        answers = {'output0': np.array([rows[0], rows[number]] * 4, float)}
        boxes = seen(detector(tmp_path, answers, {'end2end': 'True'}))
        assert boxes.refused == 4 and reason in boxes.reason
        assert len(boxes.scores) == 4


def test_invalid_scores_raise_an_error(tmp_path):
    model = detector(tmp_path, end_to_end())
    for score, error in ((np.nan, NonFiniteOutputError), (7.0, InvalidOutputError)):
        answers = end_to_end()
        answers['output0'][3, 4] = score
        with pytest.raises(error, match='score'):
            model.decode_boxes([answers['output0']], THRESHOLDS)
        with pytest.raises(ModelError, match='score'):
            detector(tmp_path, answers)


# -- suppression ----------------------------------------------------------------------------------


def slow_twin(corners, scores, classes, overlap_max) -> list[int]:
    """Reference suppression: keep the best box and drop overlapping boxes of its class."""
    left, kept = sorted(range(len(scores)), key=lambda n: -scores[n]), []
    while left:
        best, *left = left
        kept.append(best)
        a = corners[best]
        for other in list(left):
            b = corners[other]
            wide = max(0.0, min(a[2], b[2]) - max(a[0], b[0]))
            high = max(0.0, min(a[3], b[3]) - max(a[1], b[1]))
            areas = sum((c[2] - c[0]) * (c[3] - c[1]) for c in (a, b))
            too_much = wide * high > overlap_max * (areas - wide * high)
            if too_much and classes[other] == classes[best]:
                left.remove(other)
    return kept


def test_nms_matches_the_reference_implementation():
    rng = np.random.default_rng(0)
    for _ in range(30):
        count = int(rng.integers(0, 60))
        low = rng.random((count, 2)) * 60 - 10
        corners = np.concatenate([low, low + 5 + rng.random((count, 2)) * 40], axis=1)
        scores, classes = rng.random(count), rng.integers(0, 3, count)
        kept = suppress(corners, scores, classes, 0.45, 1000)
        assert kept.tolist() == slow_twin(corners, scores, classes, 0.45)
        assert suppress(corners, scores, classes, 0.45, 5).tolist() == kept[:5].tolist()


def test_sigmoid_detr_output_gives_a_box_multiple_labels(tmp_path):
    answers = detr_by_sigmoid()
    answers['pred_logits'][40, 2] = 0.0
    check(seen(detector(tmp_path, answers, **UNIT)), [*EXPECTED, (EXPECTED[0][0], 2, 0.5)])


@pytest.mark.parametrize(('family', 'classes'), [('yolo9', [0, 1, 2]), ('yolo7', [0, 1])])
def test_multi_label_boxes_depend_on_the_model_family(tmp_path, family, classes):
    answers = yolov8_with_corners()
    answers['output'][4 + 2, 40] = 0.5
    assert seen(detector(tmp_path, answers, {'model_family': family})).classes.tolist() == classes


def test_low_score_inverted_boxes_do_not_confuse_box_format_detection(tmp_path):
    answers = end_to_end()
    answers['output0'][:30, :4] = answers['output0'][:30, [2, 3, 0, 1]]
    check(seen(detector(tmp_path, answers)), EXPECTED)
