"""The two-room site and its batteries in both simulators, as real processes."""

import math
import sys

from geometry_msgs.msg import PoseWithCovarianceStamped, Twist
from nav2_msgs.action import NavigateToPose
from nav_msgs.msg import OccupancyGrid
import pytest
from rclpy.action import ActionClient
from sensor_msgs.msg import BatteryState
from swarm_testing import gazebo
from swarm_testing.node_probe import NodeProbe

from swarm_consensus.core.ros.qos import latched_qos

SWARM = """
swarm: depot
storage: {{folder: state}}
network: {{transport: udp}}
robots: 1
site:
  map: {map}
  robot_radius: 0.2
  locations: {{dock: {{at: [6.2, 3.2], charger: true}}}}
simulation:
  {{starts: [6.2, 3.2, 1.0], map_frame: map, navigator: cmd_vel, real_time_factor: 3,
    camera_rate: 0, scan_rate: 5, clock_rate: 25,
    battery_start: 0, battery_charge_time: 3 s, battery_range: 5 m, battery_idle_time: 0}}
"""


@pytest.mark.soak
@pytest.mark.parametrize('world', ['--ros', '--gazebo'])
def test_robot_charges_passes_the_door_and_stops_when_empty(processes, tmp_path, repository, world):
    gazebo.require() if world == '--gazebo' else pytest.importorskip('mujoco')
    file = tmp_path / 'swarm.yaml'
    file.write_text(SWARM.format(map=repository / 'worlds' / 'two_rooms' / 'map.yaml'))
    command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'sim', str(file), world]
    run = processes.start(command, 'swarm sim')
    with NodeProbe('/') as probe:
        battery = probe.collect(BatteryState, '/robot_1/battery_state')
        poses = probe.collect(PoseWithCovarianceStamped, '/robot_1/pose', latched_qos(1))
        floor = probe.collect(OccupancyGrid, '/floor_plan', latched_qos(1))
        wheels = probe.publisher(Twist, '/robot_1/cmd_vel')
        navigator = ActionClient(probe.node, NavigateToPose, '/robot_1/navigate_to_pose')

        def place():
            return poses[-1].pose.pose.position.x, poses[-1].pose.pose.position.y

        probe.wait_for(lambda: floor and poses and battery and battery[-1].percentage == 1.0)
        assert battery[-1].power_supply_status == BatteryState.POWER_SUPPLY_STATUS_FULL
        assert (floor[0].info.width, floor[0].info.height) == (282, 162)
        goal = NavigateToPose.Goal()
        goal.pose.header.frame_id = 'map'
        goal.pose.pose.position.x, goal.pose.pose.position.y = 13.0, 4.0
        probe.wait_for(navigator.server_is_ready)
        navigator.send_goal_async(goal)
        probe.wait_for(lambda: battery[-1].percentage == 0.0)
        assert battery[-1].power_supply_status == BatteryState.POWER_SUPPLY_STATUS_DISCHARGING
        forward = Twist()
        forward.linear.x = 0.5
        count = len(battery)
        probe.wait_for(lambda: wheels.publish(forward) or len(battery) > count + 8)
        assert 4.0 < math.dist(place(), (6.2, 3.2)) < 6.0, place()
        navigator.destroy()
    assert run.interrupt() == 0
    assert 'Traceback' not in run.output
