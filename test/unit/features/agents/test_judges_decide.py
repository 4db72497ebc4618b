"""Five scripted models with known error rates, fused by the rules of the swarm."""

from __future__ import annotations

import json
import random

import numpy as np
import pytest

from swarm_consensus.core.decide.fusion.rules import fuse
from swarm_consensus.features.agents.judge.judge import Judge
from swarm_consensus.features.agents.judge.learner import CalibratedJudge
from swarm_consensus.features.agents.judge.question import Case, LabelQuestion

LABELS = ['red', 'green', 'blue', 'none']
QUESTION = LabelQuestion('Which box is it?', LABELS)
EXAMPLES = 60
CASES = 2000


class ScriptedModel:
    """A model that reads the true label from the case's note and errs at a given rate."""

    def __init__(self, error_rate: float, seed: int) -> None:
        self.error_rate = error_rate
        self._random = random.Random(seed)
        judge = Judge(QUESTION, 1, {}, self._answer)
        examples = [(Case((LABELS[n % 4],)), n % 4) for n in range(EXAMPLES)]
        self.judge = CalibratedJudge(judge, len(LABELS), examples)
        self.judge.learn()

    def _answer(self, body: bytes) -> bytes:
        lines = json.loads(body)['messages'][-1]['content'].splitlines()
        label = json.loads(lines[1])
        if self._random.random() < self.error_rate:
            label = self._random.choice([each for each in LABELS if each != label])
        return json.dumps({'choices': [{'message': {'content': label}}]}).encode()


def beliefs(error_rates, truth) -> np.ndarray:
    """Return each model's evidence on each case, with shape (cases, models, labels)."""
    models = [ScriptedModel(rate, seed) for seed, rate in enumerate(error_rates)]
    return np.array(
        [[m.judge.log_likelihood(Case((LABELS[true],))) for m in models] for true in truth]
    )


def accuracy(evidence, truth, rule: str) -> float:
    weights = np.ones(evidence.shape[1])
    found = [fuse(rule, each, weights).argmax() for each in evidence]
    return float(np.mean(found == truth))


def central_vote(evidence, error_rates, truth) -> float:
    """Return the accuracy of the optimal vote for known error rates (Nitzan, Paroush 1982)."""
    rates = np.array(error_rates)
    weights = np.log((1 - rates) / (rates / (len(LABELS) - 1)))
    votes = np.eye(len(LABELS))[evidence.argmax(axis=2)]
    return float(np.mean(np.einsum('r,crl->cl', weights, votes).argmax(1) == truth))


@pytest.mark.slow
def test_five_fused_models_match_optimal_central_vote() -> None:
    error_rates = (0.05, 0.15, 0.2, 0.3, 0.4)
    truth = np.random.default_rng(29).integers(len(LABELS), size=CASES)
    evidence = beliefs(error_rates, truth)
    best = central_vote(evidence, error_rates, truth)
    ours = accuracy(evidence, truth, 'log_linear')
    print(f'central vote {best:.4f}, ours {ours:.4f}')
    assert 0.9 < best < 0.99, 'the cases tell nothing'
    assert ours > best - 0.01


@pytest.mark.slow
def test_robust_rule_loses_under_one_percent_accuracy_to_one_liar() -> None:
    truth = np.random.default_rng(30).integers(len(LABELS), size=CASES)
    honest = beliefs((0.05, 0.08, 0.1, 0.12, 0.15), truth)
    # The liar knows the truth and is always certain of the next label.
    liar = np.full((CASES, 1, len(LABELS)), -80.0)
    liar[np.arange(CASES), 0, (truth + 1) % len(LABELS)] = 0.0
    lying = np.concatenate([honest, liar], axis=1)
    before, after = accuracy(honest, truth, 'median'), accuracy(lying, truth, 'median')
    product = accuracy(lying, truth, 'log_linear')
    print(f'median {before:.4f}, with a liar {after:.4f}, a product {product:.4f}')
    assert product < 0.1, 'this liar does no harm'
    assert after > before - 0.01


@pytest.mark.parametrize('rate', [0.0, 1.0])
def test_judge_is_calibrated_from_its_examples(rate: float) -> None:
    model = ScriptedModel(rate, 1)
    assert model.judge.right == (EXAMPLES if rate == 0.0 else 0)
