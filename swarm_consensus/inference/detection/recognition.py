"""
Recognises a detector's layout from its outputs for a blank image, its metadata and its graph.

The number of labels never chooses a layout, since one label too many would make it another.
"""

from __future__ import annotations

from swarm_consensus.inference.detection.layout import AnswerLayout, ModelFacts
from swarm_consensus.inference.detection.separate_outputs import boxes_output, separate_layout
from swarm_consensus.inference.detection.tables import table_layout
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.inspection.kinds import Kind, Port, guess_by_outputs
from swarm_consensus.inference.metadata import TURNED_TASK
from swarm_consensus.inference.spec import DetectorKind


def recognise(facts: ModelFacts) -> AnswerLayout:
    """
    Find the layout of a network's outputs.

    :raises ModelError: no layout or several layouts match; the message suggests a fix.
    """
    if facts.metadata.task == TURNED_TASK:
        raise ModelError('the model outputs rotated boxes: use one with axis-aligned boxes')
    try:
        layout = _layout(facts)
    except ModelError as error:
        if refusal := _other_kind(facts):
            raise ModelError(refusal) from error
        raise
    if layout is None:
        raise ModelError(_other_kind(facts) or _no_layout(facts))
    return layout


def _layout(facts: ModelFacts) -> AnswerLayout | None:
    if (boxes := boxes_output(facts.outputs)) is not None:
        return separate_layout(boxes, facts)
    return next(filter(None, (table_layout(output, facts) for output in facts.outputs)), None)


def _ports(facts: ModelFacts) -> list[Port]:
    return [Port(output.name, output.answer.shape) for output in facts.outputs]


def _other_kind(facts: ModelFacts) -> str:
    """Return the message for a model without a known layout if it is no detector, otherwise ''."""
    ports = _ports(facts)
    guess = guess_by_outputs(ports, 0, facts.metadata.task, facts.size)
    if guess is not None:
        return '' if guess.kind is Kind.DETECTOR else guess.refusal('the model')
    if len(ports) == 1 and len(ports[0].shape) <= 2 and ports[0].length:
        return (
            f'the model looks like a classifier (output {ports[0]}), not a detector: set '
            '`subject` in place of `task: detection`'
        )
    return ''


def _no_layout(facts: ModelFacts) -> str:
    shapes = ', '.join(map(str, _ports(facts)))
    if facts.wanted is not DetectorKind.AUTO:
        return (
            f'detector is {facts.wanted.value!r}, but no output of the model has that layout '
            f'({shapes}): leave detector out'
        )
    return (
        f'the outputs of the model ({shapes}) have no known layout of a detector: export it with '
        'one of the layouts in docs/detectors.md'
    )
