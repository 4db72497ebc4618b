"""The ROS log files of nodes are bounded, and clients leave none."""

from __future__ import annotations

import fcntl
import os
from pathlib import Path
import subprocess
import sys

import pytest
from swarm_testing.patience import WAIT_S

from swarm_consensus.core.ros import node_log

NODE = """
import os, pathlib, time, rclpy.logging
from swarm_consensus.core.ros import node_log
from swarm_consensus.core.ros.executor import init_ros_for_node
node_log.BYTES_MAX, node_log.ROTATE_PERIOD_S = 1000, 0.01
logs = os.environ['ROS_LOG_DIR']
init_ros_for_node(['node', '--ros-args', '--disable-stdout-logs'])
assert os.environ['ROS_LOG_DIR'] == logs
log = rclpy.logging.get_logger('node').error
"""
LONG_RUN = """
log('x' * 5000)
while not any(pathlib.Path(logs).glob('*/*/*.log.1')):
    time.sleep(0.01)
log('the last line')
rclpy.shutdown()
"""
CLIENT = """
import os, rclpy.logging
from swarm_consensus.core.ros.context import make_context
context = make_context()
assert not os.path.exists(os.environ['ROS_LOG_DIR'])
rclpy.init()
rclpy.logging.get_logger('user').error('a line of the user')
"""


def run(script: str, logs: Path) -> str:
    done = subprocess.run(
        [sys.executable, '-c', script],
        env=os.environ | {'ROS_LOG_DIR': str(logs)},
        capture_output=True,
        text=True,
        timeout=WAIT_S,
    )
    assert done.returncode == 0, done.stderr
    return done.stderr


@pytest.mark.usefixtures('ros_environment')
def test_log_of_a_running_node_is_rotated(tmp_path: Path) -> None:
    run(NODE + LONG_RUN, tmp_path)
    newer, older = sorted(tmp_path.glob('swarm-nodes/*/*'))
    assert 'the last line' in newer.read_text() and newer.stat().st_size < 200
    assert older.stat().st_size <= 1000
    assert not list(tmp_path.glob('*.log'))


@pytest.mark.usefixtures('ros_environment')
def test_node_starts_without_a_log_directory(tmp_path: Path) -> None:
    (tmp_path / 'file').touch()
    assert 'no log file is written; set ROS_LOG_DIR' in run(NODE, tmp_path / 'file')


@pytest.mark.usefixtures('ros_environment')
def test_client_leaves_no_log_and_its_program_keeps_its_own(tmp_path: Path) -> None:
    run(CLIENT, tmp_path / 'own')
    (own,) = (tmp_path / 'own').iterdir()
    assert 'a line of the user' in own.read_text()


@pytest.mark.parametrize(('size', 'kept'), [(0, node_log.ENDED_MAX), (1_900_000, 10)])
def test_start_deletes_only_the_oldest_logs_of_ended_nodes(tmp_path, monkeypatch, size, kept):
    monkeypatch.setenv('ROS_LOG_DIR', str(tmp_path))
    folders = [tmp_path / f'swarm-nodes/20270101T000000.000000Z-{pid}' for pid in range(120)]
    others = [tmp_path / 'nav2', tmp_path / 'swarm-nodes/saved']
    for day, folder in enumerate([*others, *folders]):
        folder.mkdir(parents=True)
        (folder / 'python.log').touch()
        os.truncate(folder / 'python.log', size)
        for path in (folder, folder / 'python.log'):
            os.utime(path, (day * 86_400, day * 86_400))
    running = os.open(folders[0], os.O_RDONLY)
    fcntl.flock(running, fcntl.LOCK_SH)
    with node_log.bounded_log():
        os.close(running)
    assert [each for each in folders if each.exists()] == [folders[0], *folders[-kept:]]
    assert all((each / 'python.log').exists() for each in others)
