"""What the outputs of a classifier mean is found from the model, or checked against it."""

from __future__ import annotations

from pathlib import Path

import numpy as np
from onnx import helper
import pytest
from swarm_testing.onnx_models import linear_model, save_model, value

from swarm_consensus.inference.errors import MissingSettingError, ModelError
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


def test_kind_is_found_without_a_setting(tmp_path: Path) -> None:
    for weights, softmax, kind in (
        (9 * WEIGHTS, False, 'logits'),
        (9 * WEIGHTS, True, 'probabilities'),
        # The graph shows that these are logits, although they lie between 0 and 1.
        (SCORES, False, 'logits'),
    ):
        model = declared(
            linear_model(tmp_path / 'm.onnx', [1, 12], weights, softmax=softmax), 'auto'
        )
        assert (model.spec.output_kind.value, model.info.warnings) == (kind, ())


def test_bounded_outputs_of_an_unknown_kind_need_the_setting(tmp_path: Path) -> None:
    nodes = [helper.make_node('HardSigmoid', ['x'], ['y'])]
    path = save_model(tmp_path / 'm.onnx', nodes, [value('x', [1, 3])], [value('y', [1, 3])])
    with pytest.raises(MissingSettingError, match='add `output_kind: scores`'):
        declared(path, 'auto')
    assert declared(path, 'scores').info.warnings == ()


def test_probabilities_that_are_stated_as_logits_give_a_warning(posterior: Path) -> None:
    assert declared(posterior, 'probabilities').info.warnings == ()
    for kind in ('logits', 'scores'):
        assert "set output_kind to 'probabilities'" in declared(posterior, kind).info.warnings[0]


def test_scores_that_are_stated_as_another_kind_are_reported(scores: Path) -> None:
    with pytest.raises(ModelError, match="set output_kind to 'scores'"):
        declared(scores, 'probabilities')
    assert "set output_kind to 'scores'" in declared(scores, 'logits').info.warnings[0]
    assert declared(scores, 'scores').info.warnings == ()


@pytest.mark.parametrize('kind', ['probabilities', 'scores'])
def test_logits_that_are_stated_as_another_kind_are_refused(classifier: Path, kind: str) -> None:
    assert declared(classifier, 'logits').info.warnings == ()
    with pytest.raises(ModelError, match="perhaps 'logits'"):
        declared(classifier, kind)
