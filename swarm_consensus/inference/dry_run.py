"""
Model check that needs no robot and no camera.

The model is loaded as in inference_node and run on random input. This does not measure its quality,
but it shows what kind of values it outputs.
"""

from __future__ import annotations

from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.inference.errors import InvalidOutputError, ModelError, NonFiniteOutputError
from swarm_consensus.inference.likelihood import SUM_TOLERANCE, as_logits
from swarm_consensus.inference.model import LoadedModel
from swarm_consensus.inference.spec import OutputKind

# A single output may sum to 1 by chance.
RUNS = 3


def dry_run(model: LoadedModel) -> str:
    """
    Run a classifier on random input.

    :returns: a warning about a non-fatal problem, or ''.
    :raises ModelError: the model is unusable; the message suggests a fix.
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
    """Return why the outputs are probably not of the declared kind, or ''."""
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
