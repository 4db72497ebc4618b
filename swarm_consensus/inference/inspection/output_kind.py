"""Finds out what the numbers of a classifier mean, from a trial run and the end of its graph."""

from __future__ import annotations

from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.inference.errors import MissingSettingError, ModelError
from swarm_consensus.inference.likelihood import SUM_TOLERANCE
from swarm_consensus.inference.session import OpenedModel
from swarm_consensus.inference.spec import OutputKind, Spec

# Operators that can keep an output between 0 and 1 without being its last.
_BOUNDING = frozenset(('Clip', 'Div', 'HardSigmoid', 'Reciprocal', 'Sigmoid', 'Softmax', 'Tanh'))
# Probabilities that sum to 1 this exactly do not do so by chance.
_EXACT_SUM = 1e-3


def find_output_kind(opened: OpenedModel, output: str, answers: NDArray[Any]) -> OutputKind:
    """
    Return the kind of an output with a number for each label.

    The graph is slow to read, so it is only asked where the values leave a doubt.

    :param answers: the output in a trial run, [runs, labels].
    :raises MissingSettingError: more than one kind remains.
    """
    if answers.max() <= 0.0 and _sums_to_one(np.exp(answers), _EXACT_SUM):
        return OutputKind.LOG_PROBABILITIES
    if not _is_between_0_and_1(answers):
        return OutputKind.LOGITS
    if _sums_to_one(answers, _EXACT_SUM):
        return OutputKind.PROBABILITIES
    graph = opened.read_graph()
    if graph is not None:
        if kind := graph.output_kind(output):
            return kind
        if not graph.head_operators(output) & _BOUNDING:
            return OutputKind.LOGITS
    raise MissingSettingError(
        'its outputs are between 0 and 1, but its graph does not show whether they are scores',
        'output_kind',
        ('scores', 'probabilities', 'logits'),
    )


def single_output_kind(opened: OpenedModel, output: str, spec: Spec) -> OutputKind:
    """
    Return the kind of a single output, which is about the second of two labels.

    :raises ModelError: it is unknown, or `spec` contradicts the graph.
    """
    kind = spec.output_kind
    if kind is OutputKind.SCORES and spec.prior:
        raise ModelError(
            "output_kind is 'scores', but the model has one output and a prior: set "
            "output_kind to 'probabilities'"
        )
    graph = opened.read_graph()
    ending = graph.output_kind(output) if graph else None
    if ending in (OutputKind.PROBABILITIES, OutputKind.LOG_PROBABILITIES):
        raise ModelError(
            'the model ends in a softmax over one number, which is the same for every image: '
            'export it with a Sigmoid in its place'
        )
    if 'output_kind' not in spec.auto:
        # A probability that is taken for a logit would favour the second label on every frame.
        if kind is OutputKind.LOGITS and ending is OutputKind.SCORES:
            raise ModelError(
                "output_kind is 'logits', but the single output comes from a Sigmoid: set "
                "output_kind to 'probabilities'"
            )
        return OutputKind.PROBABILITIES if kind is OutputKind.SCORES else kind
    if ending is OutputKind.SCORES:
        return OutputKind.PROBABILITIES
    raise MissingSettingError(
        'its single output does not come from a Sigmoid, so it may be a regression (docs/sensors.'
        f'md). If it is the logit or the probability of {spec.labels[1]!r}, say which',
        'output_kind',
        ('logits', 'probabilities'),
    )


def output_kind_warning(answers: NDArray[Any], kind: OutputKind) -> str:
    """Return why the outputs are probably not of the kind that the user states, or ''."""
    if kind not in (OutputKind.LOGITS, OutputKind.SCORES):
        return ''
    if not _is_between_0_and_1(answers) or not answers.any():
        return ''
    if _sums_to_one(answers, SUM_TOLERANCE):
        fault = 'unsure' if kind is OutputKind.LOGITS else 'sure'
        return (
            f'its answers sum to 1, as probabilities do, and are taken for {kind.value}, which '
            f"makes the robot far too {fault}; set output_kind to 'probabilities'"
        )
    if kind is OutputKind.SCORES:
        return ''
    return (
        'its answers are between 0 and 1, as a Sigmoid gives them, and are taken for logits, which '
        "makes the robot far too unsure; set output_kind to 'scores'"
    )


def _is_between_0_and_1(answers: NDArray[Any]) -> bool:
    return bool(answers.min() >= 0.0 and answers.max() <= 1.0)


def _sums_to_one(answers: NDArray[Any], tolerance: float) -> bool:
    return bool(np.abs(answers.sum(axis=1) - 1.0).max() < tolerance)
