"""Recall and precision of the shipped detector in MuJoCo, and in worlds that Gazebo renders."""

from __future__ import annotations

import sys
from typing import Any

from bench import gazebo_views
from bench.rows import row
from detector_training.scoring import score
from detector_training.train import MODEL
from detector_training.views import render
from swarm_consensus.simulation.gazebo import installation

IMAGES, GOAL = 300, 85.0


def rows() -> list[dict[str, Any]]:
    """Return two rows for each world."""
    worlds = {'MuJoCo': render(99_000_000, IMAGES)}
    try:
        for name in gazebo_views.WORLDS:
            print(f'  rendering {name}', file=sys.stderr, flush=True)
            worlds[f'Gazebo, {name}'] = gazebo_views.render(name, IMAGES)
    except installation.NotInstalledError as error:
        print(f'  only MuJoCo is measured. {error}', file=sys.stderr)
    found = []
    for name, views in worlds.items():
        scored = score(gazebo_views.ROOT / 'models' / MODEL, views, ())
        found.append(row(f'{name}: recall', 100 * scored.recall, '%', 'higher', GOAL))
        found.append(row(f'{name}: precision', 100 * scored.precision, '%', 'higher', GOAL))
    return found
