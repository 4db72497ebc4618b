"""The changes to a user's Nav2, from the command lines that launch builds to those that start."""

from __future__ import annotations

from pathlib import Path

import pytest
import rclpy
import yaml

from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.fleet.routes.nav2_check.plugins import (
    MPPI,
    PURE_PURSUIT,
    ROTATION_SHIM,
)
from swarm_consensus.features.fleet.site.locations import Location
from swarm_consensus.operations.nav2_launch.adaptation import Nav2Adaptation, ignored_file_warnings
from swarm_consensus.operations.nav2_launch.command import NodeCommandLine
from swarm_consensus.operations.nav2_launch.fleet_values import lay_over
from swarm_consensus.operations.nav2_launch.initial_pose import initial_pose_from
from swarm_consensus.operations.nav2_launch.parameter_files import read_sections
from swarm_consensus.operations.nav2_launch.topics import correct_inferred_topics

FLEET = read_sections(Path(__file__).resolve().parents[3] / 'config' / 'nav2' / 'fleet.yaml')
LOCATIONS = [Location('bay 1', 1.0, 2.0, 0.5), Location('shelf', 3.0, 4.0)]
TO_SMOOTHER = 'cmd_vel:=cmd_vel_nav'


@pytest.fixture(autouse=True)
def in_temporary_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def command(program, *rules, package='nav2_x', namespace='/a', costmap=None, **parameters):
    """Return a command whose file has the layout that Nav2's launch files write."""
    tree = {
        program: {'ros__parameters': parameters},
        'local_costmap': {'local_costmap': {'ros__parameters': costmap or {}}},
    }
    Path(f'{program}.yaml').write_text(yaml.dump({'a': tree}))
    words = ['nice', f'/opt/lib/{package}/{program}', '--ros-args']
    for rule in (f'__ns:={namespace}', *rules):
        words += ['-r', rule]
    return NodeCommandLine([*words, '--params-file', f'{program}.yaml'])


def adaptation(settings='', **arguments):
    text = f'swarm: team\nrobots: [a]\nvelocity_gate: {{enabled: true}}\n{settings}'
    Path('swarm.yaml').write_text(text)
    return Nav2Adaptation(load_swarm('swarm.yaml'), 'a', **arguments)


def nodes_of(*commands):
    return [node for each in commands for node in each.nodes]


def adapted(*commands, settings='', **arguments):
    """Return the nodes as they start, by name, and the warnings."""
    warnings = adaptation(settings, **arguments).apply(nodes_of(*commands), FLEET)
    started = (NodeCommandLine(each.written(Path('changes.yaml'))) for each in commands)
    return {node.name: node for node in nodes_of(*started)}, warnings


def overrides(node, **driver):
    lay_over(node, FLEET, driver)
    assert len(node.changes) == len(node.overrides)
    return node.overrides


def laser(topic):
    return {'obstacle_layer': {'observation_sources': 'front', 'front': {'topic': topic}}}


def test_the_selected_goal_checker_is_only_tightened():
    tolerances = {'xy_goal_tolerance': 0.35, 'yaw_goal_tolerance': 0.1}
    server, _ = command(
        'controller_server',
        goal_checker_plugins=['own', 'other'],
        own=tolerances,
        other=tolerances,
        progress_checker={'movement_time_allowance': 6.0},
    ).nodes
    assert overrides(server, goal_checker_id='own') == {'own.xy_goal_tolerance': 0.25}


@pytest.mark.parametrize(
    ('section', 'expected'),
    [
        ({'plugin': 'dwb_core::DWBLocalPlanner'}, {}),
        (
            {'plugin': ROTATION_SHIM, 'primary_controller': PURE_PURSUIT, 'lookahead_dist': 0.4},
            {'Drive.max_lookahead_dist': 0.6, 'Drive.stateful': False},
        ),
        (
            {
                'plugin': ROTATION_SHIM,
                'primary_controller': {'plugin': PURE_PURSUIT, 'min_lookahead_dist': 0.7},
            },
            {'Drive.primary_controller.stateful': False},
        ),
        (
            {
                'plugin': MPPI,
                'critics': ('PathAlignCritic',),
                'PathAlignCritic': {'enabled': False},
                'GoalAngleCritic': {'enabled': False},
            },
            {'Drive.PathAlignCritic.enabled': True},
        ),
    ],
)
def test_a_controller_gets_only_its_own_parameters(section, expected):
    server, _ = command('controller_server', controller_plugins=['Drive'], Drive=section).nodes
    assert overrides(server) == expected


@pytest.mark.parametrize(('given', 'new'), [(-1.0, 0.3), (2.0, 0.3), (0.1, None), ('1e-2', None)])
def test_a_stricter_limit_stays(given, new):
    server, _ = command('controller_server', failure_tolerance=given).nodes
    assert overrides(server).get('failure_tolerance') == new


def test_only_stock_odometry_noise_is_replaced():
    (amcl,) = command('amcl', alpha1=0.2, alpha2=0.4, alpha3=0.01).nodes
    assert overrides(amcl).keys() == {'laser_model_type', 'alpha1', 'alpha4', 'alpha5'}


def test_a_costmap_only_grows_and_gets_values_for_the_layers_that_it_loads():
    layer = {
        'plugin': 'nav2_costmap_2d::VoxelLayer',
        'observation_sources': 'front depth',
        'depth': {'data_type': 'PointCloud2'},
    }
    costmap = {'width': 2, 'height': 6, 'plugins': ['near'], 'near': layer, 'voxel_layer': layer}
    costmap |= {'filters': ['zones'], 'zones': {'plugin': 'nav2_costmap_2d::KeepoutFilter'}}
    assert overrides(command('controller_server', costmap=costmap).nodes[1]) == {
        'width': 3,
        'near.front.inf_is_valid': True,
        'zones.override_lethal_cost': True,
        'zones.lethal_override_cost': 200,
    }
    assert overrides(command('controller_server').nodes[1]) == {}


@pytest.mark.parametrize(
    ('given', 'rules', 'renamed', 'expected'),
    [
        ('/scan', (), 'scan', '/a/scan'),
        ('scan', (), 'scan', '/a/scan'),
        ('rear/scan', (), 'lidar', '/a/rear/scan'),
        ('/scan', (), 'lidar', '/a/lidar'),
        ('/scan', (), '/scan', '/scan'),
        ('/ceiling/scan', (), 'scan', '/ceiling/scan'),
        ('scan', ('/a/local_costmap/scan:=/a/scan',), 'scan', 'scan'),
        ('scan', ('/a/local_costmap/scan:=/a/scan',), 'lidar', '/a/lidar'),
        ('/scan', ('/scan:=/a/filtered',), 'lidar', '/scan'),
        ('/scan', ('other:/scan:=/a/filtered',), 'scan', '/a/scan'),
    ],
)
def test_the_topic_of_a_costmap(given, rules, renamed, expected):
    server = command('controller_server', *rules, costmap=laser(given))
    nodes, _ = adapted(server, settings=f'topics: {{scan: {renamed}}}')
    assert nodes['local_costmap'].parameters['obstacle_layer.front.topic'] == expected


def test_nav2_follows_renamed_topics_but_a_driver_is_left_alone():
    polygon = {'footprint_topic': '/local_costmap/published_footprint'}
    nodes, _ = adapted(
        command('controller_server'),
        command('amcl', '/tf:=tf', '/tf_static:=tf_static'),
        command('collision_monitor', observation_sources=['laser'], near=polygon),
        command('opennav_docking'),
        command('lidar', package='vendor', topic='/scan'),
        settings='topics: {scan: lidar, odom: base/odom, battery_state: bms, tf: /all_tf}',
    )
    monitor = nodes['collision_monitor'].parameters
    assert monitor['near.footprint_topic'] == '/a/local_costmap/published_footprint'
    assert monitor['laser.topic'] == nodes['amcl'].parameters['scan_topic'] == '/a/lidar'
    assert nodes['controller_server'].parameters['odom_topic'] == '/a/base/odom'
    assert nodes['docking_server'].resolve('battery_state') == '/a/bms'
    assert nodes['amcl'].resolve('/tf') == '/all_tf'
    assert nodes['amcl'].resolve('/tf_static') == '/a/tf_static'
    assert nodes['lidar'].parameters == {'topic': '/scan'}


@pytest.mark.parametrize('program', ['controller_server', 'component_container_isolated'])
@pytest.mark.parametrize(
    ('of_amcl', 'rules', 'expected'),
    [('scan', (), '/a/scan'), ('/scan', (), '/scan'), ('scan', ('scan:=/scan',), '/scan')],
)
def test_without_a_swarm_file_the_scan_of_amcl_is_right(program, of_amcl, rules, expected):
    server = command(program, costmap=laser('/scan'))
    correct_inferred_topics(nodes_of(server, command('amcl', *rules, scan_topic=of_amcl)))
    assert server.nodes[1].parameters['obstacle_layer.front.topic'] == expected


@pytest.mark.parametrize(
    ('rules', 'remapped'),
    [
        ({'controller_server': []}, {'controller_server'}),
        (
            {
                'controller_server': [TO_SMOOTHER],
                'velocity_smoother': [TO_SMOOTHER, 'cmd_vel_smoothed:=cmd_vel'],
                'behavior_server': [],
            },
            {'velocity_smoother', 'behavior_server'},
        ),
        (
            {
                'controller_server': [TO_SMOOTHER],
                'velocity_smoother': [TO_SMOOTHER],
                'collision_monitor': ['cmd_vel:=drive'],
                'opennav_docking': [],
                'base_driver': ['cmd_vel:=drive'],
            },
            {'collision_monitor', 'docking_server'},
        ),
    ],
)
def test_only_the_end_of_each_chain_goes_to_the_gate(rules, remapped):
    commands = [command(program, *own) for program, own in rules.items()]
    settings = 'topics: {cmd_vel: drive, cmd_vel_in: wish}'
    nodes, warnings = adapted(*commands, command('amcl'), settings=settings)
    assert not warnings
    assert remapped == {
        name
        for name, node in nodes.items()
        if '/a/wish' in map(node.resolve, ('cmd_vel', 'cmd_vel_smoothed'))
    }


def test_a_joystick_gets_the_second_input_of_the_gate():
    joystick = command('teleop_node', 'cmd_vel:=/cmd_vel', package='teleop_twist_joy')
    nodes, warnings = adapted(command('controller_server'), command('amcl'), joystick)
    assert (nodes['teleop_node'].resolve('cmd_vel'), warnings) == ('/a/cmd_vel_in_aux', [])


def test_nav2_stays_without_a_namespace_if_the_swarm_file_looks_for_it_there():
    settings = 'topics: {follow_path: /follow_path, cmd_vel: /cmd_vel, odom: /odom}'
    nodes, _ = adapted(command('controller_server', namespace='/'), settings=settings)
    assert nodes['controller_server'].resolve('cmd_vel') == '/a/cmd_vel_in'
    assert 'odom_topic' not in nodes['controller_server'].parameters


@pytest.mark.parametrize(('base', 'bypasses'), [('drive', []), ('cmd_vel', ['joy_teleop'])])
def test_a_joystick_on_a_multiplexer_behind_the_gate_is_reported(base, bypasses):
    inputs = {'nav': {'topic': 'cmd_vel'}, 'joy': {'topic': 'joy_vel'}}
    move = {'topic_name': 'joy_vel', 'interface_type': 'geometry_msgs/msg/Twist'}
    _, warnings = adapted(
        command('controller_server'),
        command('amcl'),
        command('joy_teleop', move=move, horn={'topic_name': 'horn'}),
        command('twist_mux', 'cmd_vel_out:=drive', package='twist_mux', topics=inputs),
        settings=f'topics: {{cmd_vel: {base}}}',
    )
    expected = [f'the velocities of {name} end at /a/drive' for name in bypasses]
    assert [warning.partition(',')[0] for warning in warnings] == expected


@pytest.mark.parametrize(
    ('programs', 'namespace', 'error'),
    [
        ('amcl component_container', '/a', 'starts no controller_server'),
        ('controller_server amcl amcl', '/a', 'start amcl 2 times'),
        ('controller_server', '/b', 'starts /b/controller_server, but .* namespace /a'),
        ('controller_server velocity_smoother', '/a', 'reads /a/cmd_vel, which is the output'),
        ('controller_server', '/a', 'initial_pose cannot be set, since no AMCL'),
    ],
)
def test_a_nav2_that_cannot_work_is_refused(programs, namespace, error):
    commands = [command(program, namespace=namespace) for program in programs.split()]
    with pytest.raises(ValueError, match=error):
        adapted(*commands, initial_pose='1,2,3')


def test_nodes_follow_their_parameters_into_the_namespace():
    (moved,) = adaptation().in_namespace([command('amcl', namespace='/', alpha1=0.4)])
    assert (moved.nodes[0].full_name, moved.nodes[0].parameters) == ('/a/amcl', {'alpha1': 0.4})
    unaware = NodeCommandLine(['amcl', '--ros-args', '-p', 'amcl:alpha1:=0.4'])
    assert adaptation().in_namespace([unaware]) == [unaware]


@pytest.mark.parametrize(('pose', 'stays'), [('', True), ('1,2,3', False)])
def test_a_pose_in_the_parameters_is_switched_off_or_reported(pose, stays):
    amcl = command('amcl', set_initial_pose=True)
    nodes, warnings = adapted(command('controller_server'), amcl, initial_pose=pose)
    assert nodes['amcl'].parameters['set_initial_pose'] is stays
    assert any('after each restart' in warning for warning in warnings) is stays


@pytest.mark.parametrize(('used', 'count'), [(0.4, 0), (0.2, 1)])
def test_an_ignored_parameter_file_is_reported(used, count):
    Path('own.yaml').write_text('amcl: {ros__parameters: {alpha1: 0.4, map_topic: $(var map)}}')
    assert len(ignored_file_warnings('own.yaml', command('amcl', alpha1=used).nodes, '/a')) == count


@pytest.mark.parametrize('text', ['bay 1', '1, 2,0.5'])
def test_initial_pose_is_a_location_or_three_numbers(text):
    assert initial_pose_from(text, LOCATIONS) == (1.0, 2.0, 0.5)


@pytest.mark.parametrize('text', ['bay', '1,2', '1,2,nan', 'shelf'])
def test_an_invalid_initial_pose_is_explained(text):
    expected = 'no heading.*3.0,4.0,YAW' if text == 'shelf' else 'locations are: bay 1, shelf'
    with pytest.raises(ValueError, match=expected):
        initial_pose_from(text, LOCATIONS)


@pytest.mark.slow
@pytest.mark.usefixtures('ros_environment')
def test_rcl_prefers_the_changes_to_the_original_arguments():
    server = command('controller_server', 'cmd_vel:=/cmd_vel', failure_tolerance=5.0)
    adapted(server)
    context = rclpy.Context()
    rclpy.init(context=context)
    try:
        words = server.written(Path('changes.yaml'))
        node = rclpy.create_node('controller_server', context=context, cli_args=words)
        assert node.resolve_topic_name('cmd_vel') == '/a/cmd_vel_in'
        assert node.declare_parameter('failure_tolerance', 0.0).value == 0.3
    finally:
        context.shutdown()
