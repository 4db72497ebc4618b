"""The metadata of an ONNX file: that of the standard, Ultralytics, LibreYOLO and RF-DETR."""

from __future__ import annotations

import ast
from collections.abc import Mapping
from dataclasses import replace
import json
import math
from typing import Any

from swarm_consensus.core.base.values import value
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.labels import CLASSES_MAX, UNUSED, labels_of
from swarm_consensus.inference.shapes import Sides
from swarm_consensus.inference.spec import Activation, CentreCrop, Color, Fit, OutputKind, Resize

# Exporters give this task name to networks with oriented bounding boxes.
TURNED_TASK = 'obb'
RFDETR_KEY = 'rfdetr_inference'


@value
class PixelRange:
    """
    Normalisation of pixel values for a network.

    :param brightest: value that the brightest pixel is scaled to.
    :param mean: subtracted after scaling; empty skips this step.
    :param std: final divisor; empty skips this step.
    """

    brightest: float
    mean: tuple[float, ...] = ()
    std: tuple[float, ...] = ()

    def __post_init__(self) -> None:
        numbers = (self.brightest, *self.mean, *self.std)
        if not all(map(math.isfinite, numbers)) or min((self.brightest, *self.std)) <= 0:
            raise ValueError(f'invalid normalisation: {self}')


IMAGENET = PixelRange(1.0, (0.485, 0.456, 0.406), (0.229, 0.224, 0.225))
UNIT = PixelRange(1.0)
SYMMETRIC = PixelRange(1.0, (0.5,), (0.5,))
RAW = PixelRange(255.0)
# The values of the keys in the ONNX standard, which ignore the letter case.
_STANDARD_RANGES = {'nominalrange_0_255': RAW, 'normalized_0_1': UNIT, 'normalized_1_1': SYMMETRIC}
_STANDARD_BGR = 'bgr8'


@value
class Metadata:
    """
    Metadata of a model; missing fields are empty, 0 or None.

    :param labels: class names, by class index.
    :param height: input height at export, in px; `width` is the input width.
    :param task: task that the network was trained for.
    :param network: lower-case name of the network or its family.
    :param pads_corner: whether the image is aligned to the upper left corner of the input.
    :param cut_first: whether boxes are clipped to the image before suppression.
    :param multi_label: whether a box is reported for every label above the threshold.
    :param class_count: number of classes according to a file next to the model.
    :param sides: how the input size follows the image, if the model does not fix it.
    :param centre_crop: crop settings that accompany `fit`.
    :param sources: names of the adjacent files that were read.
    """

    labels: tuple[str, ...] = ()
    height: int = 0
    width: int = 0
    task: str = ''
    network: str = ''
    pads_corner: bool = False
    cut_first: bool = False
    multi_label: bool = False
    pixels: PixelRange | None = None
    class_count: int = 0
    sides: Sides | None = None
    fit: Fit | None = None
    centre_crop: CentreCrop = CentreCrop()
    resize: Resize | None = None
    color: Color | None = None
    activation: Activation | None = None
    output_kind: OutputKind | None = None
    sources: tuple[str, ...] = ()


def read_metadata(properties: Mapping[str, str]) -> Metadata:
    """
    Read the properties of an ONNX file.

    :raises ModelError: the RF-DETR metadata is invalid.
    """
    if RFDETR_KEY in properties:
        try:
            return _from_rfdetr(_read(properties[RFDETR_KEY]))
        except (ArithmeticError, AttributeError, TypeError, ValueError) as error:
            raise ModelError(
                f"the model's metadata {RFDETR_KEY} is invalid ({error}): export the model again"
            ) from error
    metadata = _from_yolo(properties)
    if metadata.task == 'classify' and 'model_family' not in properties:
        # Ultralytics crops the centre, and exports its classifiers with the softmax.
        metadata = replace(
            metadata,
            pixels=UNIT,
            fit=Fit.CROP,
            resize=Resize.BILINEAR_ANTIALIAS,
            output_kind=OutputKind.PROBABILITIES,
        )
    standard = {key.lower(): text.lower() for key, text in properties.items()}
    if pixels := _STANDARD_RANGES.get(standard.get('image.nominalpixelrange', '')):
        is_bgr = standard.get('image.bitmappixelformat') == _STANDARD_BGR
        metadata = replace(metadata, pixels=pixels, color=Color.BGR if is_bgr else None)
    return metadata


def _from_rfdetr(about: Mapping[str, Any]) -> Metadata:
    names = {int(number): str(name) for number, name in about.get('class_id_to_name', {}).items()}
    names = names or dict(enumerate(labels_of(about.get('class_names'))))
    # COCO's class numbers have gaps, and a model can have more classes than names.
    count = max(max(names) + 1, int(about.get('num_classes', 0))) if names else 0
    if count > CLASSES_MAX:
        raise ValueError(f'{count} classes')
    mean = tuple(map(float, about.get('means', IMAGENET.mean)))
    std = tuple(map(float, about.get('stds', IMAGENET.std)))
    _, _, height, width = map(int, about.get('input_shape', (0, 0, 0, 0)))
    return Metadata(
        labels=tuple(names.get(number, UNUSED) for number in range(count)),
        height=height,
        width=width,
        pixels=PixelRange(255 * float(about.get('pixel_scale', 1 / 255)), mean, std),
        resize=Resize.BILINEAR_ANTIALIAS if about.get('resize_antialias') else None,
        activation=Activation.SIGMOID,
    )


def _from_yolo(properties: Mapping[str, str]) -> Metadata:
    height, width = _size(properties)
    family = properties.get('model_family', '')
    return Metadata(
        labels=labels_of(_read(properties.get('names', ''))),
        height=height,
        width=width,
        task=properties.get('task', ''),
        network=(family or properties.get('description', '')).lower(),
        # Only LibreYOLO records a model family.
        cut_first=bool(family),
        multi_label=family.startswith('yolo9'),
        pixels=IMAGENET if family.startswith('rfdetr') else None,
        activation=Activation.SIGMOID if family.startswith('rfdetr') else None,
        # LibreYOLO aligns images top left, except for YOLO-NAS or if its metadata disagrees.
        pads_corner=bool(family)
        and family != 'yolonas'
        and properties.get('letterbox_pad', '') != 'center',
    )


def _size(properties: Mapping[str, str]) -> tuple[int, int]:
    both = _read(properties.get('imgsz', ''))
    sides = both if isinstance(both, list) else [both, both]
    if 'imgsz_h' in properties:
        sides = [_read(properties.get(key, '')) for key in ('imgsz_h', 'imgsz_w')]
    if len(sides) != 2 or any(type(side) is not int for side in sides):
        return 0, 0
    return sides[0], sides[1]


def _read(text: str) -> Any:
    """Parse a JSON value or a Python literal; return None if the text is neither."""
    try:
        return json.loads(text)
    except (ValueError, RecursionError):
        pass
    try:
        return ast.literal_eval(text)
    except (ValueError, SyntaxError, RecursionError, MemoryError, TypeError):
        return None
