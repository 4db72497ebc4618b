"""The launch files inside a user's launch file. `launch-prefix` replaces each node by `echo`."""

import re
import subprocess

import pytest
from swarm_testing.patience import WAIT_S

pytest.importorskip('ros2launch', reason='ros2 launch comes only with a ROS 2 installation')


@pytest.fixture
def launch(tmp_path, repository, ros_environment):
    """Return a function that runs XML, and returns the namespaces of the robots and the output."""
    (tmp_path / 'swarm.yaml').write_text('swarm: s\nrobots: [a, b, c]\nstorage: {folder: state}\n')

    def run(*entities):
        parent = tmp_path / 'parent.launch.xml'
        parent.write_text(f'<launch>{"".join(entities)}</launch>'.replace('@', str(repository)))
        done = subprocess.run(
            ['ros2', 'launch', parent, 'launch-prefix:=echo', 'respawn:=False'],
            env=ros_environment | {'HOME': str(tmp_path)},
            capture_output=True,
            text=True,
            timeout=WAIT_S,
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return sorted(re.findall(r'__ns:=(\S+)', done.stdout)), done.stdout

    return run


def include(file, **arguments):
    given = ''.join(f'<arg name="{name}" value="{text}"/>' for name, text in arguments.items())
    return f'<include file="@/launch/{file}.launch.py">{given}</include>'


FILE = '<arg name="swarm_file" default="~/swarm.yaml"/>'


def test_parent_launch_file_may_use_other_value_spellings_and_push_a_namespace(launch):
    started, output = launch(
        FILE,
        '<arg name="use_sim_time" default="False"/><arg name="log_level" default="INFO"/>',
        '<push_ros_namespace namespace="base"/>',
        include('robot', robot='a'),
    )
    assert started == ['/a']
    assert 'a.consensus_node:=info' in output
    assert 'the pushed namespace /base does not apply to a' in output


def test_repeated_includes_start_each_robot_once(launch):
    started, output = launch(
        FILE,
        include('robot', robot='a'),
        include('swarm', robots='b'),
        include('swarm', robots='b,c'),
    )
    assert started == ['/a', '/b', '/c']
    assert 'ignoring robot:=a' in output
    assert 'not starting b again' in output


def test_launch_defaults_do_not_leak_into_the_parent_file(launch):
    own = '<arg name="log_level" default="own"/><log message="level $(var log_level)"/>'
    assert 'level own' in launch(FILE, include('robot', robot='a'), own)[1]


def test_misspelt_swarm_file_starts_the_example_with_a_warning(launch):
    started, output = launch(include('robot', robot='robot_1', swarmfile='~/swarm.yaml'))
    assert started == ['/robot_1']
    assert 'Is "swarmfile" a misspelling' in output
