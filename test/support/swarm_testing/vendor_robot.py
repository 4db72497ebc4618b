"""
Stands in for the two computers of a robot like the TurtleBot 4, in the namespace /tb4.

Run it with `base`, or with `nav2 MAP_FILE`. Each part prints the topics that it receives from the
other. The odometry has Clearpath's name, and Nav2 is already routed through the gate.
"""

from __future__ import annotations

from functools import cache
from pathlib import Path
import sys
from typing import Any

from geometry_msgs.msg import TwistStamped
from nav2_msgs.action import DockRobot, UndockRobot
from nav_msgs.msg import OccupancyGrid, Odometry
import rclpy
from rclpy.action import ActionServer
from rclpy.node import Node
from rclpy.qos import DurabilityPolicy, QoSProfile, qos_profile_sensor_data
from sensor_msgs.msg import BatteryState, LaserScan
from tf2_msgs.msg import TFMessage

from swarm_consensus.features.fleet.site.graph.map_file import read_map_cells

NAMESPACE = '/tb4'
ODOM = 'platform/odom'


@cache
def _say_once(text: str) -> None:
    print(text, flush=True)


def _node(name: str, parameters: dict[str, Any] | None = None, below: str = '') -> Node:
    node = Node(name, namespace=NAMESPACE + below)
    for key, value in (parameters or {}).items():
        node.declare_parameter(key, value)
    rclpy.get_global_executor().add_node(node)
    return node


def _start_base() -> None:
    base = _node('motion_control')
    odometry = base.create_publisher(Odometry, ODOM, qos_profile_sensor_data)
    base.create_timer(0.1, lambda: odometry.publish(Odometry()))
    base.create_publisher(BatteryState, 'battery_state', qos_profile_sensor_data)
    base.create_publisher(TFMessage, 'tf', 10)
    base.create_subscription(
        TwistStamped,
        'cmd_vel',
        lambda velocity: _say_once(f'drives at {velocity.twist.linear.x}'),
        qos_profile_sensor_data,
    )


def _start_nav2(map_file: Path) -> None:
    controller = _node(
        'controller_server', {'controller_plugins': ['FollowPath'], 'FollowPath.vx_max': 0.5}
    )
    controller.create_subscription(
        Odometry, ODOM, lambda _: _say_once('has odometry'), qos_profile_sensor_data
    )
    costmap = {'footprint': '[]', 'robot_radius': 0.175, 'robot_base_frame': 'base_link'}
    _node('local_costmap', costmap, below='/local_costmap')
    smoother = _node('velocity_smoother', {'max_velocity': [0.26, 0.0, 1.0]})
    velocities = smoother.create_publisher(TwistStamped, 'cmd_vel_in', 1)
    velocity = TwistStamped()
    velocity.twist.linear.x = 0.2
    smoother.create_timer(0.1, lambda: velocities.publish(velocity))
    _node('rplidar').create_publisher(LaserScan, 'scan', qos_profile_sensor_data)
    docking = _node('docking_server')
    ActionServer(docking, DockRobot, 'dock_robot', lambda _: DockRobot.Result())
    ActionServer(docking, UndockRobot, 'undock_robot', lambda _: UndockRobot.Result())
    latched = QoSProfile(depth=1, durability=DurabilityPolicy.TRANSIENT_LOCAL)
    _node('map_server').create_publisher(OccupancyGrid, 'map', latched).publish(_grid(map_file))


def _grid(map_file: Path) -> OccupancyGrid:
    floor = read_map_cells(map_file)
    grid = OccupancyGrid(data=floor.cells.ravel().tolist())
    grid.header.frame_id = 'map'
    grid.info.height, grid.info.width = floor.cells.shape
    grid.info.resolution = floor.resolution_m
    grid.info.origin.position.x, grid.info.origin.position.y, _ = floor.origin
    return grid


if __name__ == '__main__':
    rclpy.init()
    if sys.argv[1] == 'base':
        _start_base()
    else:
        _start_nav2(Path(sys.argv[2]))
    _say_once('started')
    rclpy.get_global_executor().spin()
