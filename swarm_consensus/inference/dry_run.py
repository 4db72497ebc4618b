"""
Whether a model will serve, found out with no robot and no camera.

It is loaded as inference_node loads it, and run on made-up input. What comes out says nothing of
how good the model is, but it shows what kind of numbers it answers with.
"""

from __future__ import annotations

from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.inference.errors import InvalidOutputError, ModelError, NonFiniteOutputError
from swarm_consensus.inference.likelihood import SUM_TOLERANCE, as_logits
from swarm_consensus.inference.model import Model
from swarm_consensus.inference.spec import OutputKind

# One answer may sum to 1 by chance.
RUNS = 3


def dry_run(model: Model) -> str:
    """
    Run a classifier on made-up input.

    :returns: what looks wrong though the node would run; '' where nothing does.
    :raises ModelError: it cannot serve; says what to change.
    """
    spec = model.spec
    source = model.preprocessor.buffer
    random = np.random.default_rng(1)
    answers = []
    for _ in range(RUNS):
        noise = random.random(source.shape)
        source[...] = noise * 255.0 if source.dtype == np.uint8 else noise
        answers.append(model.run().copy())
    try:
        for answer in answers:
            as_logits(answer, spec.output_kind)
    except InvalidOutputError as error:
        raise ModelError(f'model {spec.model}: {error}') from error
    except NonFiniteOutputError as error:
        return f'model {spec.model}: {error}, on noise between 0 and 1'
    doubt = _doubt(np.stack(answers), spec.output_kind)
    return f'model {spec.model}: {doubt}' if doubt else ''


def _doubt(answers: NDArray[Any], kind: OutputKind) -> str:
    """Return why answers are rather not of the declared kind; '' where they may be."""
    if kind not in (OutputKind.LOGITS, OutputKind.SCORES):
        return ''
    if answers.min() < 0.0 or answers.max() > 1.0 or not answers.any():
        return ''
    if np.abs(answers.sum(axis=1) - 1.0).max() < SUM_TOLERANCE:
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
