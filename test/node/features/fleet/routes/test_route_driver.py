"""route_driver: its action beside a scripted runtime, and a robot whose processes are killed."""

from __future__ import annotations

from functools import partial
from itertools import pairwise
import math
import os

from action_msgs.msg import GoalStatus
from diagnostic_msgs.msg import DiagnosticArray, DiagnosticStatus, KeyValue
from geometry_msgs.msg import PoseStamped, PoseWithCovarianceStamped, TransformStamped
from nav2_msgs.action import NavigateToPose
from nav2_msgs.msg import SpeedLimit
import numpy as np
import pytest
from rclpy.action import ActionClient
from rclpy.node import Node
from rclpy.parameter import Parameter
from sensor_msgs.msg import LaserScan
from std_srvs.srv import Trigger
from swarm_testing.drawn_sites import both_ways, write_graph
from swarm_testing.node_probe import NodeProbe
from swarm_testing.sized_fleets import MIR100
from tf2_msgs.msg import TFMessage

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.ros.processes.node_commands import node_commands
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.fleet.driving.node.navigator import LATCHED, stamped_pose
from swarm_consensus.features.fleet.routes.driver_node.node import RouteDriverNode
from swarm_consensus.features.fleet.tasks.worker import findings
from swarm_consensus.features.fleet.tasks.worker.nav_worker import NavWorker
from swarm_consensus.msg import FloorObstacle, HeldPath, RouteGoal, RoutePose, Task, TaskState
from swarm_consensus.simulation.nav2.course import advance
from swarm_consensus.simulation.nav2.model import REST, Nav2Model
from swarm_consensus.simulation.node.nav2_server import Nav2Server
from swarm_consensus.srv import AddTask, ListTasks

WEST, EAST = (2.5, 4.0), (11.5, 4.0)
SWARM = """
swarm: test_swarm
robots: 1
network: {{domain_id: {domain}}}
storage: {{folder: data}}
site: {{map: {map}, robot_radius: 0.2, margin: 0.7, right_of_way: true}}
worker: {{type: nav2, stuck_timeout: 3600, failure_pause: 0}}
consensus: {{tasks_duty: 600, tasks_silence: 600}}
velocity_gate: {{enabled: false}}  # the base of the test has no topics
"""


class Base:
    """A differential drive with the simulated Nav2. Its time passes only while the test spins."""

    def __init__(self, probe):
        self.at, self.now_s, self.velocity = (*WEST, 0.0), 0.0, REST
        self.probe, self.node = probe, probe.node
        self.has_scan = self.is_free = lambda *_: True
        self.start_nav2()
        self.tf = probe.publisher(TFMessage, '/tf')
        probe.node.create_timer(0.05, self.tick)

    def pose(self, now_s):
        return self.at

    def tick(self):
        self.now_s += 0.1
        self.velocity = (self.alive and self.server.step(self.now_s)) or REST
        self.at = advance(self.at, self.velocity, 0.1)
        found = TransformStamped(child_frame_id='base_link')
        found.header.frame_id, found.header.stamp = 'map', self.node.get_clock().now().to_msg()
        found.transform.translation.x, found.transform.translation.y, yaw = self.at
        found.transform.rotation = stamped_pose('', (0, 0, 0), yaw).pose.orientation
        self.tf.publish(TFMessage(transforms=[found]))

    def start_nav2(self):
        self.host = Node('controller', namespace='/robot_1', context=self.probe.context)
        self.server, self.alive = Nav2Server(self.host, '', Nav2Model(self)), True
        self.probe.add(self.host)

    def kill_nav2(self):
        """Stop answering; discovery still lists a killed server."""
        self.alive = False
        self.probe.remove(self.host)

    def destroy_nav2(self):
        self.server.destroy()
        self.host.destroy_node()


@pytest.fixture
def floor_plan(repository):
    return repository / 'worlds' / 'two_rooms' / 'map.yaml'


def test_speed_limit_of_the_route_graph_reaches_the_controller(
    ros_environment, floor_plan, tmp_path
):
    lane = [WEST, (5.5, 4.0)]
    graph = write_graph(
        tmp_path / 'g.json', lane, both_ways((0, 1, {'metadata': {'speed_limit': 40}}))
    )
    values = {
        'site_map': str(floor_plan),
        'site_graph': str(graph),
        'site_right_of_way': True,
        'site_sizes': [f'robot_1 {MIR100}'],
    }
    overrides = [Parameter(name, value=each) for name, each in values.items()]
    with NodeProbe('/robot_1') as probe:
        base = Base(probe)
        limits = probe.collect(SpeedLimit, 'speed_limit')
        paths = probe.publisher(HeldPath, 'held_path')
        x, y = zip(*lane, strict=True)
        path = HeldPath(phase=HeldPath.PARKING, x=x, y=y, drive=True)
        probe.node.create_timer(0.1, lambda: paths.publish(path))
        options = {'namespace': '/robot_1', 'context': probe.context}
        driver = RouteDriverNode(parameter_overrides=overrides, **options)
        probe.add(driver)
        driver.start()
        assert driver._site.roadmap.shape.half_width_m == 0.295
        probe.wait_for(lambda: limits and base.velocity[0] == pytest.approx(0.2))
        assert (limits[-1].percentage, limits[-1].speed_limit) == (False, 0.2)
        driver.trigger_deactivate()
        probe.wait_for(lambda: limits[-1].speed_limit == 0.0)
        driver.end()
        driver.destroy_node()
        base.kill_nav2()
        base.destroy_nav2()


def test_action_behaves_like_nav2(ros_environment, floor_plan, monkeypatch):
    monkeypatch.setattr(findings, 'LONG_WAIT_S', 0)
    values = {'site_map': str(floor_plan), 'site_right_of_way': True}
    overrides = [Parameter(name, value=each) for name, each in values.items()]
    with NodeProbe('/robot_1') as probe:
        base, feedback, phase = Base(probe), [], HeldPath.WAITING
        goals, poses = (
            probe.collect(RouteGoal, 'route_goal'),
            probe.collect(RoutePose, 'route_pose'),
        )
        paths = probe.publisher(HeldPath, 'held_path')

        def report():
            number, x, y = goals[-1].number if goals else 0, [WEST[0]], [WEST[1]]
            why = {'reason': 'walled in', 'waits_for': ['robot_3'], 'waits_at': 'door_1'}
            paths.publish(HeldPath(goal=number, phase=phase, x=x, y=y, **why))

        def send(frame, x, y, yaw=0.0):
            goal = NavigateToPose.Goal(pose=stamped_pose(frame, (x, y, 0), yaw))
            sent = client.send_goal_async(goal, lambda each: feedback.append(each.feedback))
            return probe.wait_for(sent.result)

        def end_of(handle):
            answer = probe.wait_for(handle.get_result_async().result)
            return answer.status, answer.result.error_code

        probe.node.create_timer(0.1, report)
        options = {'namespace': '/robot_1', 'context': probe.context}
        driver = RouteDriverNode(parameter_overrides=overrides, **options)
        probe.add(driver)
        driver.start()
        client = ActionClient(probe.node, NavigateToPose, 'navigate_on_route')
        probe.wait_for(lambda: poses and client.server_is_ready())

        first = send('map', *EAST)
        probe.wait_for(lambda: feedback)
        assert feedback[0].distance_remaining == 9.0
        for goal, code in (
            (('nowhere', 1, 1), 9002),
            (('', 1, 1), 9002),
            (('map', math.nan, 1), 9002),
            (('map', 1e300, 1), 204),
        ):
            assert end_of(send(*goal)) == (GoalStatus.STATUS_ABORTED, code)
        assert not probe.call(Trigger, 'park', Trigger.Request()).success
        second = send('base_link', 1.0, 2.0)
        assert end_of(first) == (GoalStatus.STATUS_ABORTED, 0)
        probe.wait_for(lambda: (goals[-1].x, goals[-1].y) == (3.5, 6.0))
        second.cancel_goal_async()
        assert end_of(second) == (GoalStatus.STATUS_CANCELED, 0)

        phase = HeldPath.UNREACHABLE
        assert end_of(send('map', *EAST)) == (GoalStatus.STATUS_ABORTED, 208)
        phase = HeldPath.ARRIVED
        assert end_of(send('map', *WEST, 2.0)) == (GoalStatus.STATUS_SUCCEEDED, 0)
        assert base.at[2] == pytest.approx(2.0, abs=0.3)

        phase, rviz = HeldPath.WAITING, probe.publisher(PoseStamped, 'route_goal_pose')
        diagnostics = probe.collect(DiagnosticArray, '/diagnostics')
        worker = NavWorker(parameter_overrides=overrides, **options)
        probe.add(worker)
        worker.start()
        # The click is repeated, since a worker cancels all goals when it starts.
        click = partial(rviz.publish, stamped_pose('map', (5.0, 5.0, 0.0), 0.0))
        clicks = probe.node.create_timer(0.5, click)
        waits = KeyValue(key='waits', value='waits for robot_3 at door_1')
        probe.wait_for(lambda: any(waits in each.status[0].values for each in diagnostics))
        probe.wait_for(lambda: any('long-wait' in str(x.status[-1].values) for x in diagnostics))
        probe.wait_for(lambda: goals[-1].x == 5.0)
        clicks.cancel()
        probe.wait_for(worker.leave())
        probe.remove(worker)
        worker.end()
        worker.destroy_node()

        # The covariance of slam_toolbox counts until AMCL has sent one.
        localized = PoseWithCovarianceStamped()
        localized.pose.covariance[0] = 0.0025
        probe.publisher(PoseWithCovarianceStamped, 'pose', LATCHED).publish(localized)
        probe.wait_for(lambda: poses[-1].uncertainty == pytest.approx(0.05))
        localized.pose.covariance[0], localized.pose.covariance[7] = 0.01, 0.04
        probe.publisher(PoseWithCovarianceStamped, 'amcl_pose', LATCHED).publish(localized)
        probe.wait_for(lambda: poses[-1].uncertainty == pytest.approx(0.2))

        # A scan of the robot, which faces 2 rad, with something 1 m ahead.
        scan = LaserScan(angle_min=-0.5, angle_increment=0.02, range_min=0.1, range_max=8.0)
        scan.header.frame_id = 'base_link'
        x, y, _ = advance(base.at, (1.1, 0.0), 1.0)
        query = FloorObstacle(name='box', corners=[x - 0.2, y - 0.2, x + 0.2, y + 0.2])
        scans = probe.publisher(LaserScan, 'scan')
        queries = probe.publisher(FloorObstacle, 'obstacle_query')
        reports = probe.collect(FloorObstacle, 'obstacle_report')
        probe.node.create_timer(0.1, lambda: (scans.publish(scan), queries.publish(query)))
        for range_m, present in ((1.0, True), (math.inf, False)):
            scan.ranges = [range_m] * 51
            probe.wait_for(lambda present=present: reports and reports[-1].present == present)
        assert reports[-1].name == 'box'

        last = send('map', *EAST)
        probe.wait_for(driver.leave())
        assert end_of(last) == (GoalStatus.STATUS_ABORTED, 0)
        assert not send('map', *EAST).accepted
        driver.end()
        driver.destroy_node()
        base.kill_nav2()
        base.destroy_nav2()


def distance(point, floor):
    """Return the distance of a point from a polyline."""
    samples = [np.linspace(a, b, 50) for a, b in pairwise([floor[0], *floor])]
    return np.linalg.norm(np.concatenate(samples) - point, axis=1).min()


def test_robot_rests_on_held_floor_and_continues_after_each_kill(processes, floor_plan, tmp_path):
    text = SWARM.format(domain=os.environ['ROS_DOMAIN_ID'], map=floor_plan)
    specs = compose(parse_swarm(text, tmp_path / 'swarm.yaml'))
    commands = dict(zip((x.executable for x in specs), node_commands(specs, tmp_path), strict=True))
    running = {name: processes.start(each.arguments, name) for name, each in commands.items()}
    with NodeProbe('/robot_1') as probe:
        base, paths = Base(probe), probe.collect(HeldPath, 'held_path', 1000)
        states = probe.collect(DiagnosticStatus, 'drive_status', LATCHED)

        def call(kind, name, request, until):
            while not until(answer := probe.call(kind, name, request, again=True)):
                probe.turn(0.2)
            return answer

        def moves_or_is_at(goal):
            return base.velocity[0] > 0.1 or math.dist(base.at[:2], goal) < 1.0

        def on_held_floor(since):
            floors = {tuple(zip(x.x, x.y, strict=True)) for x in paths[since:] if x.x}
            return any(distance(base.at[:2], floor) < paths[-1].leeway for floor in floors)

        for task, (x, y) in (('east', EAST), ('west', WEST)):
            since = len(paths)
            add = AddTask.Request(task=Task(task=task, x=x, y=y), request_id=task, attempts_max=100)
            call(AddTask, 'add_task', add, lambda answer: answer.status == Status.DECIDED)
            probe.wait_for(partial(moves_or_is_at, (x, y)))
            base.kill_nav2()
            probe.wait_for(lambda: states and states[-1].name == 'nav2_missing')
            base.destroy_nav2()
            base.start_nav2()
            for victim in ('consensus_node', 'route_driver', 'nav_worker'):
                probe.wait_for(partial(moves_or_is_at, (x, y)))
                running[victim].kill()
                probe.wait_for(lambda: base.server.model.goal is None and base.velocity == REST)
                probe.wait_for(partial(on_held_floor, since))
                running[victim] = processes.start(commands[victim].arguments, victim)
            read = ListTasks.Request(task=task)
            answer = call(
                ListTasks, 'list_tasks', read, lambda x: x.tasks[0].status >= TaskState.DONE
            )
            assert answer.tasks[0].status == TaskState.DONE
        base.kill_nav2()
        base.destroy_nav2()
