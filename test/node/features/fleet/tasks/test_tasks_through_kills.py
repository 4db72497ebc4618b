"""
Simulated robots finish their tasks while robots, leader and navigator get kill -9.

`swarm sim FILE --ros` runs and restarts everything, as for a user. The grippers count the work
actually done. A robot is killed as a whole, as in a power loss, but never between its work and the
commit of its report, since the outcome would then be unknowable (docs/nav-worker.md). `make soak`
uses five robots, thirty tasks and more kills.
"""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
import os
from pathlib import Path
import signal
import sys
import threading
import time
from typing import Any

import pytest
import rclpy
from rclpy.context import Context
from rclpy.executors import SingleThreadedExecutor
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import Process, ProcessGroup
from swarm_testing.robot_processes import names
from swarm_testing.seeds import TIMES

from swarm_consensus.client import AsyncioSwarmClient, Status, SwarmClient, TaskState, TaskStatus
from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_consensus.simulation.embedded.physics import missing
from swarm_consensus.srv import CancelTask

pytestmark = [
    pytest.mark.skipif(bool(missing()), reason=missing() or 'MuJoCo is there'),
    pytest.mark.seeds,
    pytest.mark.soak,
]

ROBOTS = names(5 if TIMES > 1 else 3)
TASKS, KILLS = (30, 9) if TIMES > 1 else (6, 3)
STARTS = [1, 1, 0, 9, 1, 3, 1, 7, 0, 9, 7, 3, 3, 2.5, 0][: 3 * len(ROBOTS)]
# Any service type with a string field for the task name works here.
FILE = f"""\
swarm: depot
robots: {len(ROBOTS)}
storage: {{folder: state}}
network: {{transport: udp}}
consensus: {{election_ticks: 60}}
velocity_gate: {{enabled: true}}
worker:
  type: nav2
  failure_pause: 1 s
  works: ['grip=service:grip:swarm_consensus/srv/CancelTask {{task: $task}}']
simulation:
  starts: {STARTS}
  objects: 1
  camera_rate: 0
  scan_rate: 2
  odom_rate: 10
  clock_rate: 20
  radio_range: 100
  real_time_factor: 3
"""
# A killed worker needs longer than this before it can grip again.
DEAD_S = 3.0
# Task positions in all four rooms.
PLACES = [(x, y) for y in (1.5, 6.5, 2.8, 5.2) for x in (1.5, 8.5, 3.2, 6.8)]


class Grippers:
    """
    Records the work done; a killed robot's gripper ignores requests.

    :ivar grips: robots that gripped for each task.
    """

    def __init__(self) -> None:
        self.grips: dict[str, list[str]] = defaultdict(list)
        self.lock = threading.Lock()
        # Kill time of each robot; requests sent before it come from the dead worker.
        self.killed: dict[str, float] = {}

    def serve(self, node: Any, robot: str) -> None:
        """Offer the gripper of a robot."""

        def grip(request: CancelTask.Request, response: Any) -> Any:
            with self.lock:
                if time.monotonic() - self.killed.get(robot, 0.0) > DEAD_S:
                    self.grips[request.task].append(robot)
            return response

        node.create_service(CancelTask, f'/{robot}/grip', grip)


@contextmanager
def grippers() -> Iterator[Grippers]:
    """Spin the grippers in their own thread."""
    context = Context()
    rclpy.init(context=context)
    node = rclpy.create_node('grippers', context=context)
    executor = SingleThreadedExecutor(context=context)
    executor.add_node(node)
    found = Grippers()
    for robot in ROBOTS:
        found.serve(node, robot)
    thread = threading.Thread(target=executor.spin)
    thread.start()
    try:
        yield found
    finally:
        executor.shutdown()
        thread.join()
        destroy_last_node(node)
        context.try_shutdown()


class Killer:
    """Kills leader, robots and navigator in turn, by the process ids that the swarm prints."""

    def __init__(self, swarm: Process, hands: Grippers) -> None:
        self._swarm = swarm
        self._hands = hands
        self.done = 0

    def _strike(self, label: str) -> None:
        started = f'{label} started, process '
        pid = int(self._swarm.output.rpartition(started)[2].split()[0])
        try:
            os.kill(pid, signal.SIGKILL)
        except ProcessLookupError:
            # The process has just died and has not been restarted yet.
            pass

    def strike(self, leader: str, tasks: dict[str, TaskState]) -> None:
        """Kill the next victim, unless it has gripped and not yet reported that."""
        if self.done % 3 == 2:
            self._strike('sim_node')
            self.done += 1
            return
        with self._hands.lock:
            at_work = {
                self._hands.grips[name][-1]
                for name, task in tasks.items()
                if self._hands.grips[name] and not task.status.ended
            }
            wanted = [leader] if self.done % 3 == 0 else [r for r in ROBOTS if r != leader]
            free = [robot for robot in wanted if robot not in at_work]
            if free:
                victim = free[self.done % len(free)]
                self._hands.killed[victim] = time.monotonic()
                for node in ('nav_worker', 'consensus_node', 'velocity_gate'):
                    self._strike(f'{victim}/{node}')
                self.done += 1


async def carried_out(killer: Killer, hands: Grippers) -> dict[str, TaskState]:
    """Run the tasks while killing processes, and return their final states."""
    async with SwarmClient.connect(ROBOTS) as swarm:
        for number in range(TASKS):
            await add(swarm, f'task_{number:02}', PLACES[number % len(PLACES)])
        deadline = time.monotonic() + 3 * WAIT_S
        while True:
            answer = await swarm.tasks.list(ended=True, timeout=WAIT_S)
            tasks = {task.task: task for task in answer.tasks} if answer else {}
            done = 0
            for name, task in tasks.items():
                done += task.status.ended
                # A task is reported as done only if a robot has gripped for it.
                assert task.status is not TaskStatus.DONE or hands.grips[name], name
            if answer.status is Status.DECIDED and done == TASKS:
                return tasks
            if killer.done < KILLS and done * (KILLS + 1) >= TASKS * killer.done:
                leader = (await swarm.status(timeout=WAIT_S)).leader
                killer.strike(leader or ROBOTS[0], tasks)
            assert time.monotonic() < deadline, (done, killer.done, tasks)
            await asyncio.sleep(0.3)


async def add(swarm: AsyncioSwarmClient, name: str, place: tuple[float, float]) -> None:
    """Add a task."""
    added = await swarm.tasks.add(
        name, *place, capabilities=['grip'], attempts_max=50, timeout=WAIT_S
    )
    assert added.status is Status.DECIDED, added


def test_each_task_runs_once_despite_kills_of_robots_leader_and_navigator(
    processes: ProcessGroup, tmp_path: Path
) -> None:
    (tmp_path / 'depot.yaml').write_text(FILE)
    command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'sim']
    with grippers() as hands:
        process = processes.start([*command, str(tmp_path / 'depot.yaml'), '--ros'], 'swarm sim')
        process.wait_for_output('ready after', WAIT_S)
        killer = Killer(process, hands)
        tasks = asyncio.run(carried_out(killer, hands))
        assert killer.done == KILLS
        assert {task.status for task in tasks.values()} == {TaskStatus.DONE}
        assert {name: len(hands.grips[name]) for name in tasks} == dict.fromkeys(tasks, 1)
        assert 'Traceback' not in process.output
        process.interrupt()
