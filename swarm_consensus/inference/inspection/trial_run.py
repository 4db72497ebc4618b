"""
Runs a loaded model on synthetic input, and refuses one that cannot see.

This does not measure a model's quality. It finds outputs that are not numbers, that are the same
for every input, or whose scores a quantisation has destroyed.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
import math
import time
from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.inference.errors import ModelError, describe_error
from swarm_consensus.inference.session import OpenedModel

Arrays = Sequence[NDArray[Any]]

# One input cannot show that an output is constant.
RUNS_MIN = 2
# A model may be insensitive in the expected range of its input, but hardly in all of these.
_OTHER_RANGES = ((-3.0, 3.0), (0.0, 255.0), (-1000.0, 1000.0), (0.0, 0.1))
# The numbers of patches along an axis, from a few shapes to fine noise.
_PATCHES = (4, 64, 16)
# Coarser scores cannot be compared with a threshold.
SCORE_STEP_MAX = 0.05
# The default `score_min`: a detector whose scores end below it reports nothing.
SCORE_CEILING_MIN = 0.25
# Scores this close to 0 or 1 may have been rounded to it.
_SATURATED = 0.01

_QUANTISE_AGAIN = (
    'Quantise it again and keep its last layers in float, with `nodes_to_exclude` or with '
    "`op_types_to_quantize=['Conv']`, or use the float model"
)


class TrialRun:
    """
    The outputs of a model for a few inputs. The runs also warm up its memory and kernels.

    :param feed: the model's inputs. That of the sensor is overwritten, and is 0 afterwards.
    :param span: the lowest and the highest value that the sensor's input usually has.
    :raises ModelError: the model fails.
    :ivar answers: for each input, the outputs with these names.
    :ivar run_time_s: of the fastest run.
    """

    def __init__(
        self,
        opened: OpenedModel,
        names: Sequence[str],
        feed: Mapping[str, NDArray[Any]],
        *,
        span: tuple[float, float],
        runs: int,
    ) -> None:
        self._opened = opened
        self._names = names
        self._feed = feed
        self._spans = [span] * max(RUNS_MIN, runs)
        self.run_time_s = math.inf
        self.answers = self._for_each(self._spans, self._run)

    def require_sight(self, values_of: Callable[[Arrays], NDArray[Any]], what: str) -> None:
        """
        Raise ModelError if the results are never finite, or do not depend on the input.

        :param values_of: takes the results from the outputs of one run.
        :param what: names the results in the message.
        """
        results = [values_of(answer) for answer in self.answers]
        _require_finite(results, what)
        if _differ(results):
            return
        results += map(values_of, self._for_each(_OTHER_RANGES, self._run))
        if _differ(results) or self._may_hide_its_scores(results[0], what):
            return
        advice = 'Export it again in evaluation mode, with its trained weights loaded'
        if self._opened.is_quantised:
            advice = f'Quantisation may have destroyed them. {_QUANTISE_AGAIN}'
        raise ModelError(f'its {what} are the same for every input, so it cannot see. {advice}')

    def logits(self) -> list[NDArray[Any]]:
        """Return the inputs of the activations behind the outputs; none if they are hidden."""
        run = self._logits_runner()
        return list(self._for_each(self._spans[:1], run)[0]) if run else []

    def _may_hide_its_scores(self, result: NDArray[Any], what: str) -> bool:
        """Return whether equal results can come from a threshold, or from a rounded activation."""
        if (np.minimum(np.abs(result), np.abs(1.0 - result)) > _SATURATED).any():
            return False
        run = self._logits_runner()
        if run is None:
            return self._opened.selects_boxes
        answers = self._for_each([*self._spans, *_OTHER_RANGES], run)
        logits = [np.concatenate([each.reshape(-1) for each in answer]) for answer in answers]
        _require_finite(logits, what)
        return _differ(logits)

    def _logits_runner(self) -> Callable[[], Arrays] | None:
        graph = self._opened.read_graph()
        if graph is None:
            return None
        # Imported late, because it needs the package onnx.
        from swarm_consensus.inference.inspection.scores import score_paths

        names = list(dict.fromkeys(path.logits for path in score_paths(graph, self._names)))
        session = graph.session_for(names) if names else None
        if session is None:
            return None
        return lambda: session.run(names, self._feed)

    def _run(self) -> Arrays:
        begun_s = time.perf_counter()
        outputs = self._opened.run(self._names, self._feed)
        self.run_time_s = min(self.run_time_s, time.perf_counter() - begun_s)
        # An output may be a view of the input.
        return [np.array(output) for output in outputs]

    def _for_each(
        self, spans: Sequence[tuple[float, float]], run: Callable[[], Arrays]
    ) -> list[Arrays]:
        """Fill the sensor's input with another pattern for each span, and return the outputs."""
        buffer = self._feed[self._opened.source.name]
        answers = []
        try:
            for number, span in enumerate(spans):
                _fill(buffer, number, (0.0, 255.0) if buffer.dtype == np.uint8 else span)
                answers.append(run())
        except Exception as error:  # onnxruntime's errors have no common type.
            raise ModelError(
                f'model {self._opened.path} fails on a test input of shape {list(buffer.shape)}: '
                f'{describe_error(error)}'
            ) from error
        finally:
            buffer[...] = 0
        return answers


def require_fine_scores(opened: OpenedModel) -> None:
    """Raise ModelError if the graph quantises the scores of a detector so that they are lost."""
    graph = opened.read_graph() if opened.is_quantised else None
    if graph is None:
        return
    from swarm_consensus.inference.inspection.scores import score_paths

    paths = score_paths(graph, (port.name for port in graph.outputs))
    if (step := max((path.step for path in paths), default=0.0)) > SCORE_STEP_MAX:
        raise ModelError(
            f'quantisation has destroyed its scores: they share a tensor with the boxes, and are '
            f'rounded to multiples of {step:.2g}. {_QUANTISE_AGAIN}'
        )
    if (ceiling := max((path.ceiling for path in paths), default=1.0)) < SCORE_CEILING_MIN:
        raise ModelError(
            f'quantisation has destroyed its scores: they end at {ceiling:.2g}. Quantise it again, '
            'with calibration images that show its objects'
        )


def _require_finite(results: Sequence[NDArray[Any]], what: str) -> None:
    if not any(np.isfinite(each).all() for each in results):
        raise ModelError(
            f'its {what} are NaN or infinite for every test input: check that its training has '
            'not diverged, and export it in float32 if it has half precision'
        )


def _differ(results: Sequence[NDArray[Any]]) -> bool:
    return any(not np.array_equal(each, results[0], equal_nan=True) for each in results[1:])


def _fill(buffer: NDArray[Any], number: int, span: tuple[float, float]) -> None:
    """Write patches of random values. The pattern is the same on every robot."""
    patches = _PATCHES[number % len(_PATCHES)]
    pattern = np.random.default_rng(number).random([min(axis, patches) for axis in buffer.shape])
    # Every second pattern is darker, since a model may only average its input.
    low, high = span
    pattern = (low + (high - low) * pattern ** (1 + number % 2)).astype(buffer.dtype)
    for axis, length in enumerate(buffer.shape):
        pattern = pattern.take(np.arange(length) * pattern.shape[axis] // length, axis)
    buffer[...] = pattern
