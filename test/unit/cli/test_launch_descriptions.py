"""
The imports, arguments and processes of each launch file. No process is started.

These tests use `launch` and `launch_ros` if they are installed, and otherwise their stand-ins.
"""

from __future__ import annotations

import ast
from importlib.util import find_spec
import os
from pathlib import Path
import sys

import pytest
from swarm_testing.imports import import_statements
from swarm_testing.launch_files import ARGUMENTS
from swarm_testing.readme import readme_command

from swarm_consensus.cli.main import main
from swarm_consensus.core.ros.processes import middleware
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.ros.processes.supervision import EXIT_CONFIGURATION
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.simulation.gazebo import installation

ROOT = Path(__file__).resolve().parents[3]
FILES = {path.name.removesuffix('.launch.py'): path for path in sorted(ROOT.glob('launch/*.py'))}
NAV2_SERVERS = {
    'nav2_controller': 'controller_server',
    'nav2_planner': 'planner_server',
    'nav2_behaviors': 'behavior_server',
    'nav2_velocity_smoother': 'velocity_smoother',
    'nav2_collision_monitor': 'collision_monitor',
    'nav2_bt_navigator': 'bt_navigator',
}
LOCALIZATION = {'nav2_amcl': 'amcl', 'nav2_map_server': 'map_server'}
OTHER_PROGRAMS = NAV2_SERVERS | {
    **LOCALIZATION,
    'nav2_lifecycle_manager': 'lifecycle_manager',
    'ros_gz_bridge': 'parameter_bridge',
    'tf2_ros': 'static_transform_publisher',
}
NAV2_BRINGUP = """\
from launch import LaunchDescription
from launch.substitutions import LaunchConfiguration
from launch_ros.actions import Node

def generate_launch_description():
    given = [LaunchConfiguration(name) for name in ('namespace', 'use_namespace', 'map')]
    return LaunchDescription([Node(executable='nav2', arguments=given)])
"""
# A vendor's file, with the name of its argument for parameters, and its programs by package.
VENDOR = """\
from launch import LaunchDescription
from launch.actions import DeclareLaunchArgument, OpaqueFunction
from launch_ros.actions import Node, SetRemap

def nodes(context):
    given = context.launch_configurations
    options = dict(namespace=given['namespace'], parameters=[given['{argument}']])
    return [Node(package=p, executable=e, **options) for p, e in {programs}.items()]

def generate_launch_description():
    file = DeclareLaunchArgument('{argument}', default_value='vendor.yaml', description='')
    return LaunchDescription([file, SetRemap('imu', 'base/imu'), OpaqueFunction(function=nodes)])
"""
MAP = str(ROOT / 'worlds' / 'two_rooms' / 'map.yaml')
SWARM = """\
swarm: team
robots: [a, {name: b, namespace: fleet/b}]
network: {domain_id: 17, discovery: localhost}
consensus: {membership: open}
topics: {decision: verdict}
"""
NODE_A = '/a/consensus_node'
NODE_B = '/fleet/b/consensus_node'
EXAMPLE_NODES = {f'/robot_{number}/consensus_node' for number in (1, 2, 3)}
GAZEBO_PROCESSES = {'gazebo', '/gazebo_node', '/ros_gz_bridge'}
VIEW_NODES = {'/view_node', '/swarm_view_frame'}
CLASSIFIER = ('--model', str(ROOT / 'models' / 'objects.onnx'), '--labels', 'a,b,c,d')


def forget_launch_modules() -> None:
    for name in list(sys.modules):
        if name.partition('.')[0] in ('launch', 'launch_ros'):
            del sys.modules[name]
    support = 'swarm_consensus.cli._support'
    for name in (f'{support}.launch', f'{support}.launch_nav2', 'swarm_testing.dry_launch'):
        sys.modules.pop(name, None)
    sys.modules.pop('swarm_consensus.core.ros.patches.launch_commands', None)


@pytest.fixture(scope='module', autouse=True)
def launch_packages():
    """Make `launch` importable; the tests of other files must not see its stand-in."""
    if find_spec('launch_ros'):
        yield
        return
    # Our directory launch/ may have been imported as a namespace package.
    forget_launch_modules()
    with pytest.MonkeyPatch.context() as patch:
        patch.syspath_prepend(ROOT / 'test' / 'support' / 'launch_stand_in')
        yield
    forget_launch_modules()


@pytest.fixture(scope='module')
def other_packages(tmp_path_factory) -> Path:
    """An ament prefix with the files of other packages that the launch files look up."""
    prefix = tmp_path_factory.mktemp('prefix')
    files = {f'lib/{package}/{program}': '' for package, program in OTHER_PROGRAMS.items()}
    files['share/nav2_bringup/launch/bringup_launch.py'] = NAV2_BRINGUP
    files['bin/gz'] = '#!/bin/sh\necho 8.9.0\n'
    for package in (*OTHER_PROGRAMS, 'nav2_bringup'):
        files[f'share/ament_index/resource_index/packages/{package}'] = ''
    for name, content in files.items():
        path = prefix / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(content)
        path.chmod(0o755)
    return prefix


@pytest.fixture
def launch(other_packages, tmp_path, monkeypatch):
    """A launch in a directory with the file team.yaml, on a machine without a display."""
    from swarm_testing.dry_launch import DryLaunch

    monkeypatch.chdir(tmp_path)
    Path('team.yaml').write_text(SWARM)
    installed = os.environ.get('AMENT_PREFIX_PATH') or sys.prefix
    monkeypatch.setenv('AMENT_PREFIX_PATH', f'{other_packages}:{installed}')
    monkeypatch.setenv(installation.VARIABLE, str(other_packages))
    monkeypatch.setattr(installation.Gazebo, 'egl_environment', lambda _: {})
    monkeypatch.setattr('tempfile.tempdir', str(tmp_path))
    for name in ('HOME', 'XDG_STATE_HOME', 'ROS_LOG_DIR'):
        monkeypatch.setenv(name, str(tmp_path))
    for name in ('DISPLAY', 'WAYLAND_DISPLAY', 'ROS_DOMAIN_ID'):
        monkeypatch.delenv(name, raising=False)
    dry_launch = DryLaunch(ROOT / 'launch', monkeypatch)
    yield dry_launch
    dry_launch.shut_down()


@pytest.mark.parametrize('file', FILES)
def test_all_imports_work_including_those_in_functions(file):
    for statement in import_statements(FILES[file].read_text()):
        exec(compile(ast.Module([statement], []), FILES[file], 'exec'), {})


@pytest.mark.parametrize('file', FILES)
def test_arguments_are_declared_with_descriptions(launch, file):
    required, names = ARGUMENTS[file]
    declared = launch.arguments(file)
    assert {argument.name for argument in declared} == set(names.split())
    for argument in declared:
        assert (argument.default_value is None) == (argument.name in required.split())
        assert argument.description.endswith('.')


@pytest.mark.parametrize(
    ('file', 'arguments', 'expected'),
    [
        ('swarm', {'robots': 'b'}, {NODE_B}),
        ('swarm', {'robot': 'a', 'view': 'True'}, {NODE_A, *VIEW_NODES}),
        ('swarm', {'guests': 'scout'}, {'/scout/consensus_node'}),
        ('robot', {'robot': 'b'}, {NODE_B}),
        ('sim', {}, {'/sim_node', NODE_A, NODE_B}),
        ('gazebo', {'robots': 'a'}, {NODE_A, *GAZEBO_PROCESSES}),
    ],
)
def test_the_selected_processes_start_in_the_domain_of_the_swarm(launch, file, arguments, expected):
    started = launch.include(file, swarm_file='team.yaml', **arguments)
    assert started.keys() == expected
    assert {process.environment['ROS_DOMAIN_ID'] for process in started.values()} == {'17'}
    # Defaults do not reach later includes.
    assert launch.context.launch_configurations.keys() == {'swarm_file', *arguments}


def test_the_command_of_the_readme_starts_all_robots(launch):
    *_, file, argument = readme_command(
        'ros2 launch swarm_consensus swarm.launch.py swarm_file:=config/barrel.yaml'
    )
    name, _ = argument.split(':=')
    started = launch.include(file.removesuffix('.launch.py'), **{name: 'team.yaml'})
    assert started.keys() == {NODE_A, NODE_B}


def test_the_example_starts_without_arguments(launch):
    started = launch.include('swarm')
    assert started.keys() == EXAMPLE_NODES
    node = started['/robot_1/consensus_node']
    assert node.respawn
    assert node.values_of('--log-level') == ['robot_1.consensus_node:=info']
    assert not node.parameters.get('use_sim_time')


def test_arguments_and_remappings_reach_the_node(launch):
    arguments = {'use_sim_time': 'true', 'log_level': 'DEBUG', 'respawn': 'false'}
    node = launch.include('robot', swarm_file='team.yaml', robot='b', **arguments)[NODE_B]
    assert not node.respawn
    assert node.values_of('--log-level') == ['fleet.b.consensus_node:=debug']
    assert node.parameters['use_sim_time']
    assert node.remappings == {'decision': 'verdict'}


@pytest.mark.parametrize('file', ['sim', 'gazebo'])
def test_simulated_robots_use_the_simulated_clock_and_radio(launch, file):
    started = launch.include(file, swarm_file='team.yaml', view='true')
    assert started[NODE_A].parameters['radio'] == '/radio_links'
    assert started[NODE_A].parameters['use_sim_time']
    assert started['/view_node'].parameters['use_sim_time']


@pytest.mark.parametrize(
    ('file', 'arguments', 'robots', 'others'),
    [
        ('swarm', {}, 'ab', set()),
        ('robot', {'robot': 'b'}, 'b', set()),
        ('sim', {}, 'ab', {'/sim_node'}),
        ('gazebo', {}, 'ab', GAZEBO_PROCESSES),
    ],
)
def test_the_file_of_swarm_init_launches(launch, file, arguments, robots, others):
    assert main(['init', '--name', 'team', '--robots', 'a,b', *CLASSIFIER]) == 0
    nodes = {f'/{robot}/{kind}_node' for robot in robots for kind in ('consensus', 'inference')}
    assert launch.include(file, swarm_file='swarm.yaml', **arguments).keys() == nodes | others


def test_a_networked_robot_of_swarm_init_gets_the_settings_of_swarm_up(launch):
    assert main(['init', '--name', 'team', '--robots', 'a,b', '--network', '--nav2']) == 0
    started = launch.include('robot', swarm_file='swarm.yaml', robot='a')
    assert started.keys() == {NODE_A, '/a/nav_worker', '/a/velocity_gate'}
    specs = {spec.full_name: spec for spec in compose(load_swarm('swarm.yaml'))}
    for name, node in started.items():
        spec = specs[name]
        assert node.command[0].endswith(f'/lib/swarm_consensus/{spec.executable}')
        assert node.parameters == {
            key: value for key, value in spec.parameters.items() if value != []
        }
        assert node.environment.items() >= spec.environment.items()
        for variable, content in spec.files.items():
            assert Path(node.environment[variable]).read_text() == content


def test_a_station_starts_with_the_key_of_swarm_init(launch):
    assert main(['init', '--name', 'team', '--network']) == 0
    started = launch.include('station', swarm_file='swarm.yaml', view='true')
    assert started.keys() == {'/station_node', *VIEW_NODES}
    parameters = started['/station_node'].parameters
    assert parameters['swarm_file'] == str(Path('swarm.yaml').resolve())
    assert parameters['name'] == 'operator'
    assert len({process.environment['ROS_DOMAIN_ID'] for process in started.values()}) == 1


def test_nodes_that_share_a_process_start_as_one(launch):
    assert main(['init', '--name', 'team', '--robots', 'a', *CLASSIFIER]) == 0
    with open('swarm.yaml', 'a') as file:
        file.write('processes: {shared: true}\n')
    (host,) = launch.include('swarm', swarm_file='swarm.yaml').values()
    assert host.name == NODE_A
    assert host.command[:3] == [
        sys.executable,
        '-m',
        'swarm_consensus.core.ros.node.shared_process',
    ]


def test_a_second_include_does_not_start_a_robot_again(launch):
    launch.include('robot', swarm_file='team.yaml', robot='a')
    assert launch.include('swarm', robots='a,b').keys() == {NODE_B}


def test_invalid_parameters_abort_the_launch(launch):
    Path('team.yaml').write_text(SWARM.replace('membership: open', 'probe_timeout: 0.3'))
    with pytest.raises(SwarmFileError, match=r'team\.yaml:4: a/consensus_node'):
        launch.include('swarm', swarm_file='team.yaml')


def test_only_a_misconfigured_node_is_kept_from_respawning(launch):
    started = launch.include('swarm', swarm_file='team.yaml')
    assert not launch.exit(started[NODE_A], 1)
    (stop,) = launch.exit(started[NODE_A], EXIT_CONFIGURATION)
    assert [name for name, node in started.items() if stop.process_matcher(node.action)] == [NODE_A]


def test_parameter_files_are_removed_at_shutdown(launch):
    (file,) = launch.include('swarm', swarm_file='team.yaml')[NODE_A].values_of('--params-file')
    assert Path(file).exists()
    launch.shut_down()
    assert not Path(file).parent.exists()


def test_gazebo_runs_the_search_by_default_and_ends_with_it(launch):
    started = launch.include('gazebo')
    assert started.keys() >= {'search', *GAZEBO_PROCESSES, *EXAMPLE_NODES}
    assert [event.reason for event in launch.exit(started['search'], 0)] == ['search has ended']
    with pytest.raises(RuntimeError, match='gazebo failed with exit code 1'):
        launch.exit(started['gazebo'], 1)


def test_gazebo_runs_the_example_with_the_files_of_the_user(launch):
    Path('hall.sdf').write_text('<sdf version="1.9"><world name="hall"/></sdf>')
    robot = (ROOT / 'models' / 'swarm_robot' / 'model.sdf').read_text()
    Path('robot.sdf').write_text(robot.replace('lidar_housing', 'own_housing'))
    bridge = (ROOT / 'launch' / 'gazebo_bridge.yaml').read_text()
    Path('bridge.yaml').write_text(bridge.replace('scan', 'own_scan'))
    started = launch.include('gazebo', world='hall.sdf', model='robot.sdf', bridge='bridge.yaml')
    assert started.keys() == GAZEBO_PROCESSES | EXAMPLE_NODES
    world = Path(started['gazebo'].command[-1])
    assert 'name="hall"' in world.read_text()
    assert 'own_housing' in world.with_name('robot_1.sdf').read_text()
    assert 'own_scan' in Path(started['/ros_gz_bridge'].parameters['config_file']).read_text()


def test_gazebo_adds_workers_for_tasks(launch):
    started = launch.include('gazebo', swarm_file='team.yaml', tasks='true')
    assert started.keys() >= {'tasks', '/a/nav_worker'}
    assert 'detection' in {process.parameters.get('task') for process in started.values()}


@pytest.mark.parametrize(('arguments', 'has_window'), [({}, True), ({'headless': 'true'}, False)])
def test_gazebo_opens_a_window_unless_headless(launch, monkeypatch, arguments, has_window):
    monkeypatch.setenv('DISPLAY', ':0')
    started = launch.include('gazebo', swarm_file='team.yaml', map_frame='site', **arguments)
    assert ('gazebo_gui' in started) == has_window
    assert started['/gazebo_node'].parameters['map_frame'] == 'site'


@pytest.mark.parametrize(('namespace', 'use_namespace'), [('a', 'True'), ('', 'False')])
def test_gated_nav2_gets_its_arguments_and_sends_to_the_gate(
    launch, tmp_path, namespace, use_namespace
):
    (nav2,) = launch.include('nav2_gated', namespace=namespace, map='~/map.yaml').values()
    assert nav2.command[1:4] == [namespace, use_namespace, str(tmp_path / 'map.yaml')]
    assert nav2.remappings == {
        'collision_monitor:cmd_vel': 'cmd_vel_in',
        'docking_server:cmd_vel': 'cmd_vel_in',
        'following_server:cmd_vel': 'cmd_vel_in',
        'collision_monitor:/local_costmap/published_footprint': 'local_costmap/published_footprint',
    }
    assert launch.context.launch_configurations.keys() == {'namespace', 'map'}


def test_simulated_nav2_uses_the_frames_of_its_robot_and_sends_to_the_gate(launch):
    servers = launch.include('nav2_sim', robot='a')
    manager = servers.pop('/a/lifecycle_manager_navigation')
    assert list(manager.parameters['node_names']) == list(NAV2_SERVERS.values())
    assert {name: server.remappings.get('cmd_vel') for name, server in servers.items()} == {
        '/a/controller_server': 'cmd_vel_nav',
        '/a/planner_server': None,
        '/a/behavior_server': 'cmd_vel_nav',
        '/a/velocity_smoother': 'cmd_vel_nav',
        '/a/collision_monitor': 'cmd_vel_in',
        '/a/bt_navigator': None,
    }
    assert servers['/a/bt_navigator'].parameters['robot_base_frame'] == 'a/base_link'
    assert all(node.parameters['use_sim_time'] for node in (manager, *servers.values()))


@pytest.mark.parametrize('file', ['nav2_gated', 'nav2_sim'])
@pytest.mark.parametrize('swarm_file', ['', 'team.yaml'])
def test_a_separate_nav2_stays_on_this_machine(launch, monkeypatch, file, swarm_file):
    for name in middleware.FASTDDS_PROFILES:
        monkeypatch.delenv(name, raising=False)
    started = launch.include(file, robot='a', map='map.yaml', swarm_file=swarm_file)
    assert started
    for process in started.values():
        variables = process.environment
        (profile,) = {variables[x] for x in middleware.FASTDDS_PROFILES if x in variables}
        assert '<interfaceWhiteList><address>127.0.0.1</address></' in Path(profile).read_text()
        assert variables['ROS_AUTOMATIC_DISCOVERY_RANGE'] == 'SYSTEM_DEFAULT'
        assert not swarm_file or variables['ROS_DOMAIN_ID'] == '17'


def test_a_separate_nav2_keeps_the_profile_of_the_shell(launch, monkeypatch):
    monkeypatch.setenv(middleware.FASTDDS_PROFILES[0], 'cabled.xml')
    for process in launch.include('nav2_sim', robot='a').values():
        assert process.environment[middleware.FASTDDS_PROFILES[0]] == 'cabled.xml'


@pytest.fixture
def vendor(launch) -> dict[str, str]:
    """The arguments of nav2_robot.launch.py for a robot with two launch files."""
    controller = {'nav2_controller': 'controller_server', 'nav2_bt_navigator': 'bt_navigator'}
    Path('nav.py').write_text(VENDOR.format(argument='params_file', programs=controller))
    Path('amcl.py').write_text(VENDOR.format(argument='params', programs=LOCALIZATION))
    Path('vendor.yaml').write_text('/**/bt_navigator: {ros__parameters: {odom_topic: /odom}}')
    Path('own.yaml').write_text('/**: {ros__parameters: {alpha1: 0.4}}')
    site = f'site: {{map: {MAP}, locations: {{bay: [3.0, 2.5, 1.0]}}}}\n'
    Path('gated.yaml').write_text(SWARM + site + 'velocity_gate: {enabled: true}\n')
    files = {'bringup': 'nav.py', 'localization_bringup': '~/amcl.py'}
    return {'swarm_file': 'gated.yaml', 'robot': 'b', **files}


def test_one_include_starts_an_adapted_nav2_and_the_robot_in_one_domain(launch, vendor):
    started = launch.include('nav2_robot', initial_pose='bay', **vendor)
    assert started.keys() >= {NODE_B, '/fleet/b/velocity_gate'}
    assert NODE_A not in started
    assert {process.environment['ROS_DOMAIN_ID'] for process in started.values()} == {'17'}
    assert started['/fleet/b/controller_server'].remappings == {
        '/fleet/b/cmd_vel': '/fleet/b/cmd_vel_in',
        'imu': 'base/imu',
    }
    assert started['/fleet/b/bt_navigator'].parameters == {'odom_topic': '/fleet/b/odom'}
    assert started['/fleet/b/map_server'].parameters == {'yaml_filename': MAP}
    assert started['/fleet/b/amcl'].parameters['alpha1'] == 0.05
    assert started['initial_pose'].command[-4:] == ['map', '3.0', '2.5', '1.0']
    assert not started['initial_pose'].respawn
    # Nothing of the vendor's reaches our nodes, and nothing of ours reaches later includes.
    assert 'imu' not in started[NODE_B].remappings
    assert 'ROS_DOMAIN_ID' not in os.environ
    assert launch.context.launch_configurations.keys() == {'initial_pose', *vendor}


@pytest.mark.parametrize(
    ('argument', 'expected'),
    [
        ('params_file', {'controller_server', 'bt_navigator'}),
        ('localization_params_file', {'amcl', 'map_server'}),
    ],
)
def test_each_launch_file_gets_only_its_own_parameters(launch, vendor, argument, expected):
    started = launch.include('nav2_robot', **vendor, **{argument: 'own.yaml'})
    readers = [name for name, node in started.items() if node.parameters.get('alpha1') == 0.4]
    assert {name.removeprefix('/fleet/b/') for name in readers} == expected


@pytest.mark.parametrize(
    ('arguments', 'error'),
    [
        ({'swarm_file': 'team.yaml'}, 'b has no velocity gate'),
        ({'params_file': 'typo.yaml'}, 'params_file:=typo.yaml is not a file'),
        ({'initial_pose': 'dock'}, 'The locations are: bay'),
        ({'localization_bringup': 'nav.py'}, 'start controller_server 2 times'),
        ({'log_level': 'loud'}, 'log_level is "loud"'),
    ],
)
def test_an_error_in_the_include_starts_no_node(launch, vendor, arguments, error):
    with pytest.raises(ValueError, match=error):
        launch.include('nav2_robot', **vendor | arguments)
    assert all(process.command == ['true'] for process in launch.processes())


@pytest.mark.parametrize('file', ['nav2_gated', 'nav2_sim'])
def test_the_released_nav2_files_correct_topics(launch, vendor, file):
    started = launch.include(file, namespace='a', params_file='vendor.yaml', **vendor)
    assert started['/a/bt_navigator'].parameters == {'odom_topic': '/a/odom'}
