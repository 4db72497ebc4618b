"""Tests that the committed object detector matches its model card and finds unseen objects."""

from __future__ import annotations

import hashlib
from pathlib import Path
import re

import numpy as np
import onnx
import pytest

from detector_training.scoring import score
from detector_training.train import MODEL, RANGES_M
from detector_training.views import HEIGHT, IGNORED, WIDTH, render
from swarm_consensus.simulation.embedded.arena import LABELS
from swarm_consensus.simulation.embedded.physics import missing

needs_mujoco = pytest.mark.skipif(bool(missing()), reason=missing() or 'MuJoCo is there')
FOLDER = Path(__file__).resolve().parents[4] / 'models'
CARD = (FOLDER / 'object_detector.md').read_text()


def test_model_card_and_metadata_match_the_detector_file() -> None:
    """The card has the model's hash, and the metadata identifies it as an Ultralytics export."""
    content = (FOLDER / MODEL).read_bytes()
    assert hashlib.sha256(content).hexdigest() in CARD
    told = {each.key: each.value for each in onnx.load_from_string(content).metadata_props}
    assert told['task'] == 'detect' and told['stride'] == '16'
    assert told['imgsz'] == f'[{HEIGHT}, {WIDTH}]'
    assert told['names'] == str(dict(enumerate(LABELS)))


@pytest.mark.slow
@needs_mujoco
def test_rendered_views_are_reproducible_and_have_valid_boxes() -> None:
    """Rendered views are reproducible, and their boxes are valid and inside the image."""
    views = render(98_000_000, 10)
    sides = views.boxes[..., 2:] - views.boxes[..., :2]
    assert (sides[views.labels >= 0] >= 5).all() and (views.labels >= 0).sum() >= 5
    assert (views.boxes >= 0).all() and (views.boxes <= [WIDTH, HEIGHT, WIDTH, HEIGHT]).all()
    assert (sides[views.labels == IGNORED] > 0).all()
    again = render(98_000_000, 3)
    assert (again.pictures == views.pictures[:3]).all() and (again.boxes == views.boxes[:3]).all()


@pytest.mark.slow
@pytest.mark.soak
@needs_mujoco
def test_detector_recall_on_new_views_matches_the_model_card() -> None:
    """Recall matches the card on 60 views of arenas outside the training and test sets."""
    scored = score(FOLDER / MODEL, render(99_000_000, 60), RANGES_M)
    told = re.search(r'\| this model \| ([\d.]+) % \| ([\d.]+) % \|', CARD)
    assert told is not None
    # With about 50 objects per range, the tolerance is four standard deviations.
    assert np.allclose(scored.found[:2], [float(each) / 100 for each in told.groups()], atol=0.2)
