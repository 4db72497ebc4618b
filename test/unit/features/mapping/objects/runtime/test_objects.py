"""Tests that the newest version of each map page reaches all robots that support it."""

from __future__ import annotations

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.features.mapping.objects.map.pages import MapPage
from swarm_consensus.features.mapping.objects.messages import (
    ObjectPageNotification,
    ObjectPagesUpdate,
)
from swarm_consensus.features.mapping.objects.runtime.pages import encode_page
from swarm_consensus.simulation.network import Faults


def pages(swarm: VirtualSwarm, robot: str) -> dict[tuple[str, int], bytes]:
    """Return the latest pages that a robot received, by sender and page number."""
    return {
        (told.robot, told.number): told.page
        for _, at, told in swarm.told
        if at == robot and isinstance(told, ObjectPageNotification)
    }


@pytest.mark.slow
def test_newest_pages_reach_all_robots_despite_loss_and_via_relay() -> None:
    swarm = VirtualSwarm(3, faults=Faults(loss=0.3), objects=True)
    swarm.elect()
    swarm.run(12.0)
    swarm.world.network.cut_one_way('r1', 'r3')
    swarm.world.network.cut_one_way('r3', 'r1')
    for count in range(20):
        swarm.world.put('r1', ObjectPagesUpdate(((0, b'%d' % count), (1, b'still'))))
        swarm.run(0.1)
    swarm.run(5.0)
    for robot in ('r2', 'r3'):
        assert pages(swarm, robot) == {('r1', 0): b'19', ('r1', 1): b'still'}
    assert not pages(swarm, 'r1')


def test_wide_and_narrow_pages_are_shared_while_a_robot_has_never_started() -> None:
    wide, narrow = encode_page(MapPage(0, pose=(0, 2**31, 0, 0))), encode_page(MapPage(0))
    swarm = VirtualSwarm(3, objects=True)
    swarm.world.crash('r3')
    swarm.elect()
    swarm.world.put('r1', ObjectPagesUpdate(((0, wide), (1, narrow))))
    swarm.run(1.0)
    assert pages(swarm, 'r2') == {('r1', 0): wide, ('r1', 1): narrow}


@pytest.mark.slow
def test_invalid_page_is_counted_and_dropped() -> None:
    swarm = VirtualSwarm(3, objects=True)
    swarm.elect()
    swarm.run(8.0)
    swarm.world.put('r1', ObjectPagesUpdate(((99, b'x'), (2, b'x' * 10_000), (3, b'good'))))
    swarm.run(3.0)
    assert pages(swarm, 'r2') == {('r1', 3): b'good'}
    assert swarm.status('r2').status.evidence_dropped['NO_PAGE'] > 0
