"""
Lays config/nav2/fleet.yaml over the parameters of a node.

The file has the plugin ids of Nav2's stock file. Each of its sections is applied to the plugins of
that kind which the node loads, whatever their ids. A stricter value of the user stays.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from swarm_consensus.features.fleet.routes.nav2_check.plugins import (
    MPPI,
    PURE_PURSUIT,
    ROTATION_SHIM,
)
from swarm_consensus.operations.nav2_launch.command import LaunchedNode
from swarm_consensus.operations.nav2_launch.parameter_files import FlatParameters, parameters_for

_ALPHAS = tuple(f'alpha{number}' for number in range(1, 6))
# Nav2's values for parameters that a file does not set.
_DEFAULTS: FlatParameters = {
    **dict.fromkeys(_ALPHAS, 0.2),
    'failure_tolerance': 0.0,
    'required_movement_radius': 0.5,
    'movement_time_allowance': 10.0,
    'xy_goal_tolerance': 0.25,
    'yaw_goal_tolerance': 0.25,
    'lookahead_dist': 0.6,
    'use_rotate_to_heading': True,
    'use_collision_detection': True,
    'enabled': True,
    'offset_from_furthest': 20,
    'width': 5,
    'height': 5,
}
_UPPER_LIMITS = (
    'failure_tolerance',
    'xy_goal_tolerance',
    'yaw_goal_tolerance',
    'lookahead_dist',
    'max_lookahead_dist',
    'offset_from_furthest',
    'velocity_timeout',
)
_LOWER_LIMITS = ('width', 'height')
# A value that the user has chosen describes the hardware, or is the more cautious one.
_USERS_CHOICE = (
    *_ALPHAS,
    'required_movement_radius',
    'movement_time_allowance',
    'inf_is_valid',
    'override_lethal_cost',
    'lethal_override_cost',
)


def lay_over(
    node: LaunchedNode, fleet: Mapping[str, FlatParameters], driver: Mapping[str, Any]
) -> None:
    """
    Apply the fleet's values to a node.

    :param driver: the parameters of `route_driver`, which may select one plugin of each kind.
    """
    for stock_name, wanted in parameters_for(f'/{node.kind}', fleet).items():
        for name in _own_names(node, stock_name, driver):
            if _is_replaced(node.parameters, name, wanted):
                node.set(name, wanted)


def _is_replaced(parameters: FlatParameters, name: str, wanted: Any) -> bool:
    section, _, key = name.rpartition('.')
    current = parameters.get(name, _DEFAULTS.get(key))
    if current == wanted:
        return False
    if key == 'max_lookahead_dist' and parameters.get(f'{section}.min_lookahead_dist', 0) > wanted:
        return False
    if key in _USERS_CHOICE:
        return bool(current == _DEFAULTS.get(key))
    if key in _UPPER_LIMITS and isinstance(current, int | float):
        # A negative value means that there is no limit.
        return not 0 <= current <= wanted
    if key in _LOWER_LIMITS and isinstance(current, int | float):
        return bool(current < wanted)
    return True


def _own_names(node: LaunchedNode, stock_name: str, driver: Mapping[str, Any]) -> list[str]:
    """Return the names that a parameter of the file has in this node; none without its plugin."""
    parameters = node.parameters

    def selected(kind: str, default_id: str) -> list[str]:
        loaded = parameters.get(f'{kind}_plugins', [default_id])
        return [name for name in loaded if driver.get(f'{kind}_id', '') in ('', name)]

    match stock_name.split('.'):
        case ['general_goal_checker', *rest]:
            sections = selected('goal_checker', 'goal_checker')
        case ['progress_checker', *rest]:
            sections = selected('progress_checker', 'progress_checker')
        case ['FollowPath', *rest]:
            controllers = selected('controller', 'FollowPath')
            sections = list(_controllers_with(parameters, controllers, rest[0]))
        case ['voxel_layer', 'scan', *rest]:
            sections = list(_laser_sources(node))
        case ['keepout_filter', *rest]:
            sections = _layers_of(node, 'KeepoutFilter')
        case _:
            return [stock_name]
    return ['.'.join([section, *rest]) for section in sections]


def _controllers_with(parameters: FlatParameters, ids: list[str], key: str) -> Iterator[str]:
    """Yield the sections that have a critic of MPPI, or a parameter of Regulated Pure Pursuit."""
    for plugin_id in ids:
        section = plugin_id
        plugin = parameters.get(f'{section}.plugin')
        if plugin == ROTATION_SHIM:
            # The shim shares its section with the controller; Lyrical gives that its own.
            plugin = parameters.get(f'{section}.primary_controller')
            if plugin is None:
                section += '.primary_controller'
                plugin = parameters.get(f'{section}.plugin')
        if key.endswith('Critic'):
            if plugin == MPPI and key in parameters.get(f'{section}.critics', ()):
                yield section
        elif plugin == PURE_PURSUIT:
            yield section


def _layers_of(costmap: LaunchedNode, *classes: str) -> list[str]:
    plugins = {'obstacle_layer.plugin': 'nav2_costmap_2d::ObstacleLayer'} | costmap.parameters
    wanted = [f'nav2_costmap_2d::{name}' for name in classes]
    return [layer for layer in costmap.layers() if plugins.get(f'{layer}.plugin') in wanted]


def _laser_sources(costmap: LaunchedNode) -> Iterator[str]:
    for layer in _layers_of(costmap, 'ObstacleLayer', 'VoxelLayer'):
        for source in str(costmap.parameters.get(f'{layer}.observation_sources', '')).split():
            if costmap.parameters.get(f'{layer}.{source}.data_type', 'LaserScan') == 'LaserScan':
                yield f'{layer}.{source}'
