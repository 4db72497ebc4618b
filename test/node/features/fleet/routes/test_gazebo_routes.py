"""Real processes share a door of 0.9 m in Gazebo; contacts are judged by the true poses."""

import asyncio
from functools import partial
from itertools import combinations, count, pairwise
import math

from action_msgs.msg import GoalStatusArray
import numpy as np
import pytest
from rclpy.qos import qos_profile_action_status_default
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S
from swarm_testing.stepped_gazebo import RADIO, SteppedGazebo

from swarm_consensus.client import Status, SwarmClient, TaskStatus

pytestmark = [pytest.mark.alone, pytest.mark.soak]

RADIUS_M, DOOR_X_M = 0.2, 7.05
FILE = """
swarm: rooms
robots: {robots}
storage: {{folder: state}}
network: {{transport: udp}}
worker: nav2
velocity_gate: {{enabled: true, silence: 3 s}}
consensus: {{radio: {radio}}}
site: {{map: {map}, robot_radius: 0.2, right_of_way: true}}
simulation: {{starts: {starts}, camera_rate: 0, scan_rate: 5, clock_rate: 50}}
"""
# A stalled process may cost a task an attempt.
ADD = {'attempts_max': 20, 'timeout': WAIT_S}


def world_of(tmp_path, repository, robots, starts=()):
    file, floor = tmp_path / 'swarm.yaml', repository / 'worlds' / 'two_rooms' / 'map.yaml'
    file.write_text(FILE.format(robots=robots, radio=RADIO, map=floor, starts=list(starts)))
    return SteppedGazebo(file, tmp_path)


def crossings(world, robot, after_s=0.0):
    track = [x for ms, (x, _, _) in world.tracks[robot].copy().items() if ms >= 1000 * after_s]
    sides = [x > DOOR_X_M for x in track if abs(x - DOOR_X_M) > 0.5]
    return sum(a != b for a, b in pairwise(sides))


def gaps(world):
    """Return the smallest gap between two robots, and between a robot and a wall."""
    tracks = world.tracks.values()
    apart_m = min(
        math.dist(a[ms][:2], b[ms][:2]) for a, b in combinations(tracks, 2) for ms in a.keys() & b
    )
    points = np.array([at[:2] for track in tracks for at in track.values()])
    return apart_m - 2 * RADIUS_M, world.arena.wall_distance(points).min() - RADIUS_M


async def decided(ask, world):
    """Repeat a request, with the same id if it changes something, until it is decided."""
    while (outcome := await ask()).status is not Status.DECIDED:
        assert outcome.status is not Status.REFUSED, outcome
        await world.run(0.5)
    return outcome


async def tasks_of(swarm, world, ended=False):
    return (await decided(lambda: swarm.tasks.list(ended=ended), world)).tasks


async def swap_rooms(world):
    async with SwarmClient.connect(list(world.tracks), timeout=WAIT_S) as swarm:
        for robot, place in (('robot_1', (9.0, 5.5)), ('robot_2', (5.0, 2.5))):
            options = {'capabilities': [robot], 'request_id': robot, **ADD}
            await decided(partial(swarm.tasks.add, robot, *place, **options), world)
        while await tasks_of(swarm, world):
            await world.run(0.5)
        return await tasks_of(swarm, world, ended=True)


def test_two_robots_pass_the_door_in_opposite_directions(tmp_path, repository):
    robots = [{'name': x, 'worker': {'capabilities': [x]}} for x in ('robot_1', 'robot_2')]
    with world_of(tmp_path, repository, robots, (5.3, 4.0, 0.0, 8.8, 4.0, 3.14)) as world:
        tasks = asyncio.run(asyncio.wait_for(swap_rooms(world), 2 * WAIT_S))
        with NodeProbe('/robot_1') as probe:
            topic, qos = 'follow_path/_action/status', qos_profile_action_status_default
            goals = probe.collect(GoalStatusArray, topic, qos)
            probe.wait_for(lambda: goals)
    assert [each.status for each in tasks] == [TaskStatus.DONE] * 2
    assert all(crossings(world, robot) for robot in world.tracks)
    assert min(gaps(world)) > 0.0
    assert not any('Traceback' in line for line in world.lines)


async def supply(swarm, world, enough):
    """Keep five transports open, each to the other room; return how many were added."""
    for number in count():
        while len(await tasks_of(swarm, world)) >= 5:
            await world.run(2)
        if enough():
            return number
        ends = [(x, 2.0 + 2 * ((number // 2 + n) % 3)) for n, x in enumerate((3.5, 10.5))]
        at, to = ends[:: 1 if number % 2 else -1]
        options = {'at': at, 'to': to, 'work': 1.0, 'request_id': f'load_{number}', **ADD}
        await decided(partial(swarm.tasks.add, f'load_{number}', **options), world)


async def inject_faults(swarm, world):
    await world.run(60 - world.now_s)
    while not (leader := (await swarm.status(timeout=WAIT_S)).leader):
        await world.run(0.5)
    print(f'{world.now_s:6.1f} TEST kills {leader}')
    await asyncio.to_thread(world.kill, f'{leader}/consensus_node')
    await world.run(15)
    await asyncio.to_thread(world.restart, f'{leader}/consensus_node')
    await world.run(45)
    nearest = min(
        world.tracks, key=lambda x: abs(world.tracks[x].copy().popitem()[1][0] - DOOR_X_M)
    )
    print(f'{world.now_s:6.1f} TEST cuts off {nearest}')
    world.cut_off(nearest)
    await world.run(20)
    world.cut_off(None)
    await world.run(40)
    print(f'{world.now_s:6.1f} TEST stops the fleet')
    await swarm.fleet.stop(timeout=30.0)
    while not (await swarm.fleet.motion(timeout=30.0)).at_rest:
        await world.run(0.5)
    rest_s = world.now_s
    await world.run(15)
    for track in world.tracks.values():
        poses = [at for ms, at in track.copy().items() if ms >= 1000 * rest_s]
        assert max(math.dist(poses[0], each) for each in poses) < 0.005
    await decided(partial(swarm.fleet.release, timeout=30.0), world)
    return world.now_s


async def work_through_faults(world):
    async with SwarmClient.connect(list(world.tracks), timeout=WAIT_S) as swarm:
        faults = asyncio.ensure_future(inject_faults(swarm, world))

        def enough():
            released = faults.done() and faults.result() and world.now_s >= 260
            return released and all(crossings(world, x, faults.result()) for x in world.tracks)

        added = await supply(swarm, world, enough)
        while await tasks_of(swarm, world) or world.now_s < 300:
            await world.run(2)
        return added, await tasks_of(swarm, world, ended=True)


# The five simulated minutes take about 20 minutes on two cores.
@pytest.mark.timeout(3600)
def test_four_robots_work_through_a_killed_leader_a_partition_and_a_stop(tmp_path, repository):
    with world_of(tmp_path, repository, 4) as world:
        added, tasks = asyncio.run(asyncio.wait_for(work_through_faults(world), 3000))
    print(
        f'{world.now_s:.0f} s: {added} transports,',
        f'{sum(x.failures for x in tasks)} failed attempts,',
        f'crossings {[crossings(world, robot) for robot in world.tracks]},',
        'least gaps {:.2f} m between robots and {:.2f} m to walls'.format(*gaps(world)),
    )
    assert [each.status for each in tasks] == [TaskStatus.DONE] * added
    assert min(gaps(world)) > 0.0
    assert not any('Traceback' in line for line in world.lines)
