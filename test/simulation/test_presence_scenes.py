"""What a program holds on a subject with `detect`, in scenes with a real detector's habits."""

from __future__ import annotations

import math
from pathlib import Path

import numpy as np
import pytest
from swarm_testing.simulations.presence import FILES, generated_scene, recorded_scene

from swarm_consensus.operations.calibration.subscriber import ABSENT, NEITHER, PRESENT, time_figures

SAME_PLACE_KEYS, SMALLEST_KEYS = FILES.values()
VISITS = 2


@pytest.mark.slow
@pytest.mark.parametrize(
    ('rate_hz', 'hidden_from', 'keys'),
    [
        (2, 2, SAME_PLACE_KEYS),
        (2, 0, SMALLEST_KEYS),
        (5, 2, SMALLEST_KEYS),
        (5, 2, f'{SAME_PLACE_KEYS}, level: fused'),
        (5, 2, f'{SAME_PLACE_KEYS}, level: agreed'),
        pytest.param(30, 2, SAME_PLACE_KEYS, marks=pytest.mark.slow),
    ],
)
def test_program_follows_each_visit_without_a_false_all_clear(
    rate_hz: int, hidden_from: int, keys: str
) -> None:
    scene = generated_scene(1, rate_hz, hidden_from, VISITS)
    answers = scene.swarm_answers(keys)
    figures = time_figures(answers, scene.truth, scene.step_s)
    assert figures.false_all_clears_s == ()
    assert figures.changes == 2 * VISITS
    assert max(scene.delays_s(PRESENT, answers == PRESENT)) <= 0.5 + 1 / rate_hz
    assert max(scene.delays_s(ABSENT, answers != PRESENT)) <= 0.5 + 1 / rate_hz
    assert max(scene.delays_s(ABSENT, answers == ABSENT)) <= 1.5 + 1 / rate_hz


def test_delays_count_from_each_true_change(tmp_path: Path) -> None:
    truth = [0, 0, 0, -1, 1, 1, 1, -1, 1, 0, 1]
    table = tmp_path / 'scene.csv'
    table.write_text('t,truth,camera\n' + ''.join(f'{t},{x},0\n' for t, x in enumerate(truth)))
    scene = recorded_scene(table)
    assert scene.truth[:3].tolist() == [NEITHER, NEITHER, ABSENT]
    assert scene.delays_s(PRESENT, np.arange(len(truth)) == 6) == [2.0, math.inf]
