"""
Names the kind of a model from the names and shapes of its tensors, and from its metadata.

The result chooses the task in `swarm init`, and explains why a model was refused. It never refuses
a model that loads.
"""

from __future__ import annotations

from collections.abc import Sequence
from enum import Enum
import math
import re

from swarm_consensus.core.base.values import value
from swarm_consensus.inference.shapes import Axis, format_shape


class Kind(Enum):
    """The kind of a model; the value is its name in a sentence."""

    DETECTOR = 'a detector'
    ROTATED_DETECTOR = 'a detector of rotated boxes'
    SEGMENTER = 'a segmentation model'
    DEPTH = 'a depth estimator'
    DENSE = 'a depth estimator or a segmentation model'
    KEYPOINTS = 'a pose or keypoint model'
    EMBEDDING = 'an embedding model or feature extractor'
    REGRESSION = 'a regression model'
    TEXT = 'a text model'
    SPEECH = 'a speech or audio model'
    POLICY = 'a control policy'


@value
class Port:
    """
    An input or output of a model.

    :param is_float: whether its elements are floating-point numbers.
    :param is_linear: whether a linear layer or an activation of classes computes this output; None
        if that is unknown.
    """

    name: str
    shape: tuple[Axis, ...]
    is_float: bool = True
    is_linear: bool | None = None

    @property
    def sizes(self) -> list[int]:
        """Return the fixed axes that are longer than 1."""
        return [axis for axis in self.shape if isinstance(axis, int) and axis != 1]

    @property
    def length(self) -> int | None:
        """Return how many numbers it has if it is a vector: 0 if that is free, otherwise None."""
        is_free = not all(isinstance(axis, int) for axis in self.shape[1:])
        if len(self.sizes) > 1 or (is_free and len(self.shape) > 2):
            return None
        return 0 if is_free else math.prod(self.sizes)

    def fits(self, labels: int) -> bool:
        """Return whether it can be the output of a classifier with that many labels."""
        return self.is_float and (self.length in (0, labels) or (self.length, labels) == (1, 2))

    def __str__(self) -> str:
        return f'{self.name} {format_shape(self.shape)}'


@value
class Guess:
    """
    The kind of a model, with the evidence for it.

    :param is_recorded: whether the metadata states it.
    :param length: of the output, if the model may also be a classifier with that many outputs.
    """

    kind: Kind
    evidence: str
    is_recorded: bool = False
    length: int = 0

    @property
    def statement(self) -> str:
        """Return the predicate of a sentence about the model."""
        verb = 'is' if self.is_recorded else 'looks like'
        return f'{verb} {self.kind.value} ({self.evidence})'

    def refusal(self, model: str) -> str:
        """Return why it does not run as declared, and what to do; `model` begins the sentence."""
        if self.kind is Kind.DETECTOR:
            return (
                f'{model} {self.statement}, not a classifier: set `task: detection` in place '
                'of `subject`, or give the subject `detect`; see docs/detectors.md'
            )
        advice = _ADVICE[self.kind]
        if self.length == 1:
            advice += '. If its one number means no or yes, give two labels in that order'
        elif self.length:
            advice += f'. If it is a classifier, give {self.length} labels'
        if self.kind is Kind.REGRESSION:
            return f'{model} {self.statement}, not a classifier: {advice}'
        return f'{model} {self.statement}, which inference_node does not run: {advice}'


_OWN_NODE = 'run it in a node of your own, and publish its conclusion as a Belief on `belief`'
_ADVICE = {
    Kind.ROTATED_DETECTOR: 'use a detector with axis-aligned boxes',
    Kind.SEGMENTER: f'use a detector to find objects, or {_OWN_NODE}',
    Kind.DEPTH: 'run it in a node of your own; `places: depth` can use a metric depth image',
    Kind.DENSE: _OWN_NODE,
    Kind.KEYPOINTS: f'use a detector to find people or objects, or {_OWN_NODE}',
    Kind.EMBEDDING: 'train a classification layer on its features, and export both as one model',
    Kind.REGRESSION: 'give its subject `numbers`, and set `task: regression` (docs/sensors.md)',
    Kind.TEXT: f'see docs/agents.md for language models, or {_OWN_NODE}',
    Kind.SPEECH: _OWN_NODE,
    Kind.POLICY: 'run it in your controller; the swarm decides among labels, and not on actions',
}
# Ultralytics' models for `segment` and `pose` also give boxes, and run as detectors.
_TASKS = {
    **dict.fromkeys(('detect', 'segment', 'pose'), Kind.DETECTOR),
    'obb': Kind.ROTATED_DETECTOR,
    'semantic': Kind.SEGMENTER,
    'depth': Kind.DEPTH,
}
# The first pattern that matches the name of a tensor decides.
_INPUT_NAMES = {
    Kind.SPEECH: r'input_features|input_values|audio|waveform|speech|(\b|_)mels?(\b|_)',
    Kind.TEXT: r'input_ids|token|(\b|_)text',
    Kind.POLICY: r'(\b|_)obs(\b|_|erv)|proprio|joint',
}
_OUTPUT_NAMES = {
    Kind.DETECTOR: r'box|\bdets\b',
    Kind.DEPTH: r'depth|disparity',
    Kind.KEYPOINTS: r'keypoint|landmark|simcc|kpts',
    Kind.SEGMENTER: r'mask|(\b|_)seg',
    Kind.POLICY: r'(\b|_)actions?(\b|_)',
    Kind.EMBEDDING: r'embed|hidden_state|pooler|feature',
    Kind.REGRESSION: r'regress|steering|(\b|_)angle',
}
# The usual numbers of features of convolutional networks and transformers.
_FEATURE_WIDTHS = (192, 256, 384, 512, 576, 768, 960, 1024, 1280, 1536, 2048, 4096)
# The body and the whole body in COCO.
_KEYPOINT_COUNTS = (17, 133)
_FEATURE_MAP_SIDE_MAX = 32
# A candidate of a detector has a box and at least one score.
_CANDIDATE_COLUMNS_MIN = 5
# A transformer has one token for each patch, and may have a class token and four registers.
_EXTRA_TOKENS = (0, 1, 5)


def image_size(port: Port) -> tuple[Axis, ...] | None:
    """Return the height and width of an input, or None if it cannot hold an image."""
    if len(port.shape) not in (3, 4):
        return None
    first, _, last = port.shape[-3:]
    if len(port.shape) == 3 and first != 3 and last not in (1, 3):
        # Sequences and spectrograms have the shape [batch, a, b].
        return None
    return port.shape[-3:-1] if first not in (1, 3) and last in (1, 3) else port.shape[-2:]


def guess_by_inputs(inputs: Sequence[Port], outputs: Sequence[Port]) -> Guess | None:
    """Return the kind of a model whose inputs one sensor cannot fill, or None if it is unknown."""
    evidence = _listed('input', inputs)
    if kind := _by_name(inputs, _INPUT_NAMES):
        return Guess(kind, evidence)
    if _by_name(outputs, _OUTPUT_NAMES) is Kind.POLICY:
        return Guess(Kind.POLICY, f'{evidence}; {_listed("output", outputs)}')
    return None


def guess_by_outputs(
    outputs: Sequence[Port], labels: int, task: str, size: tuple[Axis, ...] | None
) -> Guess | None:
    """
    Return the kind of a model, or None if it may be a classifier or is unknown.

    :param labels: the number of labels; 0 if they are unknown.
    :param task: from the model's metadata.
    :param size: height and width of its input image; None if it takes no image.
    """
    if labels and any(port.fits(labels) and port.length for port in outputs):
        return None
    if task in _TASKS:
        return Guess(_TASKS[task], f'its metadata has the task {task!r}', is_recorded=True)
    if not outputs or task == 'classify':
        return None
    evidence = _listed('output', outputs)
    kind = _by_name(outputs, _OUTPUT_NAMES)
    vectors = [port for port in outputs if port.length is not None]
    if len(vectors) == len(outputs) and not (kind is Kind.DETECTOR and len(outputs) > 1):
        if len(outputs) > 1 or not vectors[0].length:
            return Guess(kind, evidence) if kind is Kind.POLICY else None
        kind = kind or _of_vector(vectors[0])
        return Guess(kind, evidence, length=vectors[0].length) if kind else None
    if size is not None:
        kind = kind or _of_images(outputs, size)
    return Guess(kind, evidence) if kind else None


def _by_name(ports: Sequence[Port], patterns: dict[Kind, str]) -> Kind | None:
    names = ' '.join(port.name.lower() for port in ports)
    return next((kind for kind, pattern in patterns.items() if re.search(pattern, names)), None)


def _listed(role: str, ports: Sequence[Port]) -> str:
    shown = ', '.join(map(str, ports[:4])) + (', ...' if len(ports) > 4 else '')
    return f'{role}{"s" if len(ports) > 1 else ""} {shown}'


def _of_vector(output: Port) -> Kind | None:
    if output.length == 1:
        return Kind.REGRESSION
    if output.length in _FEATURE_WIDTHS and not output.is_linear:
        return Kind.EMBEDDING
    return None


def _of_images(outputs: Sequence[Port], size: tuple[Axis, ...]) -> Kind | None:
    """Return the kind of an image model by the shapes of its outputs."""
    if len(outputs) > 1 and any(port.shape[-1:] == (4,) for port in outputs):
        return Kind.DETECTOR
    shapes = [port.shape for port in outputs if port.length is None]
    shape = shapes[0]
    if shape[-1] in (2, 3) and shape[-2] in _KEYPOINT_COUNTS:
        return Kind.KEYPOINTS
    if len(shape) == 3:
        return _of_table(shape[1], shape[2], size)
    # Maps of several sizes may be the undecoded outputs of a detector.
    if len(shape) == 4 and len({each[-2:] for each in shapes}) == 1:
        return _of_map(shape, size)
    return None


def _of_table(rows: Axis, columns: Axis, size: tuple[Axis, ...]) -> Kind | None:
    if (rows, columns) == size:
        return Kind.DENSE
    if columns in _FEATURE_WIDTHS and isinstance(rows, int):
        patches = (max(rows - extra, 0) for extra in _EXTRA_TOKENS)
        if any(count > _CANDIDATE_COLUMNS_MIN**2 and _is_square(count) for count in patches):
            return Kind.EMBEDDING
    fixed = [axis for axis in (rows, columns) if isinstance(axis, int)]
    return Kind.DETECTOR if fixed and min(fixed) >= _CANDIDATE_COLUMNS_MIN else None


def _is_square(number: int) -> bool:
    return math.isqrt(number) ** 2 == number


def _of_map(shape: tuple[Axis, ...], size: tuple[Axis, ...]) -> Kind:
    channels, side = (shape[3], shape[1]) if shape[1:3] == size else (shape[1], shape[2])
    if not isinstance(channels, int) or channels == 1:
        return Kind.DENSE
    if isinstance(side, int) and side != size[0]:
        if channels in _FEATURE_WIDTHS and side <= _FEATURE_MAP_SIDE_MAX:
            return Kind.EMBEDDING
        if channels in _KEYPOINT_COUNTS:
            return Kind.KEYPOINTS
    return Kind.SEGMENTER
