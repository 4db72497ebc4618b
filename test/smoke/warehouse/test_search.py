"""Searches: the swarm reports what it has found, and how much of the floor it has seen."""

from __future__ import annotations

import asyncio

import pytest
from swarm_testing.polling import until

from swarm_consensus.client import SearchPhase


@pytest.mark.usefixtures('cup')
async def test_a_search_reports_what_another_robot_has_seen(robot_2):
    started = (await robot_2.search.start('cup', (1.0, 2.0, 5.0, 6.0))).raise_for_status()
    await until(
        lambda: robot_2.search.list(started.name),
        lambda x: any(each.found and each.share for each in x.searches),
    )
    assert (await robot_2.search.cancel(started.name)).done
    search = (await robot_2.search.wait(started.name)).raise_for_status().search
    assert search.phase is SearchPhase.CANCELLED
    assert [each.label for each in search.found] == ['cup']
    # The robot has not turned, so the floor behind it is a gap.
    assert 0.0 < search.share < 0.5 and search.gaps


@pytest.mark.parametrize('is_blind', [True])
@pytest.mark.usefixtures('cup')
async def test_a_blind_camera_searches_no_floor(robot_1):
    await until(robot_1.objects, lambda x: x.objects)
    await asyncio.sleep(2)
    name = (await robot_1.search.start('cup', (1.0, 2.0, 5.0, 6.0))).raise_for_status().name
    await asyncio.sleep(4)
    assert (await robot_1.search.cancel(name)).done
    assert (await robot_1.search.wait(name)).search.share == 0.0
