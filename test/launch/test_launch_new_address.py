"""A robot under `ros2 launch` that gets a new IP address."""

from __future__ import annotations

from pathlib import Path
import re

import pytest
from swarm_testing.new_address import check_new_address

pytest.importorskip('ros2launch', reason='ros2 launch comes only with a ROS 2 installation')

# Tests end a process with SIGTERM, which ends `ros2 launch` but not its nodes.
TERM_AS_INT = 'trap \'kill -INT $!\' TERM; env --default-signal=INT "$@" & wait; wait'


def test_launched_robot_rejoins_after_ip_change_and_stays_stopped(processes, tmp_path, repository):
    def launcher(file, robot):
        launch_file = str(repository / 'launch' / 'swarm.launch.py')
        arguments = [f'swarm_file:={file}', f'robots:={robot}', 'respawn:=false']
        command = ['ros2', 'launch', '--noninteractive', launch_file, *arguments]
        return ['sh', '-c', TERM_AS_INT, 'sh', *command]

    check_new_address(processes, tmp_path, launcher, fixed_address=False)
    started = re.findall(r'process started with pid \[(\d+)', processes.report())
    assert started
    assert not [pid for pid in started if Path('/proc', pid).exists()]
