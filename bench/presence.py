"""
"Is a person there?" What a program holds over time, beside a few lines of hand-written code.

    make bench ONLY=presence DATA=scenes/

DATA is a CSV file, or a directory of them. After a header, each row has a time in seconds, the
truth (1, 0, or -1 if the moment is not scored) and each camera's best score. The rows are evenly
spaced. Without DATA, the scenes are generated.

The scores pass through the robots' filter and whole runtimes, in virtual time and without packet
loss. The cameras are not synchronized, and a model takes 0.1 s. The rules by hand have no network.
A camera votes `present` for 1 s after a score of 0.5, and one vote or a majority decides.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
import os
from pathlib import Path
import sys
from typing import Any

import numpy as np
from swarm_testing.simulations.presence import FILES, PresenceScene, generated_scene, recorded_scene

from bench.rows import row
from swarm_consensus.operations.calibration.examples import Indices, Mask
from swarm_consensus.operations.calibration.subscriber import (
    ABSENT,
    MODEL_S,
    NEITHER,
    PRESENT,
    CameraScores,
    stretches,
    time_figures,
)

PLOT = Path('build/presence.png')
RATES_HZ = (2, 5, 30)
VISITS = 4
THRESHOLD = 0.5
HOLD_S = 1.0
ANY_CAMERA = 'by hand, any camera'
MAJORITY = 'by hand, a majority'

RIGHT = 'right'
WRONG = 'wrong'
UNANSWERED = 'without an answer'
FALSE_ABSENT = '`absent` with a person'
CHANGES = 'changes between the answers'
TO_DOUBT = 'from an entry to the end of `absent`, at most'
TO_PRESENT = 'from an entry to `present`, median'
COLOURS = {PRESENT: 'tab:orange', ABSENT: 'tab:blue'}

# By name, the value and its unit.
Figures = dict[str, tuple[float, str]]


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows, and draw the time lines."""
    scenes = _scenes(os.environ.get('DATA', ''))
    if not scenes:
        print('presence is skipped: DATA names no .csv file', file=sys.stderr)
        return []
    answers = [_answers(scene) for scene in scenes]
    _draw(scenes, answers)
    return [each for pair in zip(scenes, answers, strict=True) for each in _scene_rows(*pair)]


def _scenes(data: str) -> list[PresenceScene]:
    if not data:
        return [generated_scene(1, rate, hidden, VISITS) for hidden in (0, 2) for rate in RATES_HZ]
    files = sorted(Path(data).iterdir()) if Path(data).is_dir() else [Path(data)]
    return [recorded_scene(file) for file in files if file.suffix == '.csv']


def _answers(scene: PresenceScene) -> dict[str, Indices]:
    """Return the answers of each method."""
    answers = {name: scene.swarm_answers(keys) for name, keys in FILES.items()}
    votes = np.sum([_votes(scene, camera) for camera in scene.cameras], axis=0)
    answers[ANY_CAMERA] = np.where(votes > 0, PRESENT, ABSENT)
    answers[MAJORITY] = np.where(2 * votes > len(scene.cameras), PRESENT, ABSENT)
    return answers


def _votes(scene: PresenceScene, camera: CameraScores) -> Mask:
    """Return whether the hand-written code of a camera says `present` at each moment."""
    sightings_s = np.r_[-np.inf, camera.times_s[camera.scores >= THRESHOLD] + MODEL_S]
    last_s = sightings_s[np.searchsorted(sightings_s, scene.moments_s, 'right') - 1]
    return np.asarray(scene.moments_s - last_s <= HOLD_S)


def _scene_rows(scene: PresenceScene, answers: Mapping[str, Indices]) -> Iterator[dict[str, Any]]:
    by_hand = _figures(scene, answers[ANY_CAMERA])
    goals = _goals(scene, by_hand)
    for method in (*FILES, MAJORITY):
        for name, (value, unit) in _figures(scene, answers[method]).items():
            yield row(
                f'{scene.name}, {method}: {name}',
                value,
                unit,
                better='higher' if name == RIGHT else 'lower',
                goal=goals.get(name) if method in FILES else None,
                peer=ANY_CAMERA,
                peer_value=by_hand[name][0],
            )


def _figures(scene: PresenceScene, answers: Indices) -> Figures:
    figures = time_figures(answers, scene.truth, scene.step_s)
    result = {
        RIGHT: (100 * figures.right, '%'),
        WRONG: (100 * figures.wrong, '%'),
        UNANSWERED: (100 * figures.unanswered, '%'),
        FALSE_ABSENT: (100 * figures.false_absent, '%'),
        'false all-clears': (len(figures.false_all_clears_s), ''),
        'longest false all-clear': (max(figures.false_all_clears_s, default=0.0), 's'),
        CHANGES: (figures.changes, ''),
    }
    if to_doubt_s := scene.delays_s(PRESENT, answers != ABSENT):
        result[TO_DOUBT] = (max(to_doubt_s), 's')
        result[TO_PRESENT] = (float(np.median(scene.delays_s(PRESENT, answers == PRESENT))), 's')
    if to_absent_s := scene.delays_s(ABSENT, answers == ABSENT):
        result['from an exit to `absent`, median'] = (float(np.median(to_absent_s)), 's')
    return result


def _goals(scene: PresenceScene, by_hand: Figures) -> dict[str, float]:
    image_s = float(np.diff(scene.cameras[0].times_s[:2])[0])
    goals = {FALSE_ABSENT: by_hand[FALSE_ABSENT][0], TO_DOUBT: image_s, TO_PRESENT: 0.5}
    if by_hand['longest false all-clear'][0] > HOLD_S:
        # No camera's detector sees the person for a while, which no filter can mend.
        return goals
    true_changes = time_figures(scene.truth, scene.truth, scene.step_s).changes
    return goals | {FALSE_ABSENT: 0.0, WRONG: 0.5, UNANSWERED: 4.0, CHANGES: true_changes + 1}


def _draw(scenes: list[PresenceScene], answers: list[dict[str, Indices]]) -> None:
    from matplotlib.figure import Figure

    figure = Figure(figsize=(13, 0.4 + 2.4 * len(scenes)), layout='constrained')
    figure.suptitle('Orange: present. Blue: absent. White: no answer, or not scored. Red: wrong.')
    panels = figure.subplots(2 * len(scenes), height_ratios=[2, 3] * len(scenes)).reshape(-1, 2)
    for (above, below), scene, series in zip(panels, scenes, answers, strict=True):
        for camera in scene.cameras:
            above.plot(camera.times_s, camera.scores, linewidth=0.6, label=camera.robot)
        above.set(title=scene.name, ylabel='score', ylim=(0, 1), xticks=[])
        lanes = {'truth': scene.truth, **series}
        for lane, states in enumerate(lanes.values()):
            for state, colour in COLOURS.items():
                below.broken_barh(_spans(scene, states == state), (lane - 0.4, 0.8), fc=colour)
            is_wrong = (states != scene.truth) & (states != NEITHER) & (scene.truth != NEITHER)
            below.broken_barh(_spans(scene, is_wrong), (lane, 0.4), fc='darkred')
        below.set_yticks(range(len(lanes)), list(lanes))
        below.invert_yaxis()
        for axes in (above, below):
            axes.set_xlim(0, scene.moments_s[-1])
    panels[-1, 1].set_xlabel('time in s')
    PLOT.parent.mkdir(parents=True, exist_ok=True)
    figure.savefig(PLOT, dpi=80)
    print(f'plot written to {PLOT}', file=sys.stderr)


def _spans(scene: PresenceScene, mask: Mask) -> list[tuple[float, float]]:
    """Return the start and the length of each stretch, in seconds."""
    return [(begin * scene.step_s, (end - begin) * scene.step_s) for begin, end in stretches(mask)]
