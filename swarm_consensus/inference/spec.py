"""
User settings for a model and its input, as one frozen and validated value.

Field names match the parameters of inference_node, so that every error can name the parameter to
change.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import fields
from enum import Enum
import math
from typing import Any

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.zones import PRESENCE_LABELS
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.labels import distinct
from swarm_consensus.inference.subjects.questions import selected_labels

# Lets the model determine a value: the default here, or the convention of its detector family.
AUTO = 'auto'
CROP_FRACTION_MIN = 0.05


class ModelTask(Enum):
    """Task of a model."""

    CLASSIFICATION = 'classification'
    DETECTION = 'detection'
    REGRESSION = 'regression'


class DeviationSource(Enum):
    """Source of a regression's standard deviations: a parameter, or a form of model output."""

    SETTING = 'setting'
    DEVIATIONS = 'deviations'
    VARIANCES = 'variances'
    LOG_DEVIATIONS = 'log_deviations'
    LOG_VARIANCES = 'log_variances'


class DetectorKind(Enum):
    """Output layouts of detectors, named after the networks that use them."""

    AUTO = 'auto'
    YOLOV5 = 'yolov5'
    YOLOV6 = 'yolov6'
    YOLOV7 = 'yolov7'
    YOLOV8 = 'yolov8'
    YOLOX = 'yolox'
    END_TO_END = 'end_to_end'
    RTDETR = 'rtdetr'
    DETR = 'detr'
    SSD = 'ssd'


class Activation(Enum):
    """The function that turns the outputs of a detector into scores."""

    NONE = 'none'
    SIGMOID = 'sigmoid'
    SOFTMAX = 'softmax'


class Normalisation(Enum):
    """The usual ways to scale pixels for a model."""

    IMAGENET = 'imagenet'
    UNIT = 'unit'
    SYMMETRIC = 'symmetric'
    RAW = 'raw'


class InputKind(Enum):
    """Message type of the sensor."""

    IMAGE = 'image'
    COMPRESSED_IMAGE = 'compressed_image'
    LASER_SCAN = 'laser_scan'
    TENSOR = 'tensor'

    @property
    def is_picture(self) -> bool:
        """Return whether the data is an image."""
        return self in (InputKind.IMAGE, InputKind.COMPRESSED_IMAGE)


class Layout(Enum):
    """Axis order of a model's image input."""

    NCHW = 'nchw'
    NHWC = 'nhwc'
    FLAT = 'flat'  # all pixels on one axis, row by row, with interleaved colours


class Color(Enum):
    """Colour channel order of a model's input."""

    RGB = 'rgb'
    BGR = 'bgr'
    GRAY = 'gray'

    @property
    def channels(self) -> int:
        """Return the number of channels."""
        return 1 if self is Color.GRAY else 3


class Resize(Enum):
    """The filter that resizes an image; all use half-pixel centres."""

    NEAREST = 'nearest'
    BILINEAR = 'bilinear'  # like OpenCV
    BILINEAR_ANTIALIAS = 'bilinear_antialias'  # like Pillow
    BICUBIC_ANTIALIAS = 'bicubic_antialias'


class Fit(Enum):
    """Handling of an image whose aspect ratio differs from the model's input."""

    STRETCH = 'stretch'
    CROP = 'crop'  # the largest centred region with the input's aspect ratio
    LETTERBOX = 'letterbox'  # whole image centred, with gray padding
    LETTERBOX_CORNER = 'letterbox_corner'  # whole image in the upper left corner


class ScanFill(Enum):
    """Replacement for an invalid range."""

    RANGE_MAX = 'range_max'
    RANGE_MIN = 'range_min'
    ZERO = 'zero'


class OutputKind(Enum):
    """Meaning of a model's output values."""

    LOGITS = 'logits'
    PROBABILITIES = 'probabilities'
    LOG_PROBABILITIES = 'log_probabilities'
    SCORES = 'scores'  # independent per label, as from a Sigmoid


@value
class CentreCrop:
    """
    Centre crop settings of a classifier's library.

    :param fraction: fraction of each side that is kept, after `fit`.
    :param rounds_down: round an odd margin down (transformers) rather than to even (torchvision).
        This one pixel can change a probability by 0.2.
    """

    fraction: float = 1.0
    rounds_down: bool = False


def exact_fraction(side: int, share: float) -> float:
    """Return the centre crop fraction of a library, which resizes to whole pixels first."""
    if share <= 0:
        raise ValueError(share)
    return side / max(side, math.floor(side / share))


@value
class Spec:
    """
    The settings of one model; `InferenceSettings` describes the fields.

    :param activation: None infers it from the model; likewise `normalisation`.
    :param centre_crop: from `crop_fraction` or the model's files; not a parameter.
    :param auto: names of the fields that the user leaves to the model.
    """

    input: InputKind
    model: str
    labels: tuple[str, ...]
    model_hash: str = ''
    exchange: str = ''
    output: str = ''
    output_kind: OutputKind = OutputKind.LOGITS
    prior: tuple[float, ...] = ()
    layout: Layout = Layout.NCHW
    color: Color = Color.RGB
    input_width: int = 0
    input_height: int = 0
    input_length: int = 0
    resize: Resize = Resize.BILINEAR
    fit: Fit = Fit.STRETCH
    crop: tuple[float, ...] = ()
    scale: float = 0.0
    mean: tuple[float, ...] = ()
    std: tuple[float, ...] = ()
    stretch_range: bool = False
    stretch_limits: tuple[float, ...] = ()
    nan_value: float = 0.0
    scan_nan: ScanFill = ScanFill.RANGE_MAX
    scan_range_max: float = 0.0
    image_pixels_max: int = 16_777_216
    providers: tuple[str, ...] = ('CPUExecutionProvider',)
    threads_intra: int = 1
    threads_inter: int = 1
    spin: bool = False
    warm_up_runs: int = 3
    task: ModelTask = ModelTask.CLASSIFICATION
    detector: DetectorKind = DetectorKind.AUTO
    activation: Activation | None = None
    classes: tuple[str, ...] = ()
    provider_options: tuple[str, ...] = ()
    engine_timeout: float = 3600.0
    crop_fraction: float = 0.0
    normalisation: Normalisation | None = None
    centre_crop: CentreCrop = CentreCrop()
    auto: tuple[str, ...] = ()
    detect: tuple[str, ...] = ()
    zones: tuple[str, ...] = ()
    image_zones: tuple[str, ...] = ()
    select: tuple[str, ...] = ()
    numbers: tuple[str, ...] = ()
    deviation: tuple[float, ...] = ()
    deviation_from: DeviationSource = DeviationSource.SETTING
    deviation_output: str = ''
    rotate: str = AUTO
    fields: tuple[str, ...] = ()

    @property
    def answers(self) -> tuple[str, ...]:
        """Return the labels of the beliefs."""
        if self.detect:
            return PRESENCE_LABELS
        return selected_labels(self.select) if self.select else self.labels

    @property
    def turns(self) -> int:
        """Return the clockwise quarter turns of `rotate`, for images without a transform."""
        return 0 if self.rotate == AUTO else int(self.rotate) // 90

    @property
    def normalises(self) -> bool:
        """Return whether any of `scale`, `mean` and `std` is set."""
        return bool(self.scale or self.mean or self.std)

    def __post_init__(self) -> None:
        self._check_task()
        if 0 < self.crop_fraction < CROP_FRACTION_MIN:
            raise ModelError(
                f'crop_fraction is {self.crop_fraction:g}: give at least {CROP_FRACTION_MIN:g}'
            )
        if self.model_hash and not _is_sha256(self.model_hash):
            raise ModelError(
                f'model_hash is {self.model_hash!r}: give the 64 hexadecimal digits that '
                '`swarm check` prints, or leave it empty'
            )
        if self.prior and not self.detect:
            self._check_prior()
        if self.input.is_picture:
            self._check_picture()
        elif self.turns or self.normalisation:
            name = 'rotate' if self.turns else 'normalisation'
            raise ModelError(f'{name} is for images, but input is {self.input.value}: remove it')
        else:
            for name in ('mean', 'std'):
                if len(getattr(self, name)) > 1:
                    raise ModelError(
                        f'{name} has {len(getattr(self, name))} values: give one, because '
                        f'{self.input.value} has no channels'
                    )
        if not all(math.isfinite(s) and s > 0 for s in self.std):
            raise ModelError('std has a value that is not above 0: the input is divided by std')
        if not self.providers:
            raise ModelError("providers is empty: give at least 'CPUExecutionProvider'")

    def _check_task(self) -> None:
        for task, (models, names) in _TASK_FIELDS.items():
            for name in names:
                if task is not self.task and getattr(self, name):
                    raise ModelError(
                        f'{name} is for {models}: remove it, or set task: {task.value}'
                    )
        if self.task is ModelTask.REGRESSION:
            self._check_regression()
        elif self.task is ModelTask.CLASSIFICATION:
            # With `select`, the model may provide its labels when it is loaded.
            if self.labels or not self.select:
                _check_labels(self.labels)
        elif not self.input.is_picture:
            raise ModelError(
                f'input is {self.input.value!r}, but a detector needs images: set it to '
                "'image' or 'compressed_image'"
            )
        elif self.crop_fraction:
            raise ModelError('crop_fraction is for classifiers: remove it, or use crop')

    def _check_regression(self) -> None:
        if not self.numbers:
            raise ModelError("numbers is empty: name the model's outputs, in order")
        if self.prior or self.output_kind is not OutputKind.LOGITS:
            name = 'prior' if self.prior else 'output_kind'
            raise ModelError(f'{name} is for classifiers; a regression has no labels: remove it')
        if self.deviation_from is not DeviationSource.SETTING:
            if self.deviation:
                raise ModelError('deviation and deviation_from are both set: leave one of them out')
        elif self.deviation_output:
            raise ModelError('deviation_output needs deviation_from, which says what it holds')
        elif not self.deviation:
            raise ModelError(
                "deviation is missing: give the standard deviation of the model's error, or set "
                'deviation_from if the model gives it'
            )
        elif len(self.deviation) not in (1, len(self.numbers)):
            raise ModelError(
                f'deviation has {len(self.deviation)} values for {len(self.numbers)} numbers: '
                'give one for all, or one for each'
            )

    def _check_prior(self) -> None:
        labels = self.labels
        if len(self.prior) != len(labels) and (labels or not self.select):
            raise ModelError(
                f'prior has {len(self.prior)} values for {len(labels)} labels: give one '
                'for each label, in the same order, or leave it empty'
            )
        if not all(math.isfinite(p) and p > 0 for p in self.prior):
            raise ModelError('prior has a value that is not above 0: the log of it is needed')

    def _check_picture(self) -> None:
        channels = self.color.channels
        for name in ('mean', 'std'):
            count = len(getattr(self, name))
            if count not in (0, 1, channels):
                raise ModelError(
                    f'{name} has {count} values, but color {self.color.value!r} has {channels}: '
                    'give one for all channels or one for each'
                )
        if self.normalisation is Normalisation.IMAGENET and self.color is Color.GRAY:
            raise ModelError("normalisation 'imagenet' is for colour, but the model takes gray")
        if self.stretch_limits:
            if not self.stretch_range:
                raise ModelError('stretch_limits has no effect: set stretch_range, or remove it')
            if len(self.stretch_limits) != 2 or self.stretch_limits[0] >= self.stretch_limits[1]:
                raise ModelError(
                    f'stretch_limits is {list(self.stretch_limits)}: give the value of black, and '
                    'then the higher one of white'
                )
        if self.crop:
            if len(self.crop) != 4:
                raise ModelError(
                    f'crop has {len(self.crop)} values: give left, top, right, bottom as '
                    'fractions of the image, or leave it empty'
                )
            left, top, right, bottom = self.crop
            if not (0 <= left < right <= 1 and 0 <= top < bottom <= 1):
                raise ModelError(
                    f'crop is {list(self.crop)}: left must be below right and top below bottom, '
                    'all between 0 and 1'
                )


def spec_from(values: Mapping[str, Any]) -> Spec:
    """
    Create a Spec from parameter values, ignoring unknown names.

    :raises ModelError: a value is invalid; the message names the parameter.
    """
    arguments: dict[str, Any] = {}
    left = []
    for field in fields(Spec):
        if field.name not in values:
            continue
        value = values[field.name]
        enum = _ENUMS.get(field.name)
        if value == AUTO and enum not in (None, DetectorKind):
            left.append(field.name)
            continue
        if enum is not None:
            try:
                value = enum(value)
            except ValueError:
                allowed = ', '.join(repr(member.value) for member in enum)
                raise ModelError(f'{field.name} is {value!r}: choose one of {allowed}') from None
        elif isinstance(value, list):
            value = tuple(value)
        arguments[field.name] = value
    may_repeat = values.get('labels_file') or values.get('select')
    if may_repeat and arguments.get('task') is not ModelTask.DETECTION:
        arguments['labels'] = tuple(distinct(arguments['labels']))
    return Spec(**arguments, auto=tuple(left))


# The fields that only one task uses.
_TASK_FIELDS = {
    ModelTask.CLASSIFICATION: ('classifiers', ('select',)),
    ModelTask.DETECTION: ('detectors', ('classes', 'activation', 'detect', 'zones', 'image_zones')),
    ModelTask.REGRESSION: ('regressions', ('numbers', 'deviation', 'deviation_output')),
}
_ENUMS: dict[str, type[Enum]] = {
    'deviation_from': DeviationSource,
    'task': ModelTask,
    'detector': DetectorKind,
    'activation': Activation,
    'normalisation': Normalisation,
    'input': InputKind,
    'output_kind': OutputKind,
    'layout': Layout,
    'color': Color,
    'resize': Resize,
    'fit': Fit,
    'scan_nan': ScanFill,
}


def _check_labels(labels: tuple[str, ...]) -> None:
    if len(labels) < 2:
        raise ModelError(
            f'labels has {len(labels)} entries: give the answers that the model can give, in the '
            'order of its outputs, at least 2'
        )
    seen = set()
    for label in labels:
        if not label:
            raise ModelError('labels has an empty entry: every answer needs a name')
        if label in seen:
            raise ModelError(f'labels has {label!r} twice: rename one, or use labels_file')
        seen.add(label)


def _is_sha256(text: str) -> bool:
    return len(text) == 64 and all(digit in '0123456789abcdefABCDEF' for digit in text)
