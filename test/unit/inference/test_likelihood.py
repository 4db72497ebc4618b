"""Tests of converting model outputs to log-likelihoods, including invalid outputs."""

from __future__ import annotations

import math
import random

import numpy as np
import pytest
from swarm_testing.seeds import seeds

from swarm_consensus.inference.errors import InvalidOutputError, NonFiniteOutputError
from swarm_consensus.inference.likelihood import LikelihoodRule, as_logits, for_two_labels
from swarm_consensus.inference.spec import OutputKind


def slow_twin(logits, temperature, prior, floor):
    weights = [math.exp(z / temperature) for z in logits]
    posterior = [w / sum(weights) for w in weights]
    ratio = [p / q for p, q in zip(posterior, prior or [1.0] * len(logits), strict=True)]
    return [max(math.log(r / sum(ratio)), floor) for r in ratio]


@seeds(50)
def test_every_output_kind_matches_the_reference_implementation(seed):
    dice = random.Random(seed)
    count = dice.randint(2, 12)
    logits = [dice.uniform(-8, 8) for _ in range(count)]
    prior = [dice.uniform(0.1, 3) for _ in range(count)] if dice.random() < 0.5 else []
    temperature, floor = dice.choice([1.0, 0.5, 2.5]), dice.choice([-30.0, -3.0])
    z = np.array(logits)
    log_p = z - np.log(np.exp(z).sum())
    answers = {
        OutputKind.LOGITS: z,
        OutputKind.LOG_PROBABILITIES: log_p,
        OutputKind.PROBABILITIES: np.exp(log_p),
    }
    wanted = slow_twin(logits, temperature, prior, floor)
    for kind, answer in answers.items():
        rule = LikelihoodRule(kind, temperature=temperature, prior=prior, floor=floor)
        got = rule.apply(answer.astype(np.float32)[None])
        assert got.dtype == np.float32
        assert np.allclose(got, wanted, atol=2e-4), f'seed {seed}, {kind}'


def test_a_probability_of_0_is_floored_and_not_infinite():
    rule = LikelihoodRule(OutputKind.PROBABILITIES, floor=-12.0)
    assert rule.apply(np.array([1.0, 0.0])).tolist() == [0.0, -12.0]
    rule = LikelihoodRule(OutputKind.LOG_PROBABILITIES, floor=-12.0)
    assert rule.apply(np.array([0.0, -np.inf])).tolist() == [0.0, -12.0]


def test_huge_logits_do_not_overflow():
    got = LikelihoodRule(OutputKind.LOGITS, floor=-5.0).apply(np.array([1e30, -1e30, 0.0]))
    assert got.tolist() == [0.0, -5.0, -5.0]


@pytest.mark.parametrize('kind', list(OutputKind))
@pytest.mark.parametrize('bad', [np.nan, np.inf])
def test_non_finite_output_is_rejected(kind, bad):
    with pytest.raises(NonFiniteOutputError):
        LikelihoodRule(kind).apply(np.array([0.5, bad]))


def test_negative_infinite_logit_is_rejected():
    with pytest.raises(NonFiniteOutputError):
        LikelihoodRule(OutputKind.LOGITS).apply(np.array([0.5, -np.inf]))


@pytest.mark.parametrize(
    ('kind', 'answer'),
    [
        (OutputKind.PROBABILITIES, [3.1, -2.0, 0.4]),
        (OutputKind.PROBABILITIES, [0.0, 0.0, 0.0]),
        (OutputKind.PROBABILITIES, [1.5, -0.5, 0.0]),
        (OutputKind.SCORES, [3.1, -2.0, 0.4]),
        (OutputKind.LOG_PROBABILITIES, [3.1, -2.0, 0.4]),
        (OutputKind.LOG_PROBABILITIES, [1e30, 0.0, 0.0]),
        (OutputKind.LOG_PROBABILITIES, [-np.inf, -np.inf, -np.inf]),
    ],
)
def test_output_of_the_wrong_kind_is_rejected_with_a_hint(kind, answer):
    with pytest.raises(InvalidOutputError, match="perhaps 'logits'"):
        LikelihoodRule(kind).apply(np.array(answer))


def test_independent_scores_declared_as_probabilities_are_rejected_with_a_hint():
    with pytest.raises(InvalidOutputError, match="set output_kind to 'scores'"):
        LikelihoodRule(OutputKind.PROBABILITIES).apply(np.array([0.9, 0.4, 0.2]))


def test_half_precision_probabilities_are_accepted():
    rng = np.random.default_rng(0)
    p = rng.dirichlet(np.full(1000, 0.1)).astype(np.float16)
    assert np.isfinite(LikelihoodRule(OutputKind.PROBABILITIES).apply(p)).all()


def test_the_temperature_may_change_at_any_time():
    rule = LikelihoodRule(OutputKind.LOGITS)
    sure = rule.apply(np.array([4.0, 0.0]))
    rule.temperature = 4.0
    assert rule.apply(np.array([4.0, 0.0]))[1] > sure[1]


@seeds(20)
def test_independent_scores_are_converted_to_exclusive_label_likelihoods(seed):
    dice = random.Random(seed)
    count = dice.randint(2, 6)
    # Per-label likelihood ratio: how much more likely the frame is if the label is present.
    ratios = [math.exp(dice.uniform(-3, 3)) for _ in range(count)]
    prior = [dice.uniform(0.1, 1) for _ in range(count)]
    prior = [p / sum(prior) for p in prior]
    odds = [r * p / (1 - p) for r, p in zip(ratios, prior, strict=True)]
    scores = np.array([o / (1 + o) for o in odds])
    got = LikelihoodRule(OutputKind.SCORES, prior=prior).apply(scores)
    assert np.allclose(np.exp(got), np.array(ratios) / sum(ratios), atol=1e-5)
    # Without a prior, only the combinations with exactly one label count.
    alone = [math.prod(s if k == j else 1 - s for j, s in enumerate(scores)) for k in range(count)]
    got = LikelihoodRule(OutputKind.SCORES).apply(scores)
    assert np.allclose(np.exp(got), np.array(alone) / sum(alone), atol=1e-5)


def test_scores_of_0_and_1_give_bounded_log_likelihoods():
    got = LikelihoodRule(OutputKind.SCORES).apply(np.array([1.0, 1.0, 0.0]))
    assert np.allclose(np.exp(got), [0.5, 0.5, 0.0], atol=1e-5)
    assert got[2] > -35


@pytest.mark.parametrize(
    ('number', 'kind', 'logit'),
    [
        (0.2, OutputKind.PROBABILITIES, np.log(0.25)),
        (np.log(0.2), OutputKind.LOG_PROBABILITIES, np.log(0.25)),
        (-3.0, OutputKind.LOGITS, -3.0),
        # A saturated Sigmoid is as sure as single precision can show, in both directions.
        (1.0, OutputKind.PROBABILITIES, np.log(1e7)),
        (0.0, OutputKind.PROBABILITIES, -np.log(1e7)),
    ],
)
def test_single_output_is_about_the_second_label(number, kind, logit):
    first, second = as_logits(for_two_labels(number, kind), kind)
    assert second - first == pytest.approx(logit)


@pytest.mark.parametrize('kind', [OutputKind.PROBABILITIES, OutputKind.LOG_PROBABILITIES])
@pytest.mark.parametrize('number', [1.5, np.nan, np.inf])
def test_invalid_single_output_stays_invalid(number, kind):
    with pytest.raises((InvalidOutputError, NonFiniteOutputError)):
        as_logits(for_two_labels(number, kind), kind)
