"""Controls: an operator sends a robot away, or parks all."""

from __future__ import annotations

import pytest
from swarm_testing.polling import until


async def test_robot_has_arrived_only_once_it_is_at_the_ordered_place(robot_1, body):
    controls = robot_1.controls
    await until(controls.list, lambda x: x.robots)
    assert (await controls.go_to('robot_3', (4.0, 3.0))).done
    await until(controls.list, lambda x: any(each.progress == 'arrived' for each in x.robots))
    assert (body.x_m, body.y_m) == pytest.approx((4.0, 3.0), abs=0.1)
    assert (await controls.in_service('robot_3')).done


async def test_late_retries_do_not_undo_a_release(robot_1, robot_2):
    await until(robot_1.controls.list, lambda x: x.status.answered)
    assert (await robot_1.controls.park_all('drill', request_id='park')).done
    assert (await robot_1.controls.out_of_service('robot_2', request_id='out')).done
    await until(robot_2.controls.list, lambda x: x.parked_why == 'drill')
    assert (await robot_2.controls.release()).done
    assert (await robot_2.controls.in_service('robot_2')).done

    assert (await robot_2.controls.park_all('drill', request_id='park')).done
    assert (await robot_2.controls.out_of_service('robot_2', request_id='out')).done
    fleet = await robot_2.controls.list()
    assert not fleet.parked
    assert not any(each.order for each in fleet.robots)
