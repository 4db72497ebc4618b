"""nav_worker in one process with a simulated robot, navigator and orders, over real DDS."""

from __future__ import annotations

from collections.abc import Iterator
import math
import time
from typing import Any

from action_msgs.msg import GoalStatus, GoalStatusArray
from diagnostic_msgs.msg import DiagnosticArray
from nav2_msgs.action import NavigateToPose
import pytest
from rclpy.action import ActionClient
from rclpy.node import Node
from rclpy.parameter import Parameter
from sensor_msgs.msg import BatteryState, LaserScan
from std_msgs.msg import String
from std_srvs.srv import Trigger
from swarm_testing.nav_robot import Body, FaultyNavigator, Orders
from swarm_testing.node_probe import NodeProbe

from swarm_consensus.features.fleet.tasks.node.convert import is_pause
from swarm_consensus.features.fleet.tasks.protocol.execution.foreign_goal import TAKEN_OVER
from swarm_consensus.features.fleet.tasks.protocol.execution.gate_hold import RUNAWAY
from swarm_consensus.features.fleet.tasks.protocol.itinerary import TRANSPORT
from swarm_consensus.features.fleet.tasks.worker.nav_worker import STOP, NavWorker
from swarm_consensus.msg import StopState, WorkerCondition
from swarm_consensus.srv import ReportTask

DONE, FAILED, STOPPED = (
    ReportTask.Request.DONE,
    ReportTask.Request.FAILED,
    ReportTask.Request.STOPPED,
)
PARAMETERS: dict[str, Any] = {
    'works': [
        'grip=service:grip:std_srvs/srv/Trigger',
        'say=topic:said:std_msgs/msg/String {data: "$x: $data"}',
    ],
    'failure_pause': 0.1,
}
# Only the hang test uses the short timeout: on a busy machine, a dead navigator would look hung.
STUCK_S, PATIENT_S = 10.0, 120.0


class Scene:
    """A robot with its worker."""

    def __init__(self, probe: NodeProbe, stuck_s: float, pose_s: float) -> None:
        self.probe = probe
        self.parameters = {**PARAMETERS, 'stuck_timeout': stuck_s, 'localization_timeout': pose_s}
        self.body = Body(probe.node, 'robot_1')
        self.navigator = FaultyNavigator(probe.node, self.body)
        self.orders = Orders(probe.node, self.body)
        self.grips: list[float] = []
        self.grip_fails = False
        probe.node.create_service(Trigger, 'grip', self._grip)
        self.worker = self.start()

    def start(self) -> NavWorker:
        """Start a worker."""
        worker = NavWorker(
            namespace=self.probe.node.get_namespace(),
            context=self.probe.context,
            parameter_overrides=[Parameter(name, value=v) for name, v in self.parameters.items()],
        )
        self.probe.add(worker)
        worker.start()
        return worker

    def _grip(self, request: Any, response: Trigger.Response) -> Trigger.Response:
        self.grips.append(self.body.x_m)
        response.success, response.message = not self.grip_fails, 'nothing to grip'
        return response

    def carried_out(self, name: str, x_m: float, **fields: Any) -> tuple[int, str]:
        """Order a task, wait until it ends, and return the reported kind and reason."""
        self.probe.wait_for(lambda: self.orders.on_duty)
        self.orders.give(name, x_m, **fields)
        self.probe.wait_for(lambda: self.orders.free)
        task, kind, reason = self.orders.reports[-1]
        assert task == name
        return kind, reason


@pytest.fixture
def scene(ros_environment: dict[str, str], request: pytest.FixtureRequest) -> Iterator[Scene]:
    hangs = 'hangs' in request.node.name
    # After a stall, the worker may check the age of the pose before the body has published again.
    pose_s = 2.0 if 'localized' in request.node.name else 60.0
    with NodeProbe('/robot_1') as probe:
        scene = Scene(probe, STUCK_S if hangs else PATIENT_S, pose_s)
        yield scene
        probe.wait_for(scene.worker.leave())
        scene.worker.end()
        scene.worker.destroy_node()


def test_worker_runs_a_task_at_its_position_and_returns_it_on_stop(scene: Scene) -> None:
    assert scene.carried_out('t1', 2.0, capabilities=['grip']) == (DONE, '')
    assert scene.grips == [pytest.approx(2.0)]
    state = scene.orders.states[-1]
    assert (state.capabilities, state.speed) == (['grip', 'say', TRANSPORT], 0.5)
    scene.grip_fails = True
    kind, reason = scene.carried_out('t2', 2.0, capabilities=['grip'])
    assert (kind, reason) == (FAILED, "the service 'grip' has given up: nothing to grip")
    # The robot is told to stop on its way to a distant task, and is at rest when it reports that.
    scene.probe.turn(2 * PARAMETERS['failure_pause'])
    scene.orders.give('t3', 200.0)
    scene.probe.wait_for(lambda: scene.body.x_m > 4.0)
    scene.orders.stop('enough')
    scene.probe.wait_for(lambda: scene.orders.free)
    assert scene.orders.reports[-1] == ('t3', STOPPED, 'enough')
    x_m = scene.orders.ended_at[-1][0]
    scene.probe.turn(0.3)
    assert scene.body.x_m == x_m < 100.0


def test_worker_follows_a_moving_task_and_works_at_its_final_position(scene: Scene) -> None:
    scene.probe.wait_for(lambda: scene.orders.on_duty)
    scene.orders.give('t', 40.0, capabilities=['grip'])
    scene.probe.wait_for(lambda: scene.body.x_m > 1.0)
    # This move is too small for a new goal.
    scene.orders.move(40.2)
    scene.probe.turn(0.5)
    assert len(scene.navigator.goals) == 1
    scene.orders.move(8.0)
    scene.probe.wait_for(lambda: scene.orders.free)
    assert scene.orders.reports == [('t', DONE, '')]
    assert [x for x, _ in scene.navigator.goals] == [40.0, 8.0]
    assert scene.grips == [pytest.approx(8.0)]


def test_topic_step_publishes_task_data_and_waits_for_the_work_duration(scene: Scene) -> None:
    said = scene.probe.collect(String, 'said')
    scene.probe.wait_for(lambda: scene.orders.on_duty)
    given_s = time.monotonic()
    scene.orders.give('order_7', 1.0, capabilities=['say'], work=3.0)
    scene.probe.wait_for(lambda: said)
    assert said[0].data == '1.0: order_7'
    scene.probe.wait_for(lambda: scene.orders.free)
    assert time.monotonic() - given_s >= 3.0
    assert scene.orders.reports == [('order_7', DONE, '')]


def test_fleet_stop_makes_the_worker_return_its_task(scene: Scene) -> None:
    scene.probe.wait_for(lambda: scene.orders.on_duty)
    stop = scene.probe.publisher(StopState, 'stop_state', STOP)
    scene.probe.wait_for_subscriber(stop)
    scene.orders.give('t', 200.0)
    scene.probe.wait_for(lambda: scene.body.x_m > 1.0)
    stop.publish(StopState(held=True, reason='stopped by robot_2'))
    scene.probe.wait_for(lambda: scene.orders.free)
    assert scene.orders.reports == [('t', STOPPED, 'it must not move: stopped by robot_2')]
    assert scene.body.aim is None
    scene.probe.wait_for(lambda: not scene.orders.on_duty)
    assert is_pause(scene.orders.states[-1])
    stop.publish(StopState(held=False))
    scene.probe.wait_for(lambda: scene.orders.on_duty)


def test_worker_yields_to_a_navigation_goal_from_an_operator(scene: Scene) -> None:
    scene.probe.wait_for(lambda: scene.orders.on_duty)
    scene.orders.give('t', 4000.0)
    scene.probe.wait_for(lambda: scene.body.x_m > 1.0)
    person = ActionClient(scene.probe.node, NavigateToPose, 'navigate_to_pose')
    scene.probe.wait_for(person.server_is_ready)
    goal = NavigateToPose.Goal()
    goal.pose.pose.position.x = -4000.0
    sent = person.send_goal_async(goal)
    scene.probe.wait_for(lambda: scene.orders.free and sent.done())
    # Nav2 aborted the first goal, which does not count as a failure of the task.
    told = 'the navigator was cancelled by another client'
    assert scene.orders.reports == [('t', STOPPED, told)]
    scene.probe.turn(2 * PARAMETERS['failure_pause'])
    assert scene.carried_out('t', 5.0) == (STOPPED, TAKEN_OVER)
    assert scene.navigator.goals[1:] == [(-4000.0, 0.0)]
    sent.result().cancel_goal_async()
    while scene.carried_out('t', scene.body.x_m) != (DONE, ''):
        pass
    person.destroy()


def test_paused_nav2_returns_the_task_and_is_reported_until_it_resumes(scene: Scene) -> None:
    conditions = scene.probe.collect(WorkerCondition, 'worker_condition')
    scene.probe.wait_for(lambda: scene.orders.on_duty)
    scene.orders.give('t', 4000.0)
    scene.probe.wait_for(lambda: scene.body.x_m > 1.0)
    scene.navigator.nav2.pause()
    scene.probe.wait_for(lambda: scene.orders.free and not scene.orders.on_duty)
    scene.probe.wait_for(lambda: conditions and conditions[-1].code == 'nav2_inactive')
    assert scene.orders.reports[-1][1] == STOPPED
    scene.navigator.nav2.resume()
    assert scene.carried_out('t', scene.body.x_m + 2.0) == (DONE, '')


def test_battery_state_latched_before_startup_is_used(scene: Scene) -> None:
    scene.worker.trigger_deactivate()
    scene.worker.trigger_cleanup()
    scene.probe.publisher(BatteryState, 'battery_state', STOP).publish(BatteryState(percentage=0.1))
    diagnostics = scene.probe.collect(DiagnosticArray, '/diagnostics')
    scene.worker.start()
    scene.probe.wait_for(lambda: any('battery' in d.status[0].message for d in diagnostics))


def test_worker_takes_tasks_only_when_localized_and_charged(scene: Scene) -> None:
    scene.probe.wait_for(lambda: scene.orders.on_duty)
    battery = scene.probe.publisher(BatteryState, 'battery_state')
    scene.probe.wait_for_subscriber(battery)
    battery.publish(BatteryState(percentage=0.1))
    scene.probe.wait_for(lambda: not scene.orders.on_duty)
    assert not is_pause(scene.orders.states[-1])
    battery.publish(BatteryState(percentage=0.9))
    scene.probe.wait_for(lambda: scene.orders.on_duty)
    scene.body.located = False
    scene.probe.wait_for(lambda: not scene.orders.on_duty)
    assert is_pause(scene.orders.states[-1])
    diagnostics = scene.probe.collect(DiagnosticArray, '/diagnostics')
    scene.probe.wait_for(lambda: any('transform-missing' in str(each) for each in diagnostics))
    scene.body.located = True
    scene.probe.wait_for(lambda: scene.orders.on_duty)
    assert math.isclose(scene.orders.states[-1].x, scene.body.x_m)


@pytest.mark.parametrize(
    ('fault', 'kind', 'reason'),
    [
        ('rejects', STOPPED, 'has rejected the goal'),
        ('aborts', FAILED, 'has given up: no path was found (error_code 9000)'),
        ('lies', FAILED, 'has ended 5.0 m from the place'),
        ('dead', STOPPED, 'is gone'),
        ('hangs', FAILED, 'has not moved for 10 s'),
    ],
)
def test_task_runs_once_after_an_initial_navigation_failure(
    scene: Scene, fault: str, kind: int, reason: str
) -> None:
    """No work is done after a failed drive, and the robot takes tasks again once it can drive."""
    scene.navigator.faults += [fault] * (3 if fault == 'lies' else 1)
    said = scene.carried_out('t', 5.0, capabilities=['grip'])
    assert said[0] == kind and reason in said[1], said
    assert scene.grips == []
    if fault in ('dead', 'hangs'):
        scene.probe.wait_for(lambda: not scene.orders.on_duty)
        # A hung navigator recovers only when it is restarted.
        scene.probe.turn(1.5)
        assert not scene.orders.on_duty
        scene.navigator.die()
        scene.navigator.serve()
    while said[0] != DONE:
        assert scene.grips == []
        # Reassign the task, as the swarm would.
        said = scene.carried_out('t', 5.0, capabilities=['grip'])
    assert scene.grips == [pytest.approx(5.0)]


def test_worker_reports_stopped_only_when_the_robot_is_stationary(scene: Scene) -> None:
    scene.navigator.faults.append('deaf')
    holds = scene.probe.collect(String, 'hold_motion')
    scene.probe.wait_for(lambda: scene.orders.on_duty)
    scene.orders.give('t', 24.0, capabilities=['grip'])
    scene.probe.wait_for(lambda: scene.body.x_m > 1.0)
    scene.orders.stop()
    scene.probe.wait_for(lambda: scene.orders.free)
    assert scene.orders.reports == [('t', STOPPED, 'it was cancelled')]
    assert scene.orders.ended_at == [(24.0, 0.0)] and scene.grips == []
    scene.probe.wait_for(lambda: holds and not holds[-1].data)
    assert holds[0].data == RUNAWAY
    scene.probe.wait_for(lambda: not scene.orders.on_duty)


def test_restarted_worker_cancels_the_goal_of_the_killed_worker(scene: Scene) -> None:
    """A new worker cancels the old goal before taking tasks, as it may have been reassigned."""
    scene.probe.wait_for(lambda: scene.orders.on_duty)
    scene.orders.give('t', 200.0)
    scene.probe.wait_for(lambda: scene.body.x_m > 1.0)
    # The worker stops running, as after kill -9, while its navigator keeps driving.
    scene.probe.remove(scene.worker)
    # Wait for the old worker's last messages, which are still in flight.
    scene.probe.turn(1.0)
    scene.orders.states.clear()
    begun_m = scene.body.x_m
    old, scene.worker = scene.worker, scene.start()
    scene.probe.wait_for(lambda: scene.orders.states)
    assert scene.body.aim is None and scene.body.x_m > begun_m
    old.destroy_node()


def test_robot_fault_returns_the_task_once_the_robot_is_stationary(scene: Scene) -> None:
    diagnostics = scene.probe.collect(DiagnosticArray, '/diagnostics')
    navigator = scene.worker._navigator
    assert navigator is not None
    scene.navigator.faults.append('blocked')
    scene.probe.wait_for(lambda: scene.orders.on_duty)
    scene.orders.give('t', 4000.0)
    scene.probe.wait_for(lambda: navigator.driver.recovered_ns)
    scene.body.push_m = 0.2
    scene.probe.wait_for(lambda: scene.body.x_m > 2.0)
    scene.navigator.give_up = True
    scene.probe.wait_for(lambda: diagnostics and 'still moves' in str(diagnostics.pop(0)))
    assert not scene.orders.free
    scene.body.push_m = 0.0
    scene.probe.wait_for(lambda: scene.orders.free)
    ((_, kind, reason),) = scene.orders.reports
    assert kind == STOPPED and 'START_OCCUPIED' in reason
    # The worker also yields to goals of Nav2's other navigator.
    other = scene.probe.publisher(GoalStatusArray, 'navigate_through_poses/_action/status', STOP)
    other.publish(GoalStatusArray(status_list=[GoalStatus(status=GoalStatus.STATUS_EXECUTING)]))
    scene.probe.wait_for(lambda: navigator.driver.taken_over)


def test_robot_works_only_while_its_costmap_gets_scans(scene: Scene) -> None:
    probe = scene.probe
    arrays = probe.collect(DiagnosticArray, '/diagnostics')

    def reports(text):
        arrays.clear()
        probe.wait_for(lambda: any(text in str(array.status[-1]) for array in arrays[-2:]))

    reports('unchecked: ')
    scans = probe.node.create_publisher(LaserScan, 'scan', 1)
    lidar = probe.node.create_timer(0.1, lambda: scans.publish(LaserScan()))
    costmap = Node('local_costmap', namespace='/robot_1/local_costmap', context=probe.context)
    costmap.declare_parameter('voxel_layer.scan.topic', '/scan')
    wrong = costmap.create_subscription(LaserScan, '/scan', lambda scan: None, 1)
    probe.add(costmap)
    reports('set voxel_layer.scan.topic of local_costmap to /robot_1/scan')
    probe.wait_for(lambda: not scene.orders.on_duty)

    costmap.create_subscription(LaserScan, '/robot_1/scan', lambda scan: None, 1)
    costmap.destroy_subscription(wrong)
    probe.wait_for(lambda: scene.orders.on_duty)
    scene.orders.give('far', 5000.0)
    probe.wait_for(lambda: scene.body.x_m > 0.5)
    lidar.cancel()
    probe.wait_for(lambda: scene.orders.free)
    reason = 'local_costmap reads /robot_1/scan, whose publisher sends nothing'
    assert scene.orders.reports == [('far', STOPPED, reason)]
    assert scene.body.there
    probe.wait_for(lambda: not scene.orders.on_duty)
    lidar.reset()
    assert scene.carried_out('near', scene.body.x_m + 2.0) == (DONE, '')
