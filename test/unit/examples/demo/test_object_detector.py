"""The detector of the simulation as it is committed: it fits its card, and finds new things."""

from __future__ import annotations

import hashlib
from pathlib import Path
import re

from detector_training.scoring import score
from detector_training.train import MODEL, RANGES_M
from detector_training.views import HEIGHT, IGNORED, WIDTH, render
import numpy as np
import onnx
import pytest

from swarm_consensus.simulation.embedded.arena import LABELS
from swarm_consensus.simulation.embedded.physics import missing

needs_mujoco = pytest.mark.skipif(bool(missing()), reason=missing() or 'MuJoCo is there')
FOLDER = Path(__file__).resolve().parents[4] / 'models'
CARD = (FOLDER / 'object_detector.md').read_text()


def test_the_card_and_the_metadata_are_of_this_model() -> None:
    """The metadata are those by which exports of Ultralytics are recognised."""
    content = (FOLDER / MODEL).read_bytes()
    assert hashlib.sha256(content).hexdigest() in CARD
    told = {each.key: each.value for each in onnx.load_from_string(content).metadata_props}
    assert told['task'] == 'detect' and told['stride'] == '16'
    assert told['imgsz'] == f'[{HEIGHT}, {WIDTH}]'
    assert told['names'] == str(dict(enumerate(LABELS)))


@needs_mujoco
def test_boxes_of_views_hold_what_is_seen() -> None:
    """Each picture shows other things than the floor where a box of its own is."""
    views = render(98_000_000, 10)
    sides = views.boxes[..., 2:] - views.boxes[..., :2]
    assert (sides[views.labels >= 0] >= 5).all() and (views.labels >= 0).sum() >= 5
    assert (views.boxes >= 0).all() and (views.boxes <= [WIDTH, HEIGHT, WIDTH, HEIGHT]).all()
    assert (sides[views.labels == IGNORED] > 0).all()
    again = render(98_000_000, 3)
    assert (again.pictures == views.pictures[:3]).all() and (again.boxes == views.boxes[:3]).all()


@needs_mujoco
def test_it_finds_as_much_in_new_views_as_the_card_says() -> None:
    """60 views of arenas that are neither those of the training nor those of its test."""
    scored = score(FOLDER / MODEL, render(99_000_000, 60), RANGES_M)
    told = re.search(r'\| this model \| ([\d.]+) % \| ([\d.]+) % \|', CARD)
    assert told is not None
    # About 50 things in each range: four standard deviations.
    assert np.allclose(scored.found[:2], [float(each) / 100 for each in told.groups()], atol=0.2)
