"""
Conversion of model outputs to calibrated log-likelihoods.

A classifier outputs a posterior p(label | frame) under its training label frequencies. Dividing the
logits by a temperature calibrates it (Guo et al., On Calibration of Modern Neural Networks, ICML
2017, section 4). Dividing by the frequencies gives the frame's likelihood up to a constant factor,
which is what robots fuse.

Scores are per-label posteriors, s_k = p(label k | frame) against the label's absence. If they are
independent given the frame and exactly one label is true, its probability is proportional to s_k *
prod_{j != k} (1 - s_j), and thus to the odds s_k / (1 - s_k).

With `select`, an answer has the summed probability of its labels. Temperature and prior belong to
the model's labels, and come before the sum. The floor comes after it.
"""

from __future__ import annotations

from collections.abc import Sequence
import math
from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.inference.errors import InvalidOutputError, NonFiniteOutputError
from swarm_consensus.inference.spec import OutputKind, Spec
from swarm_consensus.inference.subjects.questions import selected_answers

# Tolerance for probabilities summing to 1. Half precision with a thousand labels stays within it;
# logits declared as probabilities do not.
SUM_TOLERANCE = 0.02
# Replaces a probability of 0 so that its logarithm is finite at any sensible temperature.
PROBABILITY_MIN = 1e-30
# Scores are clamped this far from 0 and 1, the resolution of single precision near 1.
SCORE_MARGIN = 1e-7


def log_softmax(logits: NDArray[np.float64]) -> NDArray[np.float64]:
    """
    Turn logits into natural-log probabilities.

    :param logits: shape (..., labels), finite.
    """
    shifted = logits - logits.max(axis=-1, keepdims=True)
    return np.asarray(shifted - np.log(np.exp(shifted).sum(axis=-1, keepdims=True)))


def as_logits(output: NDArray[Any], kind: OutputKind) -> NDArray[np.float64]:
    """
    Convert a model's output to logits.

    :param output: shape (labels,).
    :raises NonFiniteOutputError: the output has NaN, or an infinity that is not log(0).
    :raises InvalidOutputError: the numbers are not of the declared kind.
    """
    values = np.asarray(output, np.float64).reshape(-1)
    if kind is OutputKind.LOG_PROBABILITIES:
        # -inf means a probability of 0.
        values = np.where(np.isneginf(values), np.log(PROBABILITY_MIN), values)
    if not np.isfinite(values).all():
        raise NonFiniteOutputError('the model answered with nan or infinity')
    if kind is OutputKind.LOGITS:
        return values
    if kind is OutputKind.SCORES:
        return _log_odds(values)
    if kind is OutputKind.PROBABILITIES:
        probabilities = values
        values = np.log(np.maximum(probabilities, PROBABILITY_MIN))
    else:
        # Values far above 0 are invalid anyway, and exp would overflow.
        probabilities = np.exp(np.minimum(values, 100.0))
    total = float(probabilities.sum())
    lowest = float(probabilities.min())
    if lowest < -SUM_TOLERANCE or abs(total - 1.0) > SUM_TOLERANCE:
        scores = kind is OutputKind.PROBABILITIES and lowest >= 0.0 < total
        if scores and float(probabilities.max()) <= 1.0:
            raise InvalidOutputError(
                f'the outputs are not {kind.value}: each is between 0 and 1, but they sum to '
                f'{total:.4g}. They look like independent scores, as a Sigmoid gives; '
                "set output_kind to 'scores'"
            )
        raise InvalidOutputError(
            f'the answer is not {kind.value}: probabilities sum to {total:.4g}, lowest '
            f"{lowest:.4g}; set output_kind to what the model gives (perhaps 'logits')"
        )
    return values


def for_two_labels(number: float, kind: OutputKind) -> NDArray[np.float64]:
    """
    Expand the single output of a classifier, which is about the second label, to both labels.

    :param kind: of the number and of the result; not SCORES. An invalid number stays invalid.
    """
    if kind is OutputKind.LOGITS:
        return np.array([0.0, number])
    # A Sigmoid rounds to 0 or 1, which does not rule out the other label.
    if kind is OutputKind.LOG_PROBABILITIES:
        rest = -math.expm1(min(number, 0.0))
        return np.array([math.log(max(rest, SCORE_MARGIN)), number])
    return np.maximum([1.0 - number, number], SCORE_MARGIN)


def _log_odds(scores: NDArray[np.float64]) -> NDArray[np.float64]:
    lowest = float(scores.min())
    highest = float(scores.max())
    if lowest < 0.0 or highest > 1.0:
        raise InvalidOutputError(
            f'the answer is not scores: they range from {lowest:.4g} to {highest:.4g}, and scores '
            "are between 0 and 1; set output_kind to what the model gives (perhaps 'logits')"
        )
    bounded = np.clip(scores, SCORE_MARGIN, 1.0 - SCORE_MARGIN)
    return np.asarray(np.log(bounded) - np.log1p(-bounded))


class LikelihoodRule:
    """
    Temperature, prior and floor of one model; the temperature may change at any time.

    :param temperature: divisor of the logits, > 0; values above 1 reduce the confidence.
    :param prior: frequency of each label in training; empty means uniform.
    :param floor: minimum log-likelihood of a label, < 0, so that no robot has a permanent veto.
    :param membership: shape (labels, answers), 1 where a label belongs to an answer. The results
        then have one value for each answer.
    """

    def __init__(
        self,
        kind: OutputKind,
        *,
        temperature: float = 1.0,
        prior: Sequence[float] = (),
        floor: float = -30.0,
        membership: NDArray[np.float64] | None = None,
    ) -> None:
        self.kind = kind
        self.temperature = temperature
        self.floor = floor
        self._membership = membership
        self._log_prior: NDArray[np.float64] | None = None
        if prior:
            shares = np.asarray(prior, np.float64)
            shares /= shares.sum()
            self._log_prior = np.log(shares)
            if kind is OutputKind.SCORES:
                # Scores become odds, so convert the prior to odds too.
                self._log_prior -= np.log1p(-shares)

    def apply(self, output: NDArray[Any]) -> NDArray[np.float32]:
        """
        Return the log-likelihoods of one image, normalised and then raised to the floor.

        :param output: model output, shape (labels,).
        :return: shape (labels,), every value finite and at least the floor.
        :raises NonFiniteOutputError: the output contains NaN or infinity.
        :raises InvalidOutputError: the output is not of the declared kind.
        """
        return self.from_logits(as_logits(output, self.kind))

    def from_logits(self, logits: NDArray[np.float64]) -> NDArray[np.float32]:
        """Like `apply`, for results of `as_logits` with the shape (..., labels)."""
        likelihood = log_softmax(logits / self.temperature)
        if self._log_prior is not None:
            likelihood = log_softmax(likelihood - self._log_prior)
        if self._membership is not None:
            sums = np.exp(likelihood) @ self._membership
            likelihood = np.log(np.maximum(sums, np.finfo(np.float64).tiny))
        return np.maximum(likelihood, self.floor).astype(np.float32)

    def to_logits(self, log_likelihood: NDArray[np.float64]) -> NDArray[np.float64]:
        """Invert `from_logits` without `membership`, up to a constant and above the floor."""
        if self._log_prior is not None:
            log_likelihood = log_likelihood + self._log_prior
        return log_likelihood * self.temperature


def rule_for(spec: Spec, temperature: float = 1.0, floor: float = -30.0) -> LikelihoodRule:
    """Return the rule that gives the beliefs of a classifier, over `spec.answers`."""
    membership = None
    if spec.select:
        membership = np.eye(len(spec.answers))[selected_answers(spec.labels, spec.select)]
    return LikelihoodRule(
        spec.output_kind,
        temperature=temperature,
        prior=spec.prior,
        floor=floor,
        membership=membership,
    )
