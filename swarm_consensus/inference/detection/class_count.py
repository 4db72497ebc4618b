"""
Checks the number of labels of a detector with final boxes, whose outputs do not show its classes.

One label too many at the start would give every object the name of another.
"""

from __future__ import annotations

from collections.abc import Sequence

from swarm_consensus.inference.detection import coco
from swarm_consensus.inference.detection.layout import ModelFacts, label_count_error
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.inspection.trial_run import TrialRun
from swarm_consensus.inference.labels import UNUSED

_BOX_NUMBERS = 4
# The box and the objectness, which some networks pass through one Sigmoid with the scores.
_LEADING_NUMBERS = 5
# YOLOv3 has 3 candidates in the channels of a cell, and RetinaNet 9.
_ANCHORS = (1, 3, 9)


def check_class_count(
    facts: ModelFacts, trial: TrialRun, *, first_class: int, may_have_gaps: bool
) -> None:
    """
    Raise ModelError if the metadata or the graph has another number of classes.

    :param first_class: the class of the first label.
    :param may_have_gaps: whether such networks number COCO's classes from 1 to 90.
    """
    labels = facts.labels
    if recorded := len(facts.metadata.labels):
        if len(labels) != recorded:
            raise label_count_error(labels, [recorded], 'by its metadata')
        return
    # TensorFlow's models also return the scores of all classes.
    shapes = [o.answer.shape for o in facts.outputs if o.is_named('multiclass_scores')]
    widths = _widths(shapes or [each.shape for each in trial.logits()])
    counts = {count for width in widths for count in _counts(width)}
    if not labels or (widths and not counts & {len(labels), len(labels) + first_class}):
        likeliest = [width - first_class for width in sorted(widths)[:1]]
        raise label_count_error(labels, likeliest, 'by its graph')
    if not widths and may_have_gaps and coco.lacks_gaps(labels):
        raise ModelError(
            f'the model does not show how many classes it has, and {coco.WITH_GAPS}. If it does '
            f'have {coco.CLASSES} classes, say so with a last label `{UNUSED}`'
        )


def _widths(shapes: Sequence[tuple[int, ...]]) -> set[int]:
    """Return the lengths of the axes that may hold the classes, given the shapes of the logits."""
    # Boxes and objectness may have a Sigmoid of their own.
    shapes = [each for each in shapes if each[-1:] != (_BOX_NUMBERS,) or len(each) > 3] or shapes
    shapes = [each for each in shapes if each[1:2] != (1,)] or shapes
    widths = set()
    for shape in shapes:
        if len(shape) == 5:  # batch, anchors, rows, columns, values
            widths.add(shape[4] - _LEADING_NUMBERS if shape[4] > _LEADING_NUMBERS else shape[4])
        elif len(shape) == 4:  # batch, values, rows, columns
            widths.add(shape[1])
        else:  # candidates and classes, in either order
            widths.update(shape[-2:])
    return widths


def _counts(width: int) -> set[int]:
    """Return the numbers of classes that an axis of this length can hold."""
    per_anchor = {width // anchors for anchors in _ANCHORS if width % anchors == 0}
    return per_anchor | {each - _LEADING_NUMBERS for each in per_anchor}
