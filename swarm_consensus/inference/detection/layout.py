"""What is known about a detector when it is loaded, and the layout that is recognised from that."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from numpy.typing import NDArray

from swarm_consensus.core.base.values import value
from swarm_consensus.inference.detection.boxes import BoxEncoding, Grid
from swarm_consensus.inference.detection.coco import coco_advice
from swarm_consensus.inference.detection.heads import SCORE_TOLERANCE, Head
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.labels import background_classes
from swarm_consensus.inference.metadata import Metadata, PixelRange
from swarm_consensus.inference.spec import Activation, DetectorKind

# An output with more boxes than this has not been suppressed yet.
FINAL_MAX = 1000


@value
class Output:
    """A named output for a blank image."""

    name: str
    answer: NDArray[Any]

    def is_named(self, *words: str) -> bool:
        """Return whether its name contains one of the words."""
        return any(word in self.name.lower() for word in words)


@value
class ModelFacts:
    """
    All that a layout is recognised from.

    :param wanted: the layout that the user states.
    :param activation: the one that the user states.
    :param labels: they are checked against a layout, but never choose one.
    :param size: height and width of the input, in px.
    :param selects_boxes: whether the graph has a suppression, or picks its best candidates.
    :param head_operators: returns the operators between the last layers and an output; it is slow.
    """

    outputs: Sequence[Output]
    wanted: DetectorKind
    activation: Activation | None
    labels: Sequence[str]
    metadata: Metadata
    size: tuple[int, int]
    selects_boxes: bool
    head_operators: Callable[[str], frozenset[str]]


@value
class AnswerLayout:
    """
    Description of how to decode a detector's outputs.

    :param outputs: names of the outputs that `head` needs, in order.
    :param batched: whether the outputs have a batch axis.
    :param encoding: box encoding.
    :param suppressed: whether the network already returns only one box per object.
    :param candidates: number of boxes before filtering.
    :param grid: grid cells of the candidates; None if there is no grid.
    :param pixels: the normalisation of its family; None if such networks differ in it.
    """

    kind: DetectorKind
    outputs: tuple[str, ...]
    batched: bool
    head: Head
    encoding: BoxEncoding
    suppressed: bool
    candidates: int
    grid: Grid | None = None
    pixels: PixelRange | None = None


def are_scores(numbers: NDArray[Any]) -> bool:
    """Return whether no value is outside the range 0..1."""
    return not ((numbers < -SCORE_TOLERANCE) | (numbers > 1.0 + SCORE_TOLERANCE)).any()


def label_count_error(labels: Sequence[str], counts: Sequence[int], evidence: str) -> ModelError:
    """
    Return the error for labels that are not as many as a model has classes.

    :param counts: the numbers of labels that would fit; empty if they are unknown.
    :param evidence: a phrase on what shows the classes.
    """
    many = ' or '.join(str(count) for count in dict.fromkeys(counts) if count > 0)
    if not labels:
        return ModelError(
            f'labels is empty, and the model does not name them: give its {many}'.rstrip()
            + ' labels in the order of its classes, or a labels_file'
        )
    advice = f'give {many} labels, in the order of its classes'
    if 0 in background_classes(labels) and len(labels) - 1 in counts:
        advice = f'remove the first, {labels[0]!r}, since this model counts its classes from 0'
    return ModelError(
        f'there are {len(labels)} labels, but {evidence} the model has {many} classes: '
        f'{coco_advice(labels, counts) or advice}'
    )
