"""
A robot's size and speed, from the parameters of its Nav2.

The functions raise `UnreadParameterError` if a node or a value is missing or invalid.
"""

from __future__ import annotations

from collections.abc import Iterable

from swarm_consensus.features.fleet.routes.nav2_check.sections import (
    CONTROLLER_SERVER,
    LOCAL_COSTMAP,
    VELOCITY_SMOOTHER,
    Nav2Section,
    UnreadParameterError,
)
from swarm_consensus.features.fleet.site.shape import RobotShape, footprint_from, shape_from
from swarm_consensus.operations.setup.from_robot.snapshot import RobotSnapshot

READ_NODES = (CONTROLLER_SERVER, LOCAL_COSTMAP, VELOCITY_SMOOTHER)
# The top speed of MPPI, DWB, Regulated Pure Pursuit (which has renamed it) and Graceful.
_SPEEDS = ('vx_max', 'max_vel_x', 'desired_linear_vel', 'max_linear_vel', 'v_linear_max')
_NAMES = ('controller_plugins', 'max_velocity', 'footprint', 'robot_radius', 'robot_base_frame')


def read_names(declared: Iterable[str]) -> list[str]:
    """Return those of a node's parameters that this module uses."""
    return [name for name in declared if name in _NAMES or name.rpartition('.')[2] in _SPEEDS]


def robot_shape(robot: RobotSnapshot) -> tuple[RobotShape, str]:
    """Return the size and its source. As in Nav2, a footprint replaces the radius."""
    costmap = _section(robot, LOCAL_COSTMAP)
    footprint = costmap.get('footprint', str)
    is_round = not footprint.strip('[] ')
    name = 'robot_radius' if is_round else 'footprint'
    try:
        shape = shape_from(str(costmap.number(name))) if is_round else footprint_from(footprint)
    except ValueError as error:
        raise UnreadParameterError(f'{name} in {costmap.node}: {error}') from None
    return shape, f'{name} of {costmap.node}'


def base_frame(robot: RobotSnapshot) -> tuple[str, str]:
    """Return the frame of the robot, and its source."""
    costmap = _section(robot, LOCAL_COSTMAP)
    return costmap.get('robot_base_frame', str), f'robot_base_frame of {costmap.node}'


def controller_speed(robot: RobotSnapshot) -> tuple[float, str]:
    """Return the top speed of the first controller in m/s, and its source."""
    server = _section(robot, CONTROLLER_SERVER)
    plugin_id = server.get('controller_plugins[0]', str)
    plugin = server.below(plugin_id)
    # Since Lyrical, the controller behind a rotation shim has its own section.
    for section in (plugin, plugin.below('primary_controller')):
        for name in _SPEEDS:
            if section.has(name):
                return _speed(section, name)
    raise UnreadParameterError(f'{plugin_id} in {server.node}: it declares no known top speed')


def smoother_speed(robot: RobotSnapshot) -> tuple[float, str]:
    """Return the top speed of the velocity smoother in m/s, and its source."""
    return _speed(_section(robot, VELOCITY_SMOOTHER), 'max_velocity[0]')


def _speed(section: Nav2Section, name: str) -> tuple[float, str]:
    speed_mps = section.number(name)
    if speed_mps <= 0:
        raise section.invalid(name)
    return speed_mps, f'{section.prefix}{name} of {section.node}'


def _section(robot: RobotSnapshot, node: str) -> Nav2Section:
    values = robot.parameters[node]
    if isinstance(values, str):
        raise UnreadParameterError(f'{node}: {values}')
    return Nav2Section(node, values)
