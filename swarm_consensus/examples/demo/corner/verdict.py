"""Judges the drives of one seed."""

from __future__ import annotations

from collections.abc import Mapping
import math

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.examples.demo.corner.scene import (
    OBSTACLE_RADIUS_M,
    SLOW_MPS,
    SLOW_SCENES,
    CornerRun,
    CornerSample,
    CornerScene,
    has_arrived,
)
from swarm_consensus.simulation.embedded.arena import Arena
from swarm_consensus.simulation.embedded.model import BODY_M

# The measured speed of a robot at the limit varies a little.
SLOW_MPS_MAX = 1.1 * SLOW_MPS
# A free corner may take this many times as long as with no rule.
TIME_RATIO_MAX = 1.1
_AROUND = [(math.cos(math.tau * n / 16), math.sin(math.tau * n / 16)) for n in range(16)]


def judge(runs: Mapping[CornerScene, CornerRun]) -> tuple[list[str], list[str]]:
    """Return a line about each drive, and the faults."""
    late = [run for run in runs.values() if not has_arrived(run.scene, run.samples[-1].position)]
    if late:
        return [], [f'{run.scene.value}: the robot did not arrive' for run in late]
    arena = runs[CornerScene.OBSTACLE].arena
    seen = {scene: first_sight(run, arena) for scene, run in runs.items()}
    seconds = {scene: run.samples[-1].time_s for scene, run in runs.items()}
    lines = [
        f'{scene.value + ":":34} {sample.speed_mps:.2f} m/s at the corner, '
        f'{sample.answer or "no answer"}'
        for scene, sample in seen.items()
        if scene is not CornerScene.NO_RULE
    ]
    ratio = seconds[CornerScene.FREE] / seconds[CornerScene.NO_RULE]
    lines.append(f'the free corner took {ratio:.2f} times as long as with no rule')
    faults = [
        f'{scene.value}: the robot was not slow at the corner'
        for scene in SLOW_SCENES
        if seen[scene].speed_mps > SLOW_MPS_MAX
    ]
    if seen[CornerScene.OBSTACLE].answer != 'present':
        faults.append('the robot did not know of the obstacle before it could see it')
    if ratio > TIME_RATIO_MAX:
        faults.append(f'the free corner took more than {TIME_RATIO_MAX} times as long')
    return lines, faults


def first_sight(run: CornerRun, arena: Arena) -> CornerSample:
    """Return the first sample at which the robot's front could see any of an arena's obstacle."""
    (obstacle,) = arena.things
    rim = _circle((obstacle.x_m, obstacle.y_m), OBSTACLE_RADIUS_M)
    for sample in run.samples:
        x_m, y_m = sample.position
        if any(not arena.walls_between((x_m + BODY_M, y_m), point) for point in rim):
            return sample
    raise ValueError('the run ends before the corner')


def _circle(centre: Point, radius_m: float) -> list[Point]:
    x_m, y_m = centre
    return [(x_m + radius_m * cos, y_m + radius_m * sin) for cos, sin in _AROUND]
