"""Tasks with real robots: a burst, a robot killed at work, a whole swarm rebooted, a late bid."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
import threading
import time

import pytest
import rclpy
from rclpy.context import Context
from rclpy.executors import SingleThreadedExecutor
from rclpy.qos import QoSProfile, ReliabilityPolicy
from rclpy.task import Future
from swarm_testing.node_probe import AGAIN_S
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import until
from swarm_testing.robot_processes import LONG_DUTY, RobotProcesses

from swarm_consensus.client import Status, SwarmClient, TaskStatus
from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_consensus.msg import TaskOrder, WorkerState
from swarm_consensus.srv import ReportTask

RELIABLE = QoSProfile(depth=20, reliability=ReliabilityPolicy.RELIABLE)


class Crew:
    """Simulated user nodes that report their position and finish each task after a delay."""

    def __init__(self, robots: list[str], work_s: float, silent: Iterable[str] = ()) -> None:
        self.orders: list[tuple[float, str, int, str, int]] = []
        self.work_s = work_s
        self.silent = set(silent)
        self._begun: dict[tuple[str, int], float] = {}
        self._reported: dict[tuple[str, int], tuple[Future, float]] = {}
        self._lock = threading.Lock()
        self._context = Context()
        rclpy.init(context=self._context)
        self._node = node = rclpy.create_node('crew', context=self._context)
        self._reports = {}
        self._places = {}
        for number, robot in enumerate(robots):
            node.create_subscription(
                TaskOrder, f'/{robot}/task_order', self._hears(robot), RELIABLE
            )
            self._reports[robot] = node.create_client(ReportTask, f'/{robot}/report_task')
            self._places[robot] = (
                node.create_publisher(WorkerState, f'/{robot}/worker', RELIABLE),
                WorkerState(on_duty=True, x=100.0 * number, speed=10.0),
            )
        node.create_timer(0.2, self._tick)
        self._executor = SingleThreadedExecutor(context=self._context)
        self._executor.add_node(node)
        self._thread = threading.Thread(target=self._executor.spin)
        self._thread.start()

    def __enter__(self):
        return self

    def __exit__(self, *error):
        self._executor.shutdown()
        self._thread.join()
        destroy_last_node(self._node)
        self._context.try_shutdown()

    def _hears(self, robot):
        def hear(order):
            with self._lock:
                kind = order.order
                seen = (robot, order.award) in self._begun
                if kind == TaskOrder.GO and not seen:
                    self._begun[robot, order.award] = time.monotonic()
                if kind == TaskOrder.STOP or not seen:
                    entry = time.monotonic(), robot, kind, order.task.task, order.award
                    self.orders.append(entry)

        return hear

    def _tick(self):
        now = time.monotonic()
        with self._lock:
            for robot, (publisher, place) in self._places.items():
                if robot not in self.silent:
                    publisher.publish(place)
            for _, robot, kind, task, award in self.orders:
                late = now - self._begun.get((robot, award), now) > self.work_s
                # A report is lost if the service of a starting robot has not been matched yet.
                sent, sent_at = self._reported.get((robot, award), (None, 0.0))
                if sent is not None and (sent.done() or now - sent_at < AGAIN_S):
                    continue
                if not (late or kind == TaskOrder.STOP):
                    continue
                report = ReportTask.Request.DONE if late else ReportTask.Request.STOPPED
                request = ReportTask.Request(task=task, award=award, kind=report)
                self._reported[robot, award] = self._reports[robot].call_async(request), now

    def begun(self, task: str) -> list[str]:
        with self._lock:
            return [r for _, r, kind, t, _ in self.orders if (kind, t) == (TaskOrder.GO, task)]


@pytest.fixture
def swarm(processes, request):
    """Three robots; a test may give them parameters."""
    robots = RobotProcesses(processes, 3, getattr(request, 'param', None))
    robots.start_all()
    return robots


async def all_reach(client, tasks, status=TaskStatus.DONE):
    """Wait until all the tasks have this status, and return their states."""

    async def states():
        answer = await client.tasks.list(ended=True)
        return {state.task: state for state in answer.tasks if state.task in tasks}

    wanted = [status] * len(tasks)
    return await until(states, lambda found: [each.status for each in found.values()] == wanted)


def test_task_of_a_killed_robot_is_reassigned(swarm, probe):
    with Crew(swarm.names, work_s=3600.0) as crew:

        async def begun():
            async with SwarmClient.connect('robot_1') as client:
                await client.tasks.add('t', 100.0, 0.0)
                # The first robot to go on duty may get the task.
                (holder,) = (await all_reach(client, ['t'], TaskStatus.STARTED))['t'].holders
                return holder

        async def ended(by):
            async with SwarmClient.connect(by) as client:
                return (await all_reach(client, ['t']))['t'].robots

        victim = asyncio.run(begun())
        # The log records the start before the order arrives.
        probe.wait_for(lambda: crew.begun('t'))
        swarm.kill([victim])
        crew.silent.add(victim)
        crew.work_s = 0.5
        other = next(robot for robot in swarm.names if robot != victim)
        assert asyncio.run(ended(other)) != (victim,)
        assert crew.begun('t')[0] == victim and len(crew.begun('t')) == 2


# The robot's duty period is far longer than the test's timeouts.
@pytest.mark.parametrize(
    'swarm',
    [{**LONG_DUTY, 'tasks_duty': 10 * WAIT_S, 'tasks_leave_time': 60.0}],
    indirect=True,
    ids=['long'],
)
def test_robot_returns_its_task_before_graceful_shutdown(swarm, probe):
    with Crew(swarm.names, work_s=3600.0) as crew:

        async def begun():
            async with SwarmClient.connect('robot_1') as client:
                await client.tasks.add('t', 100.0, 0.0)
                (holder,) = (await all_reach(client, ['t'], TaskStatus.STARTED))['t'].holders
                return holder

        async def ended(by):
            async with SwarmClient.connect(by) as client:
                return (await all_reach(client, ['t']))['t'].robots

        leaves = asyncio.run(begun())
        # The log records the start before the order arrives.
        probe.wait_for(lambda: crew.begun('t'))
        other = next(robot for robot in swarm.names if robot != leaves)

        async def given_up():
            async with SwarmClient.connect(other) as client:
                end = time.monotonic() + WAIT_S
                while True:
                    (state,) = (await client.tasks.list('t')).tasks
                    if leaves not in state.holders:
                        return
                    assert time.monotonic() < end, state

        assert swarm[leaves].interrupt() == 0
        began = time.monotonic()
        asyncio.run(given_up())
        # The robot's node reported that it stopped, so no timeout had to expire.
        stops = [r for _, r, kind, t, _ in crew.orders if (kind, t) == (TaskOrder.STOP, 't')]
        assert stops == [leaves]
        while len(crew.begun('t')) < 2:
            assert time.monotonic() < began + WAIT_S
            time.sleep(0.05)
        crew.work_s = 0.0
        robots = asyncio.run(ended(other))
        assert robots == (crew.begun('t')[1],) and robots != (leaves,)


@pytest.mark.soak
def test_all_tasks_finish_after_a_swarm_reboot_during_allocation(swarm, probe):
    with Crew(swarm.names, work_s=0.5) as crew:
        names = [f't{number}' for number in range(5)]

        async def add():
            async with SwarmClient.connect('robot_1') as client:
                for number, name in enumerate(names):
                    assert (await client.tasks.add(name, 50.0 * number, 0.0)).done

        async def end():
            async with SwarmClient.connect('robot_1') as client:
                await all_reach(client, names)

        asyncio.run(add())
        swarm.kill(swarm.names)
        probe.forget(swarm.names)
        swarm.start_all()
        probe.wait_until_ready()
        asyncio.run(end())
        assert all(crew.begun(name) for name in names)


async def bid_late(client, crew: Crew) -> None:
    """A task stays with its holder when a closer robot goes on duty later."""
    await client.tasks.add('t', 200.0, 0.0)
    # The holder is whichever other robot went on duty first.
    holders = (await all_reach(client, ['t'], TaskStatus.STARTED))['t'].holders
    assert len(holders) == 1 and 'robot_3' not in holders
    crew.silent.clear()
    # Shorten the work only now, or a busy machine might first poll after it is done.
    crew.work_s = 3.0
    states = await all_reach(client, ['t'])
    assert states['t'].robots == holders
    gone = await client.tasks.cancel('t')
    assert 'ended already' in gone.reason
    assert len(crew.begun('t')) == 1 and 'robot_3' not in crew.begun('t')


async def add_a_burst(client, crew: Crew) -> None:
    """Seven tasks that are added at once run once each."""
    crew.work_s = 0.5
    names = [f't{number}' for number in range(7)]
    added = await asyncio.gather(
        *[client.tasks.add(name, 40.0 * n, 0.0) for n, name in enumerate(names)]
    )
    assert [outcome.status for outcome in added] == [Status.DECIDED] * 7
    again = await client.tasks.add('t0', 0.0, 0.0)
    assert 'there is a task of this name' in again.reason
    bad = await client.tasks.add('bad', 0.0, 0.0, worth=-1.0)
    assert bad.status is Status.REFUSED and 'worth is -1' in bad.reason
    await all_reach(client, names)
    assert [len(crew.begun(name)) for name in names] == [1] * 7


@pytest.mark.soak
@pytest.mark.parametrize('swarm', [LONG_DUTY], indirect=True, ids=['long'])
def test_each_task_runs_once_despite_a_late_bid_and_in_a_burst(swarm, probe):
    async def everything(crew):
        async with SwarmClient.connect('robot_1') as client:
            await bid_late(client, crew)
            await add_a_burst(client, crew)

    with Crew(swarm.names, work_s=3600.0, silent=['robot_3']) as crew:
        asyncio.run(everything(crew))
