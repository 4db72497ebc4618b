"""
A regression model: its outputs are the numbers of a subject, unchanged.

A measurement needs a standard deviation for each number. It comes from the parameter `deviation`,
or from the model's own outputs, and has no default.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
import math
from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.estimates import Quantity, measurement_problem
from swarm_consensus.inference.errors import InvalidOutputError, ModelError, NonFiniteOutputError
from swarm_consensus.inference.exported import describe_sources, find_metadata
from swarm_consensus.inference.inspection.trial_run import TrialRun
from swarm_consensus.inference.likelihood import SUM_TOLERANCE
from swarm_consensus.inference.metadata import Metadata
from swarm_consensus.inference.model import ModelInput, choose_output, trial_run
from swarm_consensus.inference.session import ModelInfo, OpenedModel
from swarm_consensus.inference.spec import DeviationSource, Spec

# The power of the standard deviation in an output, and whether the output is its logarithm.
_FORMS = {
    DeviationSource.DEVIATIONS: (1, False),
    DeviationSource.VARIANCES: (2, False),
    DeviationSource.LOG_DEVIATIONS: (1, True),
    DeviationSource.LOG_VARIANCES: (2, True),
}


@value
class MeasuredNumbers:
    """The value and the standard deviation of each number, for one frame."""

    values: list[float]
    deviations: list[float]


class Regressor:
    """
    A loaded regression model with its preprocessor; the parameters are those of `LoadedModel`.

    :raises ModelError: describes the problem and which parameter to change.
    """

    def __init__(self, spec: Spec, content: bytes | None = None) -> None:
        opened = OpenedModel(spec, content)
        self._opened = opened
        self._metadata = Metadata()
        if spec.input.is_picture:
            self._metadata = find_metadata(opened.path, opened.properties, spec.task, False)
        model_input = ModelInput(spec, opened, self._metadata)
        self.spec = model_input.spec
        self.preprocessor = model_input.make_preprocessor()
        self._feed = {opened.source.name: self.preprocessor.buffer}
        self._names = _output_names(spec, opened)
        # The limits of a measurement do not depend on the tolerance.
        self._quantities = [Quantity(name, math.inf) for name in spec.numbers]
        trial = trial_run(opened, self._names, self.preprocessor, spec)
        warnings = self._check_trial(trial)
        self._info = opened.info(
            model_input.shape, ', '.join(self._names), trial.run_time_s, warnings
        )

    def run(self) -> list[NDArray[Any]]:
        """Run the model on the preprocessor's buffer; may raise any onnxruntime error."""
        return _flat(self._opened.run(self._names, self._feed))

    def measure(self, outputs: list[NDArray[Any]]) -> MeasuredNumbers:
        """
        Return the measurement in the outputs of `run`.

        :raises NonFiniteOutputError: an output is NaN or infinity.
        :raises InvalidOutputError: the length is wrong, or a number is out of range.
        """
        spec = self.spec
        count = len(spec.numbers)
        if problem := self._length_problem(outputs):
            raise InvalidOutputError(problem)
        row = np.concatenate(outputs)
        for index in np.flatnonzero(~np.isfinite(row)):
            part = 'the deviation of ' if index >= count else ''
            name = spec.numbers[index % count]
            raise NonFiniteOutputError(f'the model answered with {row[index]} for {part}{name}')
        if spec.deviation_from is DeviationSource.SETTING:
            deviations = np.broadcast_to(spec.deviation, count)
        else:
            deviations = _deviations(row[count:], spec.deviation_from)
        measured = MeasuredNumbers(row[:count].tolist(), deviations.tolist())
        if problem := measurement_problem(self._quantities, measured.values + measured.deviations):
            raise InvalidOutputError(problem)
        return measured

    @property
    def info(self) -> ModelInfo:
        """Return the model information, with the current execution providers."""
        return self._opened.with_current_providers(self._info)

    @property
    def description(self) -> str:
        """Return a short description of how the model is interpreted."""
        spec = self.spec
        source = f'{spec.deviation_from.value} from the model'
        if spec.deviation_from is DeviationSource.SETTING:
            source = f'the deviation {"/".join(f"{number:g}" for number in spec.deviation)}'
        parts = [f'measures {", ".join(spec.numbers)} with {source}']
        return ', '.join([*parts, *describe_sources(self._metadata)])

    def _length_problem(self, outputs: list[NDArray[Any]]) -> str:
        spec = self.spec
        is_paired = spec.deviation_from is not DeviationSource.SETTING and len(outputs) == 1
        wanted = len(spec.numbers) * (2 if is_paired else 1)
        for name, output in zip(self._names, outputs, strict=True):
            if output.size != wanted:
                then = f', and then their {spec.deviation_from.value}' if is_paired else ''
                return (
                    f'output {name!r} has the length {output.size}, but must have {wanted}: the '
                    f"subject's `numbers` [{', '.join(spec.numbers)}]{then}"
                )
        return ''

    def _check_trial(self, trial: TrialRun) -> tuple[str, ...]:
        """Return warnings about the outputs; raise ModelError if they are unusable."""
        answers = [_flat(outputs) for outputs in trial.answers]
        for outputs in answers:
            if problem := self._length_problem(outputs):
                raise ModelError(problem)
        count = len(self.spec.numbers)
        trial.require_sight(lambda outputs: outputs[0].reshape(-1)[:count], 'outputs')
        try:
            values = np.array([self.measure(outputs).values for outputs in answers])
        except (InvalidOutputError, NonFiniteOutputError) as error:
            return (f'on a test input, {error}',)
        sums_to_one = np.abs(values.sum(axis=1) - 1.0).max() < SUM_TOLERANCE
        if count > 1 and values.min() >= 0.0 and sums_to_one:
            return ('its outputs sum to 1, so it may be a classifier',)
        return ()


def _flat(outputs: Sequence[NDArray[Any]]) -> list[NDArray[Any]]:
    return [np.asarray(output, np.float64).reshape(-1) for output in outputs]


def _output_names(spec: Spec, opened: OpenedModel) -> list[str]:
    """Return the output with the values, and that with the deviations if it is another."""
    outputs = opened.session.get_outputs()
    if not spec.deviation_output:
        return [choose_output(spec, opened.path, outputs).name]
    others = [output for output in outputs if output.name != spec.deviation_output]
    if len(others) in (0, len(outputs)) or spec.output == spec.deviation_output:
        raise ModelError(
            f'deviation_output is {spec.deviation_output!r}, but must name an output beside that '
            f'of the values; model {opened.path} has {", ".join(x.name for x in outputs)}'
        )
    deviations = choose_output(replace(spec, output=spec.deviation_output), opened.path, outputs)
    return [choose_output(spec, opened.path, others).name, deviations.name]


def _deviations(outputs: NDArray[Any], source: DeviationSource) -> NDArray[Any]:
    power, is_logarithm = _FORMS[source]
    if is_logarithm:
        # An overflow gives infinity, which the check of the measurement refuses.
        with np.errstate(over='ignore'):
            return np.asarray(np.exp(outputs / power))
    if outputs.min() <= 0.0:
        raise InvalidOutputError(
            f'the model answered with {outputs.min():g} among its {source.value}, which must be '
            'above 0; if they are logarithms, say so in deviation_from'
        )
    return np.asarray(outputs ** (1 / power))
