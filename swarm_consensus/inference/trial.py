"""
Evaluation of a model on a held-out batch before it is used.

The batch is a user-provided .npz file with preprocessed model inputs and the label of each example.
"""

from __future__ import annotations

from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.problems import ParametersError
from swarm_consensus.core.base.values import value
from swarm_consensus.inference.errors import (
    InvalidOutputError,
    ModelError,
    NonFiniteOutputError,
    describe_error,
)
from swarm_consensus.inference.likelihood import as_logits, log_softmax
from swarm_consensus.inference.model import LoadedModel
from swarm_consensus.inference.parameter_file import read_arrays

INPUTS = 'inputs'
LABELS = 'labels'


@value
class HeldOut:
    """
    A held-out evaluation batch.

    :param inputs: shape (examples, model input size), with the model's input type.
    :param labels: shape (examples,), index of the true label of each.
    """

    inputs: NDArray[Any]
    labels: NDArray[np.int64]


@value
class Score:
    """
    Evaluation result of a model.

    :param accuracy: top-1 accuracy, 0..1.
    :param loss: mean negative log-likelihood of the true labels at temperature 1, nats.
    """

    accuracy: float
    loss: float


def load_held_out(path: Path, model: LoadedModel) -> HeldOut:
    """
    Read a batch.

    :param path: .npz file with `inputs`, shape (examples, ...) matching the model's input size, and
        `labels`, shape (examples,), as indices or names.
    :param model: model that the batch is for.
    :raises ModelError: the file is invalid; the message suggests a fix.
    """
    stated = f'held_out {path}'
    try:
        with path.open('rb') as file:
            arrays = read_arrays(file)
        inputs = arrays[INPUTS]
        labels = arrays[LABELS]
    except FileNotFoundError:
        raise ModelError(f'{stated} does not exist: set it to a .npz file') from None
    except KeyError as error:
        raise ModelError(f'{stated} has no {error}; it needs {INPUTS} and {LABELS}') from error
    except (OSError, ParametersError) as error:
        raise ModelError(f'{stated} cannot be read: {error}') from error
    buffer = model.preprocessor.buffer
    if labels.ndim != 1 or len(labels) == 0 or inputs.shape[:1] != labels.shape:
        raise ModelError(
            f'{stated}: {INPUTS} has shape {list(inputs.shape)} and {LABELS} '
            f'{list(labels.shape)}; expected (examples, ...) and (examples,)'
        )
    if inputs.dtype.kind not in 'fiu' or inputs[0].size != buffer.size:
        raise ModelError(
            f'{stated}: {INPUTS} has {inputs[0].size} numbers of {inputs.dtype} an example, but '
            f'the model takes {buffer.size}, after pre-processing: {list(buffer.shape)}'
        )
    return HeldOut(
        inputs.reshape(len(labels), -1).astype(buffer.dtype),
        _indices(labels, model.spec.labels, stated),
    )


def _indices(labels: NDArray[Any], names: tuple[str, ...], stated: str) -> NDArray[np.int64]:
    if labels.dtype.kind == 'U':
        place = {name: index for index, name in enumerate(names)}
        unknown = sorted(set(labels.tolist()) - set(names))
        if unknown:
            raise ModelError(f'{stated}: label {unknown[0]!r} is none of {", ".join(names)}')
        return np.array([place[name] for name in labels.tolist()], np.int64)
    if labels.dtype.kind not in 'iu':
        raise ModelError(f'{stated}: {LABELS} are {labels.dtype}; expected indices or names')
    if labels.min() < 0 or labels.max() >= len(names):
        raise ModelError(
            f'{stated}: {LABELS} range from {labels.min()} to {labels.max()}, but there are '
            f'{len(names)} labels'
        )
    return labels.astype(np.int64)


def score(model: LoadedModel, held_out: HeldOut) -> Score:
    """
    Evaluate a model one example at a time; needs exclusive use of its input buffer.

    :raises ModelError: an output is not finite or not of the declared kind.
    """
    buffer = model.preprocessor.buffer
    logits = np.empty((len(held_out.labels), len(model.spec.labels)))
    for number, example in enumerate(held_out.inputs):
        buffer[...] = example.reshape(buffer.shape)
        try:
            logits[number] = as_logits(model.run(), model.spec.output_kind)
        except (NonFiniteOutputError, InvalidOutputError) as error:
            raise ModelError(f'example {number} of the held-out batch: {error}') from error
        except Exception as error:  # noqa: BLE001 -- onnxruntime's errors have no common type
            raise ModelError(
                f'the model failed on example {number} of the held-out batch: '
                f'{describe_error(error)}'
            ) from error
    log_p = log_softmax(logits)
    truth = held_out.labels
    return Score(
        float((log_p.argmax(axis=1) == truth).mean()),
        float(-log_p[np.arange(len(truth)), truth].mean()),
    )


def rejection_reason(new: Score, current: Score, margin: float) -> str:
    """
    Return why a new model should not replace the current one, or '' if it may.

    :param margin: allowed accuracy drop, 0..1.
    """
    if new.accuracy >= current.accuracy - margin:
        return ''
    return (
        f'accuracy {new.accuracy:.4f} on the held-out batch, where the model in use has '
        f'{current.accuracy:.4f} and trial_margin allows {margin:g} less'
    )
