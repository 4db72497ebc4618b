"""The map of objects: what one robot detects is on the map of all, under one id."""

from __future__ import annotations

import pytest
from swarm_testing.polling import until


async def test_an_object_that_one_robot_sees_is_on_the_map_of_the_other(cup, robot_1, robot_2):
    (seen,) = (await until(robot_2.objects, lambda x: x.objects)).objects
    assert (seen.label, seen.voters) == ('cup', ('robot_1',))
    assert seen.position[:2] == pytest.approx(cup, abs=0.05)
    await until(robot_1.objects, lambda x: [each.id for each in x.objects] == [seen.id])
