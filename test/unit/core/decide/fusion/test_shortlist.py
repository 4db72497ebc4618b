"""The bounds on the fused confidence when beliefs are summarized or withheld."""

from dataclasses import replace

import numpy as np
import pytest
from swarm_testing.seeds import seeds

from swarm_consensus.core.decide.exchange.own_beliefs import REFINEMENTS_MAX
from swarm_consensus.core.decide.fusion.averages import bounded
from swarm_consensus.core.decide.fusion.rules import fuse
from swarm_consensus.core.decide.fusion.shortlist import CONFIDENCE_TOLERANCE, NARROW, shortlist_of
from swarm_consensus.core.decide.fusion.summary import (
    WHOLE_LABELS_MAX,
    exact_bounds,
    summarize,
    summary_bounds,
)
from swarm_consensus.core.decide.values.rule_names import POOLS

# Summaries have float32 numbers.
ROUNDING = 1e-4


def random_beliefs(random):
    """Return logits and weights: flat or sharp, with shared mistakes, and with dissenters."""
    robots = random.integers(1, 9)
    labels = random.choice([2, 10, 17, 40, 1000])
    shared = random.normal(size=labels) * random.uniform(0, 3)
    logits = shared + random.normal(size=(robots, labels)) * random.uniform(0, 3)
    for row in logits:
        row[0 if random.random() < 0.7 else random.integers(labels)] += random.uniform(0, 14)
    weights = random.choice([0.05, 0.3, 1.0, 1.0, 1.0, 3.0], size=robots)
    return logits, weights


def as_sent(row, shortlist=None):
    whole = exact_bounds(row)
    if len(row) <= WHOLE_LABELS_MAX:
        return whole
    best = (shortlist.required_summary_detail if shortlist else NARROW).own
    summary = summarize(whole, best=best, wanted=shortlist.contenders if shortlist else ())
    return summary_bounds(summary, len(row))


def refined(rule, logits, weights):
    """Return the summaries and their shortlist, after the robots have listed the contenders."""
    shortlist = None
    for _ in range(1 + REFINEMENTS_MAX):
        sent = [as_sent(row, shortlist) for row in logits]
        shortlist = shortlist_of(rule, sent, weights)
    return sent, shortlist


def full_fusion(rule, logits, weights):
    return fuse(rule, np.array([bounded(row) for row in logits]), weights)


@seeds(5)
@pytest.mark.parametrize('rule', POOLS)
def test_summaries_are_never_surer_than_full_beliefs(rule, seed):
    random = np.random.default_rng(seed)
    for _ in range(40):
        logits, weights = random_beliefs(random)
        # Some robots send whole beliefs.
        sent = [exact_bounds(row) if random.random() < 0.2 else as_sent(row) for row in logits]
        shortlist = shortlist_of(rule, sent, weights)
        true = full_fusion(rule, logits, weights)[shortlist.contenders[0]]
        assert shortlist.is_valid_for(logits.shape[1])
        assert shortlist.confidence(rule) <= true + ROUNDING


@seeds(5)
@pytest.mark.parametrize('rule', POOLS)
def test_all_withheld_changes_together_stay_within_the_tolerance(rule, seed):
    """Each robot moves against the leading label, as far as it may without sending."""
    random = np.random.default_rng(seed)
    errors = []
    for _ in range(12):
        logits, weights = random_beliefs(random)
        sent, shortlist = refined(rule, logits, weights)
        leading = shortlist.contenders[0]
        direction = random.normal(size=logits.shape[1]) * 0.1
        direction[random.integers(len(direction))] = 1.0
        direction[leading] = -1.0
        newest = logits.copy()
        for robot, weight in enumerate(weights):
            for step in 4.0 * 0.5 ** np.arange(12):
                moved = newest[robot] + step * direction
                scores = shortlist.score_terms(rule, as_sent(moved, shortlist))
                change = weight * (scores - shortlist.score_terms(rule, sent[robot]))
                if shortlist.is_negligible_change(rule, change, required=0.9):
                    newest[robot] = moved
        errors.append(shortlist.confidence(rule) - full_fusion(rule, newest, weights)[leading])
    assert CONFIDENCE_TOLERANCE / 2 < max(errors) <= CONFIDENCE_TOLERANCE + ROUNDING


@seeds(5)
@pytest.mark.parametrize('rule', POOLS)
@pytest.mark.parametrize('best_labels', [(7,), (7, 7, 7), (7, 7, 300), (7, 7, 7, 300, 500)])
def test_summaries_of_sharp_beliefs_lose_almost_no_confidence(best_labels, rule, seed):
    logits = np.random.default_rng(seed).normal(size=(len(best_labels), 1000))
    logits[range(len(best_labels)), best_labels] = 9.0
    weights = np.ones(len(logits))
    _, shortlist = refined(rule, logits, weights)
    assert shortlist.contenders[0] == 7
    true = full_fusion(rule, logits, weights)[7]
    assert shortlist.confidence(rule) == pytest.approx(true, abs=CONFIDENCE_TOLERANCE)


@pytest.mark.parametrize(
    'change',
    [
        {'listed': (0,) * 8},
        {'listed': tuple(range(93, 101))},
        {'listed': ()},
        {'numbers': b'abc'},
        {'numbers': np.full(14, np.nan, '<f4').tobytes()},
        {'numbers': np.full(14, -1e30, '<f4').tobytes()},
        {'numbers': np.zeros(14, '<f4').tobytes()},
    ],
)
def test_invalid_summary_is_rejected(change):
    summary = summarize(exact_bounds(np.arange(100.0)), best=8, wanted=())
    assert summary_bounds(summary, 100) is not None
    assert summary_bounds(replace(summary, **change), 100) is None
