"""A robot of `swarm sim --ros` with a fast battery, as real processes."""

import sys

from diagnostic_msgs.msg import DiagnosticArray
from nav2_msgs.action import DockRobot
import pytest
from sensor_msgs.msg import BatteryState
from swarm_testing.docking_server import DockingServer
from swarm_testing.node_probe import NodeProbe

from swarm_consensus.core.decisions.types import Status
from swarm_consensus.msg import Task, TaskState
from swarm_consensus.srv import AddTask, ListTasks

# The way to the task costs 8 %, and the first charge lasts for any detour of a robot that had begun
# to park. A short `charge_timeout` lets a fault expire that a stalled process has caused.
SWARM = """
swarm: depot
storage: {{folder: state}}
network: {{transport: udp}}
robots: 1
worker: {{type: nav2, docking: nav2, battery_charged: 0.94, charge_timeout: 30 s}}
site:
  map: {map}
  robot_radius: 0.2
  right_of_way: true
  locations: {{dock: {{at: [2.0, 4.0], heading: 180 deg, charger: true}}}}
simulation:
  {{starts: [3.0, 4.0, 3.14], real_time_factor: 2, camera_rate: 0, scan_rate: 5, clock_rate: 25,
    battery_start: 0.7, battery_charge_time: 10 s, battery_range: 50 m, battery_idle_time: 0}}
"""


def test_robot_charges_twice_and_works_in_between(processes, tmp_path, repository):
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

        run = processes.start(command, 'swarm sim')
        charge(after=0)
        before, task = docks(), Task(task='visit', x=6.0, y=4.0)
        add = AddTask.Request(task=task, attempts_max=20, request_id='visit')
        probe.wait_for(lambda: probe.call(AddTask, 'add_task', add, True).status == Status.DECIDED)
        probe.wait_for(done)
        charge(after=before)
        assert {each.level for each in probe.wait_for(reported)} == {b'\0'}
        assert run.interrupt() == 0
    assert {goal.dock_id for goal in server.goals if isinstance(goal, DockRobot.Goal)} == {'dock'}
    assert 'Traceback' not in run.output
