"""Charging: a worker with a low battery claims a charger in the swarm, and drives there."""

from __future__ import annotations

import pytest
from swarm_testing.polling import until

from swarm_consensus.features.fleet.charging.protocol.board import HOLDERS


@pytest.fixture
def battery_level() -> float:
    return 0.1


async def test_robot_with_a_low_battery_holds_the_charger_that_it_stands_on(robot_1, body):
    held = await until(lambda: robot_1.range(HOLDERS), lambda x: x.items)
    assert [(x.key, x.value) for x in held.items] == [(f'{HOLDERS}charger', b'robot_3')]
    await until(lambda: robot_1.range(HOLDERS), lambda _: abs(body.y_m - 3.5) < 0.1)
    assert body.x_m == pytest.approx(2.5, abs=0.1)
