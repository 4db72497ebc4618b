"""Coverage of the stated covariance in seeded rooms, with and without undetected occluders."""

from __future__ import annotations

import numpy as np
import pytest
from swarm_testing.furnished_scenes import Scene, chair, coverage, locate, table
from swarm_testing.seeds import seeds
from swarm_testing.seen_things import camera_at

# Range source, object, minimum coverage when occluded, and maximum median deviation when not. A
# planar scan often hits only the occluder, so its coverage is lower.
LIMITS = [
    ('depth', 'solid', 0.85, 0.1),
    ('depth', 'table', 0.82, 0.3),
    ('depth', 'cup', 0.88, 0.025),
    ('cloud', 'solid', 0.82, 0.11),
    ('scan', 'solid', 0.62, 0.11),
]
SCENES = 60


@pytest.mark.slow
@seeds(1, groups=1)
@pytest.mark.parametrize(('way', 'kind', 'covered_min', 'deviation_max'), LIMITS)
def test_covariance_covers_occluded_objects_without_inflating_others(
    seed, way, kind, covered_min, deviation_max
):
    free, occluded = (coverage(seed, way, kind, each, SCENES) for each in (False, True))
    assert occluded.covered >= covered_min and occluded.placed > 0.65, occluded
    assert free.covered >= 0.88 and free.deviation_m < deviation_max and free.placed > 0.88, free


@pytest.mark.parametrize('way', ['depth', 'cloud'])
def test_a_table_behind_chairs_is_not_placed_at_the_chairs(way):
    centre = np.array([4.0, 0.0, 0.375])
    chairs = [part for y in (-0.1, 0.75) for part in chair(np.array([3.1, y]), 0.0)]
    scene = Scene(camera_at(1.0, 0.15), centre, table(centre, 0.0, 0.9, 1.2), chairs, 6.0)
    place = locate(scene, way, np.random.default_rng(0))
    error = abs(place.position[0] - centre[0])
    assert error < 0.4 and error < 2 * place.covariance[0, 0] ** 0.5
