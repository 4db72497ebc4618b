"""The rules for Nav2's parameters: on the stock values, on the shipped files, and one by one."""

from __future__ import annotations

import json
import math

import pytest
from swarm_testing.finding_codes import produces
import yaml

from swarm_consensus.core.health.finding import Severity, findings_to_text, merge_findings
from swarm_consensus.features.fleet.routes.nav2_check.plugins import (
    MPPI,
    PURE_PURSUIT,
    ROTATION_SHIM,
)
from swarm_consensus.features.fleet.routes.nav2_check.report import check_nav2, needed_names
from swarm_consensus.features.fleet.routes.nav2_check.rules import RULES
from swarm_consensus.features.fleet.routes.nav2_check.sections import AMCL, NODES, DrivingSettings
from swarm_consensus.features.fleet.routes.nav2_check.sections import CONTROLLER_SERVER as SERVER
from swarm_consensus.features.fleet.routes.nav2_check.sections import LOCAL_COSTMAP as COSTMAP
from swarm_consensus.features.fleet.routes.nav2_check.sections import VELOCITY_SMOOTHER as SMOOTHER
from swarm_consensus.features.fleet.site.shape import RobotShape, footprint_from
from swarm_consensus.operations.doctor.nav2 import examine_nav2
from swarm_consensus.operations.doctor.statuses import NodeStatus

SLOW = 'nav2-slow'
ASSUMPTION = 'nav2-assumption'
DISC = RobotShape(0.2)
SETTINGS = {'speed': 0.5, 'controller_id': '', 'goal_checker_id': '', 'progress_checker_id': ''}
# The values of a stock Nav2 1.4.2 that the rules read, without those of the controller.
STOCK = {
    AMCL: {'laser_model_type': 'likelihood_field'} | {f'alpha{n}': 0.2 for n in range(1, 6)},
    SERVER: {
        'failure_tolerance': 0.3,
        'controller_plugins': ['FollowPath'],
        'goal_checker_plugins': ['general_goal_checker'],
        'progress_checker_plugins': ['progress_checker'],
        'general_goal_checker.plugin': 'nav2_controller::SimpleGoalChecker',
        'general_goal_checker.xy_goal_tolerance': 0.25,
        'general_goal_checker.yaw_goal_tolerance': 0.25,
        'progress_checker.required_movement_radius': 0.5,
        'progress_checker.movement_time_allowance': 10.0,
    },
    COSTMAP: {
        'width': 3,
        'height': 3,
        'robot_radius': 0.22,
        'footprint': '[]',
        'voxel_layer.scan.inf_is_valid': False,
    },
    SMOOTHER: {
        'max_velocity': [0.5, 0.0, 2.0],
        'max_decel': [-2.5, 0.0, -3.2],
        'velocity_timeout': 1.0,
    },
}
KEEPOUT = {'keepout_filter.override_lethal_cost': True, 'keepout_filter.lethal_override_cost': 200}
CONTROLLERS = {
    MPPI: {
        'time_steps': 56,
        'model_dt': 0.05,
        'vx_max': 0.5,
        'prune_distance': 1.7,
        'critics': ['GoalAngleCritic', 'PathAlignCritic'],
        'GoalAngleCritic.enabled': True,
        'PathAlignCritic.enabled': True,
        'PathAlignCritic.offset_from_furthest': 20,
    },
    PURE_PURSUIT: {
        'desired_linear_vel': 0.5,
        'lookahead_dist': 0.6,
        'max_lookahead_dist': 0.9,
        'use_velocity_scaled_lookahead_dist': False,
        'use_rotate_to_heading': True,
        'use_collision_detection': True,
        'stateful': True,
    },
}


def flattened(tree, prefix=''):
    """Return nested parameters by their full names."""
    found = {}
    for key, each in tree.items():
        if isinstance(each, dict):
            found |= flattened(each, f'{prefix}{key}.')
        else:
            found[prefix + key] = each
    return found


def stock(controller):
    nodes = {node: dict(values) for node, values in STOCK.items()}
    nodes[SERVER] |= flattened({'FollowPath': {'plugin': controller, **CONTROLLERS[controller]}})
    return nodes


def shipped(repository, name):
    """Return the values that a file of config/nav2 has for each node."""
    tree = yaml.safe_load((repository / 'config' / 'nav2' / name).read_text())
    sections = {node: tree.get(f'/**/{node.rpartition("/")[2]}') for node in NODES}
    return {node: flattened(each['ros__parameters']) for node, each in sections.items() if each}


@pytest.fixture
def fleet(repository):
    """A function that returns a stock Nav2 with fleet.yaml laid over it."""
    overlay = shipped(repository, 'fleet.yaml')

    def lay_over(controller):
        # A node ignores the parameters that it does not declare.
        return {
            node: {name: overlay[node].get(name, each) for name, each in values.items()}
            for node, values in stock(controller).items()
        }

    return lay_over


def check(nodes, shape=DISC, **settings):
    """Check the values that route_driver would request."""
    readings = {
        node: each if isinstance(each, str) else {x: each[x] for x in needed_names(each)}
        for node, each in nodes.items()
    }
    return check_nav2(readings, DrivingSettings.from_values(SETTINGS | settings, shape))


def fixes(nodes, **settings):
    report = check(nodes, **settings)
    return [(each.code, each.fix) for each in (*report.problems, *report.advice)]


def is_sound(nodes, **settings):
    return not fixes(nodes, **settings) and not check(nodes, **settings).unexamined


@pytest.mark.parametrize('controller', CONTROLLERS)
@produces('nav2-slow')
def test_stock_nav2_only_costs_speed(controller):
    expected = [
        (SLOW, 'set laser_model_type to "likelihood_field_prob"'),
        (SLOW, 'set alpha1, alpha2, alpha3, alpha4, alpha5 to 0.05'),
    ]
    if controller == PURE_PURSUIT:
        expected.append((SLOW, 'set FollowPath.stateful to false'))
    expected.append((SLOW, 'set voxel_layer.scan.inf_is_valid to true'))
    report = check(stock(controller))
    assert fixes(stock(controller)) == expected
    assert (report.problems, report.unexamined) == ((), ())


@pytest.mark.parametrize('controller', CONTROLLERS)
def test_shipped_file_has_no_finding(fleet, controller):
    assert is_sound(fleet(controller))


def test_shipped_file_selects_no_plugin_and_has_the_names_and_types_of_nav2(repository):
    for node, values in shipped(repository, 'fleet.yaml').items():
        declared = stock(MPPI)[node] | stock(PURE_PURSUIT)[node] | KEEPOUT
        for name, each in values.items():
            assert type(each) is type(declared[name]), name
            assert 'plugin' not in name


def test_simulation_agrees_with_the_shipped_file(repository):
    overlay = shipped(repository, 'fleet.yaml')
    for node, values in shipped(repository, 'simulation.yaml').items():
        # The simulation has an obstacle layer in place of the voxel layer, and no keepout filter.
        values = {name.replace('obstacle_layer', 'voxel_layer'): x for name, x in values.items()}
        simulated = stock(MPPI)[node] | stock(PURE_PURSUIT)[node] | KEEPOUT | values
        assert overlay[node].items() <= simulated.items()


# The controller, the node, a parameter and its value; then the code, and the value to set.
CASES = [
    (MPPI, AMCL, 'laser_model_type', 'beam', SLOW, 'likelihood_field_prob'),
    (MPPI, AMCL, 'alpha5', 0.06, SLOW, 0.05),
    (MPPI, AMCL, 'alpha3', 0.003, ASSUMPTION, 0.05),
    (MPPI, SERVER, 'failure_tolerance', -1.0, SLOW, 0.3),
    (MPPI, SERVER, 'failure_tolerance', 5.0, SLOW, 0.3),
    (PURE_PURSUIT, SERVER, 'FollowPath.lookahead_dist', 0.8, ASSUMPTION, 0.6),
    (PURE_PURSUIT, SERVER, 'FollowPath.max_lookahead_dist', 0.9, ASSUMPTION, 0.6),
    (PURE_PURSUIT, SERVER, 'FollowPath.use_rotate_to_heading', False, ASSUMPTION, True),
    (PURE_PURSUIT, SERVER, 'FollowPath.use_collision_detection', False, ASSUMPTION, True),
    (PURE_PURSUIT, SERVER, 'FollowPath.stateful', True, SLOW, False),
    (
        *(MPPI, SERVER, 'FollowPath.critics', ['GoalAngleCritic']),
        *(ASSUMPTION, ['GoalAngleCritic', 'PathAlignCritic']),
    ),
    (
        *(MPPI, SERVER, 'FollowPath.critics', ['PathAlignCritic']),
        *(ASSUMPTION, ['PathAlignCritic', 'GoalAngleCritic']),
    ),
    (MPPI, SERVER, 'FollowPath.PathAlignCritic.enabled', False, ASSUMPTION, True),
    (MPPI, SERVER, 'FollowPath.PathAlignCritic.offset_from_furthest', 29, ASSUMPTION, 20),
    (MPPI, SERVER, 'FollowPath.prune_distance', 1.2, SLOW, 1.4),
    (
        *(MPPI, SERVER, 'general_goal_checker.plugin', 'nav2_controller::PositionGoalChecker'),
        *(ASSUMPTION, 'nav2_controller::SimpleGoalChecker'),
    ),
    (MPPI, SERVER, 'general_goal_checker.xy_goal_tolerance', 0.6, ASSUMPTION, 0.25),
    (MPPI, SERVER, 'general_goal_checker.yaw_goal_tolerance', 3.14, ASSUMPTION, 0.25),
    (MPPI, SERVER, 'progress_checker.movement_time_allowance', 3.0, ASSUMPTION, 10.0),
    (PURE_PURSUIT, COSTMAP, 'height', 2, ASSUMPTION, 3),
    (MPPI, COSTMAP, 'voxel_layer.scan.inf_is_valid', False, SLOW, True),
    (MPPI, COSTMAP, 'zones.override_lethal_cost', False, ASSUMPTION, True),
    (MPPI, SMOOTHER, 'velocity_timeout', 2.0, ASSUMPTION, 0.3),
]


@pytest.mark.parametrize(('controller', 'node', 'name', 'wrong', 'code', 'advised'), CASES)
def test_rule_names_a_value_that_ends_its_finding(
    fleet, controller, node, name, wrong, code, advised
):
    nodes = fleet(controller)
    nodes[SERVER]['FollowPath.use_velocity_scaled_lookahead_dist'] = 'max_lookahead' in name
    nodes[node][name] = wrong
    assert fixes(nodes) == [(code, f'set {name} to {json.dumps(advised)}')]
    nodes[node][name] = advised
    assert is_sound(nodes)


def test_manual_names_the_parameters_of_every_rule(repository):
    manual = (repository / 'docs' / 'nav2.md').read_text()
    names = {name for rule in RULES for name in rule.names if not name.startswith('alpha')}
    assert [name for name in names if f'`{name}`' not in manual] == []


def test_keepout_filter_of_an_older_nav2_has_no_finding(fleet):
    nodes = fleet(MPPI)
    nodes[COSTMAP]['zones.plugin'] = 'nav2_costmap_2d::KeepoutFilter'
    assert is_sound(nodes)


def test_weak_braking_breaks_an_assumption(fleet):
    nodes = fleet(MPPI)
    nodes[SMOOTHER]['max_decel'] = [-0.5, 0.0, -3.2]
    assert fixes(nodes) == [(ASSUMPTION, 'set max_decel[0] to -1.0')]


def test_slow_mppi_needs_the_denser_poses_of_a_lower_speed(fleet):
    nodes = fleet(MPPI)
    nodes[SERVER]['FollowPath.vx_max'] = 0.26
    assert fixes(nodes) == [
        (ASSUMPTION, 'set FollowPath.PathAlignCritic.offset_from_furthest to 10'),
        (SLOW, 'set route_driver.speed in swarm.yaml to 0.26'),
    ]
    assert is_sound(nodes, speed=0.26)


def test_fast_mppi_needs_a_longer_path_and_a_larger_costmap(fleet):
    nodes = fleet(MPPI)
    nodes[SERVER]['FollowPath.vx_max'] = 1.0
    nodes[SMOOTHER]['max_velocity'] = [1.0, 0.0, 2.0]
    assert fixes(nodes) == [
        (SLOW, 'set route_driver.speed in swarm.yaml to 1.0'),
        (SLOW, 'set FollowPath.prune_distance to 2.8'),
        (SLOW, 'set width, height to 6'),
    ]


def test_smoother_limits_the_top_speed(fleet):
    nodes = fleet(PURE_PURSUIT)
    nodes[SERVER]['FollowPath.desired_linear_vel'] = 1.0
    (finding,) = check(nodes, speed=1.0).advice
    assert finding.text.startswith('velocity_smoother has max_velocity[0] = 0.5, but')


def test_very_slow_robot_needs_more_time_for_progress(fleet):
    expected = ASSUMPTION, 'set progress_checker.movement_time_allowance to 40.0'
    assert expected in fixes(fleet(PURE_PURSUIT), speed=0.05)


@pytest.mark.parametrize(
    ('name', 'larger'), [('robot_radius', 0.5), ('footprint', '[[0.4, 0.3], [-0.2, 0], [0, -0.3]]')]
)
def test_robot_must_fit_the_radius_of_the_site(fleet, name, larger):
    nodes = fleet(MPPI)
    nodes[COSTMAP][name] = larger
    assert fixes(nodes) == [(ASSUMPTION, 'set site.robot_radius in swarm.yaml to 0.5')]
    assert is_sound(nodes, shape=RobotShape(0.5))


def test_nav2_must_check_the_footprint_of_the_site(fleet):
    corners = '[[0.4, 0.3], [0.4, -0.3], [-0.4, -0.3], [-0.4, 0.3]]'
    shape = footprint_from(corners)
    nodes = fleet(MPPI)
    nodes[SERVER]['FollowPath.CostCritic.consider_footprint'] = False
    in_costmap, in_critic = check(nodes, shape).problems
    assert 'same footprint' in in_costmap.fix and 'consider_footprint' in in_critic.fix
    nodes[COSTMAP]['footprint'] = corners
    nodes[SERVER]['FollowPath.CostCritic.consider_footprint'] = True
    assert is_sound(nodes, shape=shape)


@produces('nav2-assumption', 'nav2-plugin-unknown')
def test_only_the_selected_plugin_is_checked(fleet):
    nodes = fleet(MPPI)
    nodes[SERVER]['controller_plugins'] = ['Other', 'FollowPath']
    nodes[SERVER]['Other.plugin'] = 'dwb_core::DWBLocalPlanner'
    assert is_sound(nodes, controller_id='FollowPath')
    (other,) = check(nodes, controller_id='Other').problems
    assert (other.code, other.severity) == (ASSUMPTION, Severity.WARNING)
    for plugin_id in ('', 'Missing'):
        (unknown,) = check(nodes, controller_id=plugin_id).problems
        assert (unknown.code, unknown.severity) == ('nav2-plugin-unknown', Severity.ERROR)


def test_controller_behind_a_rotation_shim_is_checked(fleet):
    kilted = fleet(PURE_PURSUIT)
    kilted[SERVER]['FollowPath.plugin'] = ROTATION_SHIM
    kilted[SERVER]['FollowPath.primary_controller'] = PURE_PURSUIT
    assert is_sound(kilted)
    lyrical = fleet(PURE_PURSUIT)
    lyrical[SERVER] = {
        name.replace('FollowPath.', 'FollowPath.primary_controller.'): each
        for name, each in lyrical[SERVER].items()
    }
    lyrical[SERVER]['FollowPath.plugin'] = ROTATION_SHIM
    assert is_sound(lyrical)


def test_names_of_lyrical_are_read(fleet):
    pursuit = fleet(PURE_PURSUIT)
    del pursuit[SERVER]['FollowPath.stateful']
    pursuit[SERVER] |= {'FollowPath.max_linear_vel': 0.5, 'FollowPath.desired_linear_vel': None}
    assert 'FollowPath.desired_linear_vel' not in needed_names(pursuit[SERVER])
    assert is_sound(pursuit)
    mppi = fleet(MPPI)
    del mppi[SERVER]['FollowPath.prune_distance']
    mppi[SERVER] |= {'path_handler_plugins': ['PathHandler'], 'PathHandler.prune_distance': 1.2}
    assert fixes(mppi) == [(SLOW, 'set PathHandler.prune_distance to 1.4')]


def test_unread_nodes_are_unexamined_and_no_finding():
    nodes = dict.fromkeys(NODES, 'no response')
    assert not fixes(nodes)
    assert check(nodes).unexamined == (f'the parameters of {", ".join(NODES)}: no response',)


@pytest.mark.parametrize('controller', CONTROLLERS)
@pytest.mark.parametrize('invalid', [None, math.nan, 1e308, {}])
def test_each_invalid_value_is_unexamined(fleet, controller, invalid):
    for node, values in stock(controller).items():
        # That limit is not in use with a fixed lookahead.
        for name in values.keys() - {'FollowPath.max_lookahead_dist'}:
            nodes = fleet(controller)
            nodes[node][name] = invalid
            assert not fixes(nodes)
            assert name in ' '.join(check(nodes).unexamined)


def test_server_that_is_not_configured_is_unexamined(fleet):
    nodes = fleet(MPPI)
    nodes[SERVER] = {name: each for name, each in nodes[SERVER].items() if '.' not in name}
    assert not fixes(nodes)
    (gap,) = check(nodes).unexamined
    assert gap.startswith('the plugins in controller_server: ')


def test_doctor_joins_only_equal_advice_and_names_what_was_not_read(fleet):
    def statuses(robot, top_mps):
        nodes = fleet(PURE_PURSUIT) | {AMCL: 'no response'}
        nodes[SERVER]['FollowPath.desired_linear_vel'] = top_mps
        report = check(nodes)
        values = {'advice': findings_to_text(report.advice), 'unexamined': report.unexamined[0]}
        return [NodeStatus(f'/{robot}/route_driver: nav2', 0, '', values)]

    robots = {'a': statuses('a', 0.2), 'b': statuses('b', 0.2), 'c': statuses('c', 0.3)}
    robots['mute'] = [NodeStatus('/mute/route_driver: nav2', 0, '', {'findings': '[]'})]
    result = examine_nav2(robots)
    assert [each.robots for each in merge_findings(result.findings)] == [('a', 'b'), ('c',)]
    unread, mute = (gap for gap in result.unexamined if 'parameters' in gap)
    assert unread == 'on a, b, c, the parameters of amcl: no response'
    assert mute.startswith("on mute, Nav2's parameters: ")
