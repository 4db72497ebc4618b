"""`swarm init --from-robot` on snapshots, which follow the bringups of the vendors."""

from __future__ import annotations

from dataclasses import replace
import os
from pathlib import Path
import re

import numpy as np
import pytest
import yaml

from swarm_consensus.cli.main import main
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.fleet.site.graph.map_file import read_map_cells
from swarm_consensus.features.fleet.site.shape import RobotShape
from swarm_consensus.operations.setup.from_robot import reader
from swarm_consensus.operations.setup.from_robot.nav2_values import READ_NODES, read_names
from swarm_consensus.operations.setup.from_robot.snapshot import (
    LatchedMap,
    RemoteHost,
    RobotSnapshot,
    RobotUnreadableError,
    RosGraph,
    TopicEnd,
    choose_robot,
)
from swarm_consensus.operations.setup.from_robot.survey import with_robot
from swarm_consensus.operations.setup.new_swarm import NewSwarm, swarm_yaml

# Each line has a node, `>` if it publishes or `<` if it subscribes, a topic and a type.
NAV2 = """
controller_server > cmd_vel_nav geometry_msgs/msg/TwistStamped
collision_monitor > cmd_vel geometry_msgs/msg/TwistStamped
docking_server > cmd_vel geometry_msgs/msg/TwistStamped
docking_server > dock_robot/_action/feedback nav2_msgs/action/DockRobot_FeedbackMessage
docking_server > undock_robot/_action/feedback nav2_msgs/action/UndockRobot_FeedbackMessage
local_costmap/local_costmap > local_costmap/costmap nav_msgs/msg/OccupancyGrid
map_server > map nav_msgs/msg/OccupancyGrid
amcl > tf tf2_msgs/msg/TFMessage
"""
TURTLEBOT4 = """
_do_not_use/motion_control > _do_not_use/odom nav_msgs/msg/Odometry
_do_not_use/motion_control < _do_not_use/cmd_vel geometry_msgs/msg/Twist
create3_repub < cmd_vel geometry_msgs/msg/TwistStamped
create3_repub < cmd_vel_unstamped geometry_msgs/msg/Twist
create3_repub > odom nav_msgs/msg/Odometry
create3_repub > battery_state sensor_msgs/msg/BatteryState
create3_repub > dock/_action/feedback irobot_create_msgs/action/Dock_FeedbackMessage
create3_repub > undock/_action/feedback irobot_create_msgs/action/Undock_FeedbackMessage
teleop_twist_joy_node > cmd_vel geometry_msgs/msg/TwistStamped
rplidar > scan sensor_msgs/msg/LaserScan
"""
CLEARPATH = """
twist_mux < cmd_vel geometry_msgs/msg/TwistStamped
twist_mux < joy_teleop/cmd_vel geometry_msgs/msg/TwistStamped
teleop_twist_joy_node > joy_teleop/cmd_vel geometry_msgs/msg/TwistStamped
platform < platform/cmd_vel geometry_msgs/msg/TwistStamped
platform > platform/odom nav_msgs/msg/Odometry
ekf_node > platform/odom/filtered nav_msgs/msg/Odometry
bt_navigator < platform/odom/filtered nav_msgs/msg/Odometry
battery > platform/bms/state sensor_msgs/msg/BatteryState
lidar > sensors/lidar2d_0/scan sensor_msgs/msg/LaserScan
"""
COSTMAP = {'footprint': '[]', 'robot_radius': 0.175, 'robot_base_frame': 'base_link'}
PARAMETERS = {
    'controller_server': {'controller_plugins': ['FollowPath'], 'FollowPath.vx_max': 0.5},
    'local_costmap/local_costmap': COSTMAP,
    'velocity_smoother': {'max_velocity': [0.26, 0.0, 1.0]},
}
CELLS = np.pad(np.zeros((30, 40), np.int8), 1, constant_values=100)
CELLS[0, :5] = -1
MAP = LatchedMap('/tb4/map', 'map', CELLS.shape[1], 0.1, (-1.0, 2.5), CELLS.tobytes())


def graph_of(robots: dict[str, str]) -> RosGraph:
    """Return the graph of robots by namespace. Each node is a participant of its own name."""
    ends: dict[str, list[TopicEnd]] = {'>': [], '<': []}
    for namespace, text in robots.items():
        for node, way, topic, ros_type in filter(None, map(str.split, text.splitlines())):
            ends[way].append(
                TopicEnd(f'{namespace}/{topic}', ros_type, f'{namespace}/{node}', node)
            )
    nodes = {end.node for end in ends['>'] + ends['<']}
    return RosGraph(tuple(nodes), tuple(ends['>']), tuple(ends['<']))


def snapshot(text: str = NAV2 + TURTLEBOT4, namespace: str = '/tb4', **changes) -> RobotSnapshot:
    graph = graph_of({namespace: text})
    robot = RobotSnapshot(
        domain_id=0, namespace=namespace, graph=graph, parameters=PARAMETERS, map=MAP
    )
    return replace(robot, **changes)


def surveyed(robot: RobotSnapshot, environ=None, robots=1, **choices) -> tuple[dict, str]:
    """Return the content of swarm.yaml, and the report with single spaces."""
    new = NewSwarm('depot', robots, network=True, nav2=True, **choices)
    new, report = with_robot(new, robot, Path('swarm.yaml'), environ or {})
    return yaml.safe_load(swarm_yaml(new)), re.sub(' +', ' ', '\n'.join(report.lines()))


@pytest.fixture(autouse=True)
def init(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.chdir(tmp_path)

    def run(robot: RobotSnapshot, *options: str) -> int:
        monkeypatch.setattr(reader, 'read_robot', lambda *_, with_map: robot)
        return main(['init', '--from-robot', *options])

    return run


def test_turtlebot4_keeps_its_names_and_docks_with_the_create3() -> None:
    file, report = surveyed(snapshot(), {'RMW_IMPLEMENTATION': 'rmw_fastrtps_cpp'})
    assert file['robots'] == ['tb4'] and 'topics' not in file
    assert (file['network']['domain_id'], file['network']['middleware']) == (0, 'rmw_fastrtps_cpp')
    assert file['network']['graph_interface'] == 'usb0'
    assert file['velocity_gate'] == {'message': 'twist_stamped'}
    assert file['worker']['docking'] == 'works'
    assert file['worker']['works'][1] == 'undock=action:undock:irobot_create_msgs/action/Undock'
    assert 'speed 0.26 m/s max_velocity[0] of velocity_smoother' in report
    assert re.findall(r'warning: (\S+)', report) == ['/tb4/teleop_twist_joy_node']


def test_clearpath_gets_its_topics_its_footprint_and_a_warning_about_the_multiplexer() -> None:
    footprint = '[[0.5, 0.3], [0.5, -0.3], [-0.5, -0.3], [-0.5, 0.3]]'
    costmap = COSTMAP | {'footprint': footprint, 'robot_base_frame': 'chassis'}
    parameters = PARAMETERS | {'local_costmap/local_costmap': costmap}
    file, report = surveyed(snapshot(NAV2 + CLEARPATH, '/a200', parameters=parameters))
    assert file['topics'] == {
        'odom': 'platform/odom/filtered',
        'scan': 'sensors/lidar2d_0/scan',
        'battery_state': 'platform/bms/state',
    }
    assert file['site']['footprint'] == footprint
    assert (file['worker']['docking'], file['worker']['base_frame']) == ('nav2', 'chassis')
    assert '/a200/twist_mux also takes velocities from /a200/joy_teleop/cmd_vel' in report


def test_velocity_topic_is_the_output_of_nav2() -> None:
    file, _ = surveyed(
        snapshot(
            'controller_server > wheels/speed geometry_msgs/msg/Twist\n'
            'base < wheels/speed geometry_msgs/msg/Twist'
        )
    )
    assert file['topics'] == {'cmd_vel': 'wheels/speed'}
    assert file['velocity_gate']['message'] == 'twist'


@pytest.mark.parametrize(
    ('name', 'value', 'speed_mps'),
    [
        ('max_vel_x', 0.22, 0.22),
        ('desired_linear_vel', 0.4, 0.26),
        ('primary_controller.vx_max', 0.2000000029, 0.2),
        ('vx_max', float('nan'), 0.26),
        ('vx_max', 0.0, 0.26),
    ],
)
def test_speed_is_the_lowest_valid_limit(name, value, speed_mps) -> None:
    server = {'controller_plugins': ['Path'], f'Path.{name}': value}
    assert read_names([*server, 'Path.critics']) == list(server)
    file, _ = surveyed(snapshot(parameters=PARAMETERS | {'controller_server': server}))
    assert file['worker']['speed'] == speed_mps


def test_missing_values_are_listed_as_assumed() -> None:
    silent = dict.fromkeys(READ_NODES, 'no response')
    robot = snapshot('base < cmd_vel geometry_msgs/msg/Twist', parameters=silent, map='no map')
    file, report = surveyed(robot)
    assumed = report.partition('assumed instead:')[2]
    assert 'speed 0.5 m/s controller_server: no response' in assumed
    for label in ('map', 'size', 'odom', 'scan', 'battery_state', 'tf', 'docking'):
        assert f'\n {label} ' in assumed
    assert 'site' not in file


def test_robot_without_a_namespace_gets_absolute_names_and_several_get_a_warning() -> None:
    file, report = surveyed(snapshot(namespace=''))
    assert file['robots'] == ['robot_1'] and 'without namespaces' not in report
    keys = ('odom', 'scan', 'battery_state', 'cmd_vel', 'cmd_vel_in_aux', 'tf', 'tf_static')
    assert file['topics'] == {key: f'/{key}' for key in keys}
    assert file['worker']['works'][0].startswith('dock=action:/dock:')
    assert 'without namespaces in one domain' in surveyed(snapshot(namespace=''), robots=2)[1]


def test_topics_of_another_robot_are_not_taken() -> None:
    graph = graph_of({'': NAV2, '/a200': NAV2 + CLEARPATH})
    assert 'a200' not in surveyed(snapshot(namespace='', graph=graph))[1]


def test_two_robots_in_one_namespace_get_a_warning() -> None:
    graph = snapshot().graph
    _, report = surveyed(snapshot(graph=replace(graph, nodes=2 * graph.nodes)))
    assert '2 nodes are named /tb4/controller_server' in report


def test_unfinished_discovery_gets_a_warning() -> None:
    assert 'longer --timeout' in surveyed(snapshot(is_settled=False))[1]


def test_one_of_several_robots_must_be_chosen() -> None:
    assert choose_robot(graph_of({'/a200': CLEARPATH}), None, 7) == '/a200'
    graph = graph_of({'': NAV2 + TURTLEBOT4, '/a200': NAV2 + CLEARPATH})
    assert choose_robot(graph, '', 7) == ''
    for wanted in (None, '/other'):
        with pytest.raises(RobotUnreadableError, match=r'with --namespace / or --namespace /a200$'):
            choose_robot(graph, wanted, 7)


@pytest.mark.parametrize(
    ('robots', 'written'),
    [
        (2, ['tb4', 'robot_2']),
        (('tb3', 'tb4'), ['tb3', 'tb4']),
        (('ant', 'bee'), [{'name': 'ant', 'namespace': '/tb4'}, {'name': 'bee'}]),
    ],
)
def test_robot_keeps_its_namespace_among_the_chosen_names(robots, written) -> None:
    assert surveyed(snapshot(), robots=robots)[0]['robots'] == written


def test_options_replace_the_values_of_the_robot() -> None:
    site = surveyed(snapshot(), map='mine.yaml', shape=RobotShape(0.3))[0]['site']
    assert (site['map'], site['robot_radius']) == ('mine.yaml', 0.3)


@pytest.mark.parametrize(
    ('participants', 'is_internal', 'interface'),
    [
        (['platform'], True, 'eth1'),
        (['platform'], False, None),
        (['platform', 'controller_server', 'collision_monitor', 'docking_server'], True, None),
    ],
)
def test_graph_gets_only_an_interface_inside_the_robot(
    participants, is_internal, interface
) -> None:
    remote = dict.fromkeys(participants, RemoteHost('192.0.2.2', 'eth1', is_internal))
    file, report = surveyed(snapshot(NAV2 + CLEARPATH, remote=remote))
    assert file['network'].get('graph_interface') == interface
    assert ('warning: drivers of the robot run on 192.0.2.2' in report) == (interface is None)


@pytest.mark.parametrize('variable', ['ROS_DISCOVERY_SERVER', 'ROS_STATIC_PEERS'])
def test_discovery_settings_that_may_leave_the_robot_get_a_warning(variable) -> None:
    _, report = surveyed(snapshot(), {variable: '192.0.2.7'})
    assert re.search(f'warning: .*{variable}.* on loopback and usb0', report)


@pytest.mark.slow
@pytest.mark.parametrize('namespace', ['', '/tb4', '/hall/tb4'])
def test_file_passes_check_and_the_map_overwrites_nothing(init, capsys, namespace) -> None:
    Path('map.pgm').write_text('mine')
    assert init(snapshot(namespace=namespace), '--hosts', '127.0.0.1,127.0.0.2') == 0
    printed = capsys.readouterr().out
    assert 'map_2.yaml map_2.pgm keys/' in printed and 'nav2_robot.launch.py' in printed
    assert main(['check', 'swarm.yaml']) == 0
    assert load_swarm('swarm.yaml').robots[0].namespace == (namespace or '/robot_1')
    saved = read_map_cells(Path('map_2.yaml'))
    assert (saved.cells == CELLS).all() and saved.origin == (-1.0, 2.5, 0.0)
    assert Path('map.pgm').read_text() == 'mine'


@pytest.mark.parametrize(
    'options', [['--timeout', 'inf'], ['--robots', '0'], ['--robots', '2', '--hosts', 'localhost']]
)
def test_refused_options_leave_no_map(init, options) -> None:
    assert init(snapshot(), 'depot', *options) == 2
    assert not os.listdir()


def test_invalid_domain_and_stray_options_are_refused(init, monkeypatch, capsys) -> None:
    monkeypatch.setenv('ROS_DOMAIN_ID', 'seven')
    assert init(snapshot()) == main(['init', '--namespace', 'tb4']) == 2
    errors = capsys.readouterr().err
    assert 'ROS_DOMAIN_ID is "seven"' in errors and '--namespace needs --from-robot' in errors
