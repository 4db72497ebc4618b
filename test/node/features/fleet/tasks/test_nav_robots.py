"""Three real robots with nav_worker survive faulty navigators and killed processes."""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Callable, Iterator
import json
import math
import sys
import threading
from typing import Any

import pytest
import rclpy
from rclpy.context import Context
from rclpy.executors import SingleThreadedExecutor
from swarm_testing.nav_robot import Body, FaultyNavigator
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import until
from swarm_testing.processes import Process, ProcessGroup
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_probe import SwarmProbe

from swarm_consensus.client import AsyncioSwarmClient, Status, SwarmClient, TaskStatus
from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_consensus.srv import CancelTask

# Any service type with a string field for the task name works here.
WORKS = ['grip=service:grip:swarm_consensus/srv/CancelTask {task: $task}']
# Navigator faults of each robot, one per goal; later goals succeed. Each robot has one setback
# (after `lies`, the goal is only resent), since more would suspend it for 30 s or longer.
FAULTS = (['rejects', 'lies'], ['dead', 'lies'], ['aborts', ''])
FAR_M = 30.0


class Hall:
    """
    Simulated bodies, navigators and grippers of the robots.

    :ivar on_grip: called once, with the robot that has just gripped.
    """

    def __init__(self, robots: list[str]) -> None:
        self.grips: dict[str, list[str]] = defaultdict(list)
        self.on_grip: Callable[[str], None] | None = None
        self.bodies: dict[str, Body] = {}
        self.navigators: dict[str, FaultyNavigator] = {}
        self._context = Context()
        rclpy.init(context=self._context)
        self._executor = SingleThreadedExecutor(context=self._context)
        for robot, faults in zip(robots, FAULTS, strict=True):
            node = rclpy.create_node('hall', namespace=f'/{robot}', context=self._context)
            self.bodies[robot] = Body(node, robot, period_s=0.15)
            self.navigators[robot] = navigator = FaultyNavigator(node, self.bodies[robot])
            navigator.faults += faults
            # Restart a dead navigator after a while.
            node.create_timer(4.0, navigator.serve)
            node.create_service(CancelTask, 'grip', self._gripper(robot))
            self._executor.add_node(node)
        self._thread = threading.Thread(target=self._executor.spin)
        self._thread.start()

    def close(self) -> None:
        node = self._executor.get_nodes()[0]
        self._executor.shutdown()
        self._thread.join()
        destroy_last_node(node)
        self._context.try_shutdown()

    def _gripper(self, robot: str) -> Callable[[Any, Any], Any]:
        def grip(request: CancelTask.Request, response: Any) -> Any:
            self.grips[request.task].append(robot)
            on_grip, self.on_grip = self.on_grip, None
            if on_grip is not None:
                on_grip(robot)
            return response

        return grip

    def left_m(self, robot: str) -> float:
        """Return a robot's remaining distance to its goal."""
        body = self.bodies[robot]
        return 0.0 if body.aim is None else math.dist(body.aim, (body.x_m, body.y_m))


@pytest.fixture
def robots(processes: ProcessGroup) -> RobotProcesses:
    # A killed consensus_node restarts before its tasks are reassigned.
    robots = RobotProcesses(processes, 3, {'tasks_duty': WAIT_S})
    robots.start_all()
    return robots


@pytest.fixture
def hall(robots: RobotProcesses) -> Iterator[Hall]:
    hall = Hall(robots.names)
    yield hall
    hall.close()


def start_worker(processes: ProcessGroup, robot: str) -> Process:
    command = [
        sys.executable,
        '-m',
        'swarm_consensus.features.fleet.tasks.worker.nav_worker',
        '--ros-args',
    ]
    command += ['-r', f'__ns:=/{robot}', '-p', f'works:={json.dumps(WORKS)}']
    command += ['-p', 'speed:=4.0', '-p', 'failure_pause:=1.0']
    return processes.start(command, f'{robot} worker')


async def done(client: AsyncioSwarmClient, hall: Hall, names: list[str]) -> None:
    """Wait until the tasks have ended, and assert that each was done exactly once."""

    async def ended() -> dict[str, TaskStatus]:
        tasks = (await client.tasks.list(ended=True)).tasks
        found = {task.task: task.status for task in tasks if task.task in names}
        for name, status in found.items():
            # A task is reported as done only if a robot has gripped for it.
            assert status is not TaskStatus.DONE or hall.grips[name], name
        whole = len(found) == len(names) and all(status.ended for status in found.values())
        return found if whole else {}

    found = await until(ended)
    assert found == dict.fromkeys(names, TaskStatus.DONE)
    assert {name: len(hall.grips[name]) for name in names} == dict.fromkeys(names, 1), hall.grips


async def add(client: AsyncioSwarmClient, names: list[str], far_m: float) -> None:
    """Add tasks all around the robots, so that each robot has something to do."""
    for number, name in enumerate(names):
        angle = math.tau * number / len(names)
        place = far_m * math.cos(angle), far_m * math.sin(angle)
        added = await client.tasks.add(name, *place, capabilities=['grip'], attempts_max=20)
        assert added.status is Status.DECIDED, added


@pytest.mark.soak
def test_each_task_runs_once_despite_navigator_faults_and_process_kills(
    processes: ProcessGroup, robots: RobotProcesses, hall: Hall
) -> None:
    workers = {robot: start_worker(processes, robot) for robot in robots.names}
    with SwarmProbe(robots.names) as probe:
        probe.wait_until_ready()
        leader = probe.leader()
    other = next(robot for robot in robots.names if robot != leader)

    def kill_worker() -> None:
        workers[other].kill()
        workers[other] = start_worker(processes, other)

    def start_anew(robot: str) -> None:
        robots.kill([robot])
        robots.start(robot)

    kills = {other: kill_worker, leader: lambda: start_anew(leader)}

    async def killed() -> bool:
        """Kill each target process while its robot is driving, in any order."""
        for robot in [each for each in kills if hall.left_m(each) > FAR_M]:
            kills.pop(robot)()
        return not kills

    async def all_eligible(client: AsyncioSwarmClient) -> bool:
        workers = (await client.tasks.explain()).workers
        return bool(workers) and not any('gets no task' in each.reason for each in workers)

    async def main() -> None:
        async with SwarmClient.connect(other) as client:
            near = [f'near_{number}' for number in range(6)]
            await add(client, near, 4.0)
            await done(client, hall, near)
            # Each robot has had its first fault, and those that failed a second one.
            assert sum(len(each.faults) for each in hall.navigators.values()) <= 3
            # On a slow machine, further hand-backs may have made a robot suspect.
            await until(lambda: all_eligible(client))
            # The tasks are far enough away that each robot drives for a while; one robot gets two.
            far = [f'far_{number}' for number in range(4)]
            await add(client, far, 70.0)
            await until(killed)
            await done(client, hall, far)
            # Restart the robot after the work is done, but before the worker reports it.
            hall.on_grip = start_anew
            await add(client, ['last'], 4.0)
            await done(client, hall, ['last'])
            assert hall.on_grip is None

    asyncio.run(main())
    for robot in robots.names:
        assert 'Traceback' not in workers[robot].output
        assert workers[robot].interrupt() == 0
