"""The topics of a driver, through the Python client and its example, against real robots."""

import asyncio
from contextlib import aclosing
from itertools import product
import math
import sys

import pytest
from swarm_testing.doctor_fleet import Fleet
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S

from swarm_consensus import msg
from swarm_consensus.client import HeldPath, RoutePhase, SwarmClient
from swarm_consensus.examples.path_follower import step
from swarm_consensus.features.fleet.routes import wire

AT, GOAL = (2.5, 2.0), (3.5, 3.0)
ODD = math.nan, math.inf, -1e300, 1e6, -1.0, 0.0


def fleet_of(robots, processes, tmp_path, repository):
    fleet, floor = Fleet(processes, tmp_path), repository / 'worlds' / 'two_rooms' / 'map.yaml'
    site = f'site: {{map: {floor}, right_of_way: true}}\nroute_driver: {{enabled: false}}\n'
    site += 'velocity_gate: {enabled: false}\n'
    fleet.write(robots, site, 'link: shared')
    return fleet


async def held_path_when(client, holds):
    """Report a robot at rest until its held path meets a condition, and return that path."""

    async def report():
        while True:
            await client.routes.report_pose(*AT)
            await asyncio.sleep(0.1)

    async with asyncio.timeout(WAIT_S), asyncio.TaskGroup() as tasks:
        reporter = tasks.create_task(report())
        async with aclosing(client.routes.held_paths()) as paths:
            async for held in paths:
                if holds(held):
                    reporter.cancel()
                    return held


def run_example(processes):
    command = [sys.executable, '-m', 'swarm_consensus.examples.path_follower', 'robot_1']
    example = processes.start([*command, '--at', *map(str, AT), '--goal', *map(str, GOAL)], 'drive')
    assert example.wait() == 0 and 'arrived at (3.' in example.output


def send_invalid_values():
    with NodeProbe('/robot_1') as probe:
        node, goals = probe.node, []
        node.create_subscription(msg.HeldPath, 'held_path', lambda x: goals.append(x.goal), 10)
        pose = node.create_publisher(msg.RoutePose, 'route_pose', 1000)
        goal = node.create_publisher(msg.RouteGoal, 'route_goal', 1000)
        probe.wait_for(lambda: pose.get_subscription_count() and goal.get_subscription_count())
        for field, value in product(('x', 'y', 'yaw', 'uncertainty', 'age', 'work', 'speed'), ODD):
            for publisher in (pose, goal):
                message = publisher.msg_type()
                if hasattr(message, field):
                    setattr(message, field, value)
                    publisher.publish(message)
                    probe.turn(0.005)
        report = node.create_publisher(msg.FloorObstacle, 'obstacle_report', 1000)
        probe.wait_for(report.get_subscription_count)
        for name, value in product(('', 'unknown'), ODD):
            report.publish(msg.FloorObstacle(name=name, corners=[value, 0.0, 1.0, value]))
        last = msg.RouteGoal(number=2**64 - 1, x=math.nan)
        probe.wait_for(lambda: last.number in goals or goal.publish(last))


def test_a_driver_survives_invalid_values_and_restarts(processes, tmp_path, repository):
    fleet = fleet_of(1, processes, tmp_path, repository)
    fleet.start(1)
    fleet.wait()
    send_invalid_values()

    async def drive():
        async with SwarmClient.connect('robot_1', timeout=WAIT_S) as client:
            await held_path_when(client, lambda held: held.phase is RoutePhase.UNREACHABLE)
            with pytest.raises(ValueError, match='invalid pose'):
                await client.routes.report_pose(math.nan, 0)
            number = await client.routes.set_goal(GOAL)

            def drives(held):
                return held.goal == number and held.points and held.remaining

            await held_path_when(client, drives)
            fleet.nodes['robot_1/consensus_node'].kill()
            held = await held_path_when(client, lambda held: 'sends no path' in held.reason)
            assert not held.points
            fleet.start(1)
            await held_path_when(client, drives)

    asyncio.run(drive())
    run_example(processes)


class Driver:
    """Moves a point along the held path of a robot."""

    def __init__(self, client, at, uncertainty):
        self.routes, self.at, self.uncertainty, self.held = (
            client.routes,
            at,
            uncertainty,
            HeldPath(),
        )

    async def watch(self):
        async for held in self.routes.held_paths():
            self.held = held

    async def step(self):
        self.at = step(self.at, self.held.points)
        await self.routes.report_pose(*self.at, uncertainty=self.uncertainty)


def test_a_robot_makes_way_for_wide_floor(processes, tmp_path, repository):
    fleet = fleet_of(2, processes, tmp_path, repository)
    fleet.start(1)
    fleet.start(2)
    fleet.wait()

    async def share(wide_client, narrow_client):
        wide, narrow = Driver(wide_client, (3.5, 4.0), 0.5), Driver(narrow_client, (2.0, 1.5), 0.0)
        watchers = [asyncio.create_task(each.watch()) for each in (wide, narrow)]

        async def drive(holds):
            while not holds():
                await asyncio.gather(wide.step(), narrow.step(), asyncio.sleep(0.05))
                assert math.dist(wide.at, narrow.at) > 1.45

        def at_goal(driver, number):
            return (driver.held.goal, driver.held.phase) == (number, RoutePhase.ARRIVED)

        await drive(lambda: wide.held.phase is narrow.held.phase is RoutePhase.PARKED)
        # The goal is clear of the narrow robot by its own clearance, but not by the wider one.
        x, y = parked = narrow.at
        goal = (x + 1.2 if x < 3.5 else x - 1.2), y
        number = await wide.routes.set_goal(goal)
        await drive(lambda: at_goal(wide, number))
        assert narrow.at != parked and wide.held.leeway > 0.5
        await wide.routes.set_goal((5.0, 6.0))
        number = await narrow.routes.set_goal(goal)
        await drive(lambda: at_goal(narrow, number))
        for each in watchers:
            each.cancel()

    async def connect():
        async with (
            SwarmClient.connect('robot_1', timeout=WAIT_S) as wide_client,
            SwarmClient.connect('robot_2', timeout=WAIT_S) as narrow_client,
            asyncio.timeout(3 * WAIT_S),
        ):
            await share(wide_client, narrow_client)

    asyncio.run(connect())


@pytest.mark.parametrize('phase', [None, *RoutePhase])
def test_a_held_path_keeps_its_values_in_a_message(phase):
    points = (AT, GOAL) if phase is RoutePhase.DRIVING else ()
    held = HeldPath(7, points, phase, ('r2',), 'why', (AT, GOAL), 0.25, 3.0, 1.0, True, 'door')
    message = wire.path_message(held)
    assert message.phase == getattr(message, 'INACTIVE' if phase is None else phase.name)
    assert wire.path_of(message) == held
    message.x[0] = math.nan
    with pytest.raises(ValueError, match='finite'):
        wire.path_of(message)
