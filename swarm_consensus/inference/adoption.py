"""
Adoption of new parameters: build, warm up and evaluate a model before it is used.

These operations may take seconds. Run them in a separate thread; they do not touch the active
model.
"""

from __future__ import annotations

from pathlib import Path

from swarm_consensus.core.base.problems import ParametersError
from swarm_consensus.core.base.values import value
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.loading import Network, load
from swarm_consensus.inference.model import LoadedModel
from swarm_consensus.inference.parameter_file import read_arrays
from swarm_consensus.inference.parameters.architecture import Vector, digest
from swarm_consensus.inference.spec import Spec
from swarm_consensus.inference.trial import HeldOut, Score, load_held_out, rejection_reason, score


@value
class AdoptionAttempt:
    """
    Result of evaluating new parameters.

    :param model: model that is ready to run; None if it was refused.
    :param reason: reason for the refusal; '' if it was accepted.
    :param vector: the parameters, shape (count,); None if they could not be read.
    :param parameters_hash: hex hash of the parameters (`architecture.digest`).
    :param score: score on the held-out batch; None without a batch or after an earlier failure.
    :param before: score of the active model.
    """

    model: Network | None
    reason: str
    vector: Vector | None = None
    parameters_hash: str = ''
    score: Score | None = None
    before: Score | None = None


class Adoption:
    """
    Evaluator for new parameters in the graph of one model file; not thread-safe.

    :param held_out: .npz file of the evaluation batch; with '', a model only has to run.
    :param margin: allowed accuracy drop relative to the active model, 0..1.
    :raises ModelError: the model cannot be parsed, or the batch does not fit it.
    """

    def __init__(self, spec: Spec, held_out: str, margin: float) -> None:
        # The package onnx takes 12 MB, and most nodes never adopt parameters.
        from swarm_consensus.inference.initializers import ModelTemplate

        self._spec = spec
        self._blueprint = ModelTemplate(Path(spec.model).expanduser().absolute())
        self._margin = margin
        self._held_out: HeldOut | None = None
        self._vector = self._blueprint.vector
        self._score: Score | None = None
        if held_out:
            # Load a second instance, because the active model may be running.
            original = LoadedModel(spec)
            self._held_out = load_held_out(Path(held_out).expanduser().absolute(), original)
            self._score = score(original, self._held_out)

    def read_parameters(self, file: str) -> Vector:
        """
        Read parameters from a .npz file with one array per initializer name.

        Missing initializers keep their current values.

        :raises ParametersError: the file cannot be read, or does not fit the architecture.
        """
        try:
            with Path(file).expanduser().open('rb') as opened:
                arrays = read_arrays(opened)
        except (OSError, ParametersError) as error:
            raise ParametersError(f'{file} cannot be read: {error}') from error
        return self._blueprint.architecture.flatten(arrays, self._vector)

    def evaluate_file(self, file: str, parameters_hash: str = '') -> AdoptionAttempt:
        """
        Evaluate the parameters in a file.

        :param parameters_hash: expected hex hash; '' accepts any.
        """
        vector = None
        actual_hash = ''
        try:
            vector = self.read_parameters(file)
            actual_hash = digest(vector)
            if parameters_hash and actual_hash != parameters_hash:
                reason = f'the parameters have the hash {actual_hash}, not {parameters_hash}'
                return AdoptionAttempt(None, reason, vector, actual_hash)
            model = load(self._spec, self._blueprint.build(vector))
            if not isinstance(model, LoadedModel) or self._held_out is None or self._score is None:
                return AdoptionAttempt(model, '', vector, actual_hash)
            new = score(model, self._held_out)
        except (ParametersError, ModelError) as error:
            return AdoptionAttempt(None, str(error), vector, actual_hash)
        reason = rejection_reason(new, self._score, self._margin)
        return AdoptionAttempt(
            None if reason else model,
            reason,
            vector,
            parameters_hash=actual_hash,
            score=new,
            before=self._score,
        )

    def on_adopted(self, attempt: AdoptionAttempt) -> None:
        """Record that an attempt's model is now active."""
        assert attempt.model is not None and attempt.vector is not None
        self._vector = attempt.vector
        self._score = attempt.score
