"""
A swarm in a Gazebo whose time advances only while all its nodes respond.

Gazebo's drives keep their last command. In a free-running world, a stall of the bridge, the
navigator or a gate would therefore make robots collide, whatever they hold.
"""

from __future__ import annotations

import asyncio
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from functools import partial
from itertools import count, takewhile
import math
import os
import subprocess
import sys
import threading
import time

from lifecycle_msgs.srv import GetState
from nav_msgs.msg import Odometry
from rclpy.qos import qos_profile_sensor_data
from sensor_msgs.msg import LaserScan

from swarm_consensus.core.ros.node.simulated_radio import LINKS_QOS
from swarm_consensus.core.ros.processes.node_commands import node_commands
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.msg import RadioLinks, RadioReach
from swarm_consensus.simulation.gazebo.installation import network_environment
from swarm_consensus.simulation.gazebo.plan import GazeboOptions, prepare
from swarm_consensus.simulation.manifest import GAZEBO_BRIDGE
from swarm_consensus.simulation.node.settings import ARENA_FILE, read_arena
from swarm_testing import gazebo, gazebo_steps
from swarm_testing.node_probe import NodeProbe
from swarm_testing.processes import ProcessGroup
from swarm_testing.robot_processes import RobotProcesses

STEP_S = gazebo_steps.STEPS * 0.01
# The true poses may lag behind the world by this much.
LAG_S = STEP_S + 0.06
# The nodes that do not drive the wheels must respond only every so many steps.
OTHERS_STEPS = 5
# The value of `consensus.radio` with which `cut_off` works.
RADIO = '/test_links'


class SteppedGazebo:
    """
    Runs the processes of `swarm sim FILE --gazebo`, at most in real time.

    :ivar tracks: the true (x, y, yaw) of each robot by the time in ms.
    :ivar now_s: the time up to which all tracks are known.
    """

    def __init__(self, file, directory):
        swarm, self._gazebo = load_swarm(file), gazebo.require()
        plan = prepare(swarm, self._gazebo, GazeboOptions(), directory)
        self._commands = [*node_commands(plan.nodes, directory), *plan.programs]
        self._processes = ProcessGroup({**os.environ, 'PYTHONUNBUFFERED': '1'})
        names = [robot.name for robot in swarm.robots]
        self._robots = RobotProcesses.from_commands(self._processes, names, self._commands)
        self._nodes = [x.label for x in plan.nodes if x.executable != GAZEBO_BRIDGE]
        self._paused = threading.Event()
        self._killed, self._killing = set(), threading.Lock()
        self._network = network_environment(swarm.network)
        self.arena = read_arena(directory / ARENA_FILE)
        self.tracks = {robot.name: {} for robot in swarm.robots}
        self.now_s = 0.0
        self._ending = False

    @property
    def lines(self):
        """The output of all processes so far."""
        return self._processes.report().splitlines()

    def __enter__(self):
        with ExitStack() as stack:
            stack.callback(lambda: print(self._processes.report()))
            stack.enter_context(self._processes)
            self._robots.start_all(command.label for command in self._commands)
            self._probe = stack.enter_context(NodeProbe('/', 'pacer'))
            self._radio = self._probe.publisher(RadioLinks, RADIO, LINKS_QOS)
            self.cut_off(None)
            pool = stack.enter_context(ThreadPoolExecutor(1))
            self._stepper = stack.enter_context(
                subprocess.Popen(
                    [sys.executable, gazebo_steps.__file__],
                    env=os.environ | self._network | self._gazebo.bindings_environment,
                    stdin=subprocess.PIPE,
                    stdout=subprocess.PIPE,
                    bufsize=0,
                )
            )
            stack.callback(self._stepper.kill)
            stack.callback(setattr, self, '_ending', True)
            self._pacing = pool.submit(self._pace)
            while not self._paused.wait(0.1):
                assert not self._pacing.done(), self._pacing.result()
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *_):
        self._stack.close()

    def kill(self, label):
        """Kill a node with SIGKILL."""
        with self._killing:
            self._killed.add(label)
        self._robots.kill([label])

    def restart(self, label):
        """Start a killed node; time stands still until it responds."""
        self._robots.start(label)
        self._killed.remove(label)

    def cut_off(self, robot):
        """Cut one robot's radio links, or restore all with None."""
        hears = {x: [y for y in self.tracks if robot not in (x, y)] for x in self.tracks}
        reaches = [RadioReach(robot=name, hears=each) for name, each in hears.items()]
        self._radio.publish(RadioLinks(robots=reaches))

    async def run(self, duration_s):
        """Wait for a simulated time."""
        end_s = self.now_s + duration_s
        while self.now_s < end_s:
            if self._pacing.done():
                self._pacing.result()
            await asyncio.sleep(0.05)

    def _on_truth(self, robot, message):
        stamp, pose = message.header.stamp, message.pose.pose
        at = (
            pose.position.x,
            pose.position.y,
            2 * math.atan2(pose.orientation.z, pose.orientation.w),
        )
        self.tracks[robot][stamp.sec * 1000 + round(stamp.nanosec / 1e6)] = at
        self.now_s = min(next(reversed(each), 0) for each in self.tracks.values()) / 1000

    def _step(self):
        """Pause the world, and let it advance by STEP_S."""
        self._stepper.stdin.write(b'\n')
        assert self._stepper.stdout.readline()

    def _pace(self):
        probe, node, world_s, due_s = self._probe, self._probe.node, 0.0, 0.0
        for robot in self.tracks:
            on_truth = partial(self._on_truth, robot)
            node.create_subscription(Odometry, f'/{robot}/ground_truth', on_truth, 100)
        clients = {x: node.create_client(GetState, f'/{x}/get_state') for x in self._nodes}
        # Gazebo can deadlock if it is stepped before it has rendered, so it runs freely until then.
        scans = probe.collect(LaserScan, f'/{robot}/scan', qos_profile_sensor_data)
        probe.wait_for(lambda: self._ending or (scans and self.now_s))
        self._step()
        self._paused.set()
        for step in takewhile(lambda _: not self._ending, count()):
            for label, client in clients.items():
                if step % OTHERS_STEPS == 0 or label.endswith(('gazebo_node', 'velocity_gate')):
                    with self._killing:
                        if label not in self._killed:
                            probe.insist(partial(client.call_async, GetState.Request()))
            probe.turn(due_s - time.monotonic())
            due_s = time.monotonic() + STEP_S
            world_s = max(world_s, self.now_s) + STEP_S
            self._step()
            probe.wait_for(lambda least_s=world_s - LAG_S: self._ending or self.now_s >= least_s)
