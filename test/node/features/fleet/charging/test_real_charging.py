"""A robot of `swarm sim --ros` with a fast battery, as real processes."""

import sys

from action_msgs.msg import GoalStatus
from diagnostic_msgs.msg import DiagnosticArray
from nav2_msgs.action import DockRobot, NavigateToPose
import pytest
from rclpy.action import ActionClient
from sensor_msgs.msg import BatteryState
from swarm_testing.docking_server import DockingServer
from swarm_testing.node_probe import NodeProbe

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.msg import Task, TaskState
from swarm_consensus.srv import AddTask, ListTasks

# The way to the task costs 13 %, since a battery that was full is charged again only below 90 %.
# A short `charge_timeout` lets a fault expire that a stalled process has caused.
# The worker needs the charge time, or its estimate lags, and it takes that level for a full one.
SWARM = """
swarm: depot
storage: {{folder: state}}
network: {{transport: udp}}
robots: 1
worker:
  {{type: nav2, docking: nav2, battery_charged: 0.94, charge_timeout: 30 s,
    battery_charge_time: 10 s}}
site:
  map: {map}
  robot_radius: 0.2
  right_of_way: true
  locations: {{dock: {{at: [2.0, 4.0], heading: 180 deg, charger: true}}}}
simulation:
  {{starts: [3.0, 4.0, 3.14], real_time_factor: 2, camera_rate: 0, scan_rate: 5, clock_rate: 25,
    battery_start: 0.7, battery_charge_time: 10 s, battery_range: 30 m, battery_idle_time: 0}}
"""


@pytest.mark.soak
def test_robot_charges_twice_works_in_between_and_refuses_goals_in_its_dock(
    processes, tmp_path, repository
):
    pytest.importorskip('mujoco')
    file = tmp_path / 'swarm.yaml'
    file.write_text(SWARM.format(map=repository / 'worlds' / 'two_rooms' / 'map.yaml'))
    command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'sim', str(file), '--ros']
    with NodeProbe('/robot_1') as probe:
        server = DockingServer(probe.node)
        battery = probe.collect(BatteryState, 'battery_state')
        diagnostics = probe.collect(DiagnosticArray, '/diagnostics')

        def docks():
            return sum(isinstance(goal, DockRobot.Goal) for goal in server.goals)

        def charge(after):
            probe.wait_for(lambda: docks() > after)
            battery.clear()
            probe.wait_for(lambda: any(each.percentage >= 0.93 for each in battery))

        def reported():
            statuses = [x for each in diagnostics for x in each.status]
            return [x for x in statuses if any(value.key == 'charging' for value in x.values)]

        def done():
            probe.turn(0.3)
            tasks = probe.call(ListTasks, 'list_tasks', ListTasks.Request(task='visit'), True).tasks
            return tasks[0].status == TaskState.DONE

        def status_of_own_goal():
            goal = NavigateToPose.Goal()
            goal.pose.header.frame_id = 'map'
            goal.pose.pose.position.x = 5.0
            goal.pose.pose.position.y = 4.0
            goal.pose.pose.orientation.w = 1.0
            sent = navigator.send_goal_async(goal)
            probe.wait_for(sent.done)
            ended = sent.result().get_result_async()
            probe.wait_for(ended.done)
            return ended.result().status

        navigator = ActionClient(probe.node, NavigateToPose, 'navigate_on_route')
        run = processes.start(command, 'swarm sim')
        charge(after=0)
        before, task = docks(), Task(task='visit', x=6.0, y=4.0)
        add = AddTask.Request(task=task, attempts_max=20, request_id='visit')
        probe.wait_for(lambda: probe.call(AddTask, 'add_task', add, True).status == Status.DECIDED)
        probe.wait_for(done)
        server.holds_robot = True
        charge(after=before)
        assert {each.level for each in probe.wait_for(reported)} == {b'\0'}
        # The robot may have left before the server held it; then it returns to charge.
        probe.wait_for(lambda: server.docked)
        assert status_of_own_goal() == GoalStatus.STATUS_CANCELED
        server.holds_robot = False
        probe.wait_for(lambda: not server.docked)
        assert run.interrupt() == 0
    assert {goal.dock_id for goal in server.goals if isinstance(goal, DockRobot.Goal)} == {'dock'}
    assert 'Traceback' not in run.output
