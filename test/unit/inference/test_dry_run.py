"""Tests of the dry run that checks a model on synthetic input before deployment."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest
from swarm_testing.onnx_models import linear_model

from swarm_consensus.inference.dry_run import dry_run
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.model import LoadedModel
from swarm_consensus.inference.spec import spec_from

WEIGHTS = np.random.default_rng(0).normal(size=(12, 3)).astype(np.float32)
# With inputs between 0 and 1, the outputs are between 0 and 1 too.
SCORES = np.full((12, 3), [0.08, 0.05, 0.01], np.float32)


def declared(path: Path, kind: str) -> LoadedModel:
    values = {'input': 'tensor', 'model': str(path), 'labels': ['a', 'b', 'c']}
    return LoadedModel(spec_from(values | {'output_kind': kind}))


@pytest.fixture
def classifier(tmp_path: Path) -> Path:
    return linear_model(tmp_path / 'm.onnx', [1, 12], 9 * WEIGHTS)


@pytest.fixture
def posterior(tmp_path: Path) -> Path:
    return linear_model(tmp_path / 'm.onnx', [1, 12], 9 * WEIGHTS, softmax=True)


@pytest.fixture
def scores(tmp_path: Path) -> Path:
    return linear_model(tmp_path / 'm.onnx', [1, 12], SCORES)


def test_dry_run_accepts_a_correct_output_kind(classifier: Path) -> None:
    assert dry_run(declared(classifier, 'logits')) == ''


def test_dry_run_warns_about_probabilities_declared_as_logits(posterior: Path) -> None:
    assert dry_run(declared(posterior, 'probabilities')) == ''
    for kind in ('logits', 'scores'):
        assert "set output_kind to 'probabilities'" in dry_run(declared(posterior, kind))


def test_dry_run_flags_scores_declared_as_probabilities_or_logits(scores: Path) -> None:
    with pytest.raises(ModelError, match="set output_kind to 'scores'"):
        dry_run(declared(scores, 'probabilities'))
    assert "set output_kind to 'scores'" in dry_run(declared(scores, 'logits'))
    assert dry_run(declared(scores, 'scores')) == ''


def test_dry_run_rejects_logits_declared_as_probabilities(classifier: Path) -> None:
    with pytest.raises(ModelError, match="perhaps 'logits'"):
        dry_run(declared(classifier, 'probabilities'))
