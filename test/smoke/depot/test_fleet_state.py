"""Fleet state: every robot applies the entries that change both a mission and its task."""

from __future__ import annotations

from swarm_testing.mission_robots import ended
from swarm_testing.polling import until

from swarm_consensus.client import MissionStatus, TaskStatus


async def test_a_mission_adds_a_task_and_its_cancellation_ends_both(robot_1, robot_2):
    assert (await robot_1.begin_mission('hoist', 'crane_task', {})).done
    listed = await until(lambda: robot_2.tasks.list(prefix='hoist/'), lambda page: page.tasks)
    (task,) = listed.tasks
    assert task.status is TaskStatus.OPEN

    assert (await robot_1.cancel_mission('hoist', 'no crane')).done
    assert (await ended(robot_2, 'hoist')).missions[0].status is MissionStatus.CANCELLED
    assert (await robot_2.tasks.list(task.task)).tasks[0].status is TaskStatus.CANCELLED
