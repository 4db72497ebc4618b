"""Driving: nav_worker takes its robot to the place of a task with Nav2's action."""

from __future__ import annotations

import pytest
from swarm_testing.polling import until

from swarm_consensus.client import TaskStatus


async def test_robot_stands_at_the_place_of_a_task_that_is_done(robot_1, body):
    assert (await robot_1.tasks.add('visit', 4.0, 3.0, capabilities=['wheels'])).done
    await until(
        lambda: robot_1.tasks.list('visit'),
        lambda x: x.tasks and x.tasks[0].status is TaskStatus.DONE,
    )
    assert (body.x_m, body.y_m) == pytest.approx((4.0, 3.0), abs=0.1)
