"""The launch files for Nav2 remap its outputs to the gate, but not its internal topics."""

from __future__ import annotations

from pathlib import Path
import runpy
import shutil

import pytest
import rclpy

pytest.importorskip('launch_ros', reason='launch_ros comes only with a ROS 2 installation')

from launch import LaunchDescription, LaunchService
from launch.actions import IncludeLaunchDescription, RegisterEventHandler
from launch.event_handlers import OnProcessStart
from launch.launch_description_sources import PythonLaunchDescriptionSource

TOPICS = {
    'controller_server': '/robot_1/cmd_vel_nav',
    'collision_monitor': '/robot_1/cmd_vel_in',
    'docking_server': '/robot_1/cmd_vel_in',
    'following_server': '/robot_1/cmd_vel_in',
}
BRINGUP = f"""\
from launch import LaunchDescription
from launch.conditions import IfCondition
from launch.substitutions import LaunchConfiguration as Value
from launch_ros.actions import Node, PushROSNamespace

def generate_launch_description():
    own = {{'controller_server': [('cmd_vel', 'cmd_vel_nav')]}}
    push = PushROSNamespace(Value('namespace'), condition=IfCondition(Value('use_namespace')))
    nodes = [Node(executable='true', name=n, remappings=own.get(n)) for n in {list(TOPICS)}]
    return LaunchDescription([push, *nodes])
"""


@pytest.mark.usefixtures('ros_environment')
def test_only_the_publishers_to_the_base_are_remapped(repository: Path, tmp_path: Path) -> None:
    bringup = tmp_path / 'bringup.launch.py'
    bringup.write_text(BRINGUP)
    commands: list[list[str]] = []
    started = OnProcessStart(on_start=lambda event, _: commands.append(event.cmd))
    example = IncludeLaunchDescription(
        PythonLaunchDescriptionSource(str(repository / 'launch' / 'nav2_gated.launch.py')),
        launch_arguments={'namespace': 'robot_1', 'bringup': str(bringup)}.items(),
    )
    service = LaunchService(noninteractive=True)
    service.include_launch_description(LaunchDescription([RegisterEventHandler(started), example]))
    assert service.run() == 0
    found = {}
    context = rclpy.Context()
    rclpy.init(context=context)
    for command in commands:
        node = rclpy.create_node('unnamed', context=context, cli_args=command[1:])
        found[node.get_name()] = node.resolve_topic_name('cmd_vel')
        node.destroy_node()
    context.shutdown()
    assert found == TOPICS


def test_launch_starts_the_corrected_command_line(repository: Path, tmp_path: Path) -> None:
    program = tmp_path / 'lib' / 'nav2_collision_monitor' / 'collision_monitor'
    program.parent.mkdir(parents=True)
    program.write_text('#!/bin/sh\nfor last; do :; done\ncp "$last" "$0.yaml"\n')
    program.chmod(0o755)
    bringup = tmp_path / 'bringup.launch.py'
    node = f'executable="{program}", namespace="a", parameters=[{{"scan.topic": "/scan"}}]'
    bringup.write_text(BRINGUP.replace('push, *nodes', f'Node({node})'))
    source = PythonLaunchDescriptionSource(str(repository / 'launch' / 'nav2_gated.launch.py'))
    example = IncludeLaunchDescription(source, launch_arguments=[('bringup', str(bringup))])
    service = LaunchService(noninteractive=True)
    service.include_launch_description(LaunchDescription([example]))
    assert service.run() == 0
    assert '"/a/scan"' in program.with_suffix('.yaml').read_text()


@pytest.mark.usefixtures('ros_environment')
def test_simulated_nav2_gets_the_frames_of_its_robot(repository, tmp_path, monkeypatch) -> None:
    path = repository / 'launch' / 'nav2_sim.launch.py'
    programs = [each[:2] for each in runpy.run_path(str(path))['SERVERS']]
    index = tmp_path / 'share' / 'ament_index' / 'resource_index' / 'packages'
    index.mkdir(parents=True)
    for package, name in (*programs, ('nav2_lifecycle_manager', 'lifecycle_manager')):
        (index / package).touch()
        (tmp_path / 'lib' / package).mkdir(parents=True)
        (tmp_path / 'lib' / package / name).symlink_to(shutil.which('true'))
    monkeypatch.setenv('AMENT_PREFIX_PATH', str(tmp_path), prepend=':')
    found = {}
    context = rclpy.Context()
    rclpy.init(context=context)

    def inspect(event, _) -> None:
        node = rclpy.create_node(Path(event.cmd[0]).name, context=context, cli_args=event.cmd[1:])
        frame = node.declare_parameter('robot_base_frame', '').value
        found[node.get_name()] = (*map(node.resolve_topic_name, ('cmd_vel', '/tf')), frame)
        assert node.get_parameter('use_sim_time').value
        node.destroy_node()

    source = PythonLaunchDescriptionSource(str(path))
    example = IncludeLaunchDescription(source, launch_arguments=[('robot', 'a')])
    service = LaunchService(noninteractive=True)
    started = RegisterEventHandler(OnProcessStart(on_start=inspect))
    service.include_launch_description(LaunchDescription([started, example]))
    assert service.run() == 0
    context.shutdown()
    assert len(found) == 7
    assert found['behavior_server'] == ('/a/cmd_vel_nav', '/tf', 'a/base_link')
    assert found['collision_monitor'][0] == '/a/cmd_vel_in'
