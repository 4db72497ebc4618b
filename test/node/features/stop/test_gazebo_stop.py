"""Stop, release and Ctrl-C in Gazebo, checked against the robots' true poses."""

import asyncio
import math
import sys

from action_msgs.msg import GoalStatus, GoalStatusArray
from nav_msgs.msg import Odometry
import pytest
from rclpy.qos import qos_profile_action_status_default
from swarm_testing import gazebo
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S

from swarm_consensus.client import MissionStatus, SwarmClient, TaskStatus
from swarm_consensus.core.ros.processes.node_commands import node_commands
from swarm_consensus.core.ros.processes.supervisor import Supervisor
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.simulation.gazebo.plan import GazeboOptions, prepare

pytestmark = [pytest.mark.alone, pytest.mark.soak]

ROBOTS = ('robot_1', 'robot_2', 'robot_3')
NEAR, FAR = [(1.0, 1.0), (6.0, 1.0), (1.0, 7.0)], [(3.5, 3.5), (9.0, 2.5), (4.5, 6.5)]
FILE = f"""
swarm: yard
robots: 3
storage: {{folder: state}}
network: {{transport: udp}}
worker: nav2
velocity_gate: {{enabled: true, silence: 3 s}}
consensus:
  election_ticks: 60
  missions: ['trips:trip']
  activities: ['drive=action:navigate_to_pose:nav2_msgs/action/NavigateToPose']
simulation:
  objects: 1
  starts: {[number for place in NEAR for number in (*place, 0.0)]}
  camera_rate: 0
  scan_rate: 5
  clock_rate: 50
"""
MISSION = """
async def trip(mission, to):
    pose = {'header': {'frame_id': 'map'}, 'pose': {'position': {'x': to[0], 'y': to[1]}}}
    async with mission.robot(at=to) as robot:
        await robot.activity('drive', {'pose': pose}, start_to_close=60)
"""


class Truth:
    """Ground-truth poses, which Gazebo publishes 20 times per simulated second."""

    def __init__(self, probe):
        self._probe = probe
        self._poses = [probe.collect(Odometry, f'/{each}/ground_truth', 1) for each in ROBOTS]

    def moved(self, seconds):
        """Return how far each robot drives (m) or turns (rad) in the next simulated seconds."""
        for poses in self._poses:
            poses.clear()
        self._probe.wait_for(lambda: all(len(poses) > 20 * seconds for poses in self._poses))
        return [max(_apart(poses[0], each) for each in poses) for poses in self._poses]


def _apart(*messages):
    poses = (each.pose.pose for each in messages)
    return math.dist(
        *((p.position.x, p.position.y, 2 * p.orientation.z, 2 * p.orientation.w) for p in poses)
    )


async def send_off(swarm, truth, name, places):
    await swarm.begin_mission(name, 'trip', places[0], timeout=30.0)
    for number, place in enumerate(places[1:]):
        await swarm.tasks.add(f'{name}/{number}', *place, timeout=30.0)
    while min(truth.moved(0.5)) < 0.1:
        await asyncio.sleep(0)


async def stop_and_release(truth):
    async with SwarmClient.connect(ROBOTS, timeout=WAIT_S) as swarm, asyncio.timeout(2 * WAIT_S):
        await send_off(swarm, truth, 'out', FAR)
        stop = await swarm.fleet.stop(timeout=60.0)
        assert stop.at_rest, stop
        assert max(truth.moved(6)) < 0.002
        await swarm.fleet.release(stop.stops, timeout=30.0)
        assert (await swarm.wait_mission('out')).mission.status is MissionStatus.COMPLETED
        while (await swarm.tasks.list()).tasks:
            await asyncio.sleep(0.5)
        tasks = (await swarm.tasks.list(ended=True)).tasks
        assert [(each.status, each.failures) for each in tasks] == [(TaskStatus.DONE, 0)] * 2
        await send_off(swarm, truth, 'back', NEAR)


def test_no_robot_moves_after_reporting_at_rest_or_after_shutdown(processes, tmp_path):
    file = tmp_path / 'swarm.yaml'
    file.write_text(FILE)
    (tmp_path / 'trips.py').write_text(MISSION)
    plan = prepare(load_swarm(file), gazebo.require(), GazeboOptions(), tmp_path)
    # The world and its navigators outlive the swarm, as a robot's base and Nav2 do.
    commands = node_commands([each for each in plan.nodes if not each.robot], tmp_path)
    with Supervisor([*commands, *plan.programs], on_line=print) as world, NodeProbe('/') as probe:
        world.start()
        truth = Truth(probe)
        topics = [f'/{each}/navigate_to_pose/_action/status' for each in ROBOTS]
        goals = [
            probe.collect(GoalStatusArray, t, qos_profile_action_status_default) for t in topics
        ]
        truth.moved(1)
        up = processes.start(
            [sys.executable, '-m', 'swarm_consensus.cli.main', 'up', str(file), '--use-sim-time'],
            'swarm up',
            {**processes.environment, 'PYTHONPATH': str(tmp_path)},
        )
        probe.wait_for(lambda: up.output.count('the robot takes tasks') >= len(ROBOTS))
        asyncio.run(stop_and_release(truth))
        assert up.interrupt() == 0
        assert max(truth.moved(3)) < 0.002
        ends = {goal.status for each in goals for goal in each[-1].status_list}
        assert ends <= {GoalStatus.STATUS_CANCELED, GoalStatus.STATUS_SUCCEEDED}
