"""A robot under `ros2 launch` that gets a new IP address."""

from __future__ import annotations

import pytest
from swarm_testing.new_address import check_new_address

pytest.importorskip('ros2launch', reason='ros2 launch comes only with a ROS 2 installation')


def test_a_launched_robot_comes_back_and_stays_stopped(processes, tmp_path, repository):
    def launcher(file, robot):
        launch_file = str(repository / 'launch' / 'swarm.launch.py')
        arguments = [f'swarm_file:={file}', f'robots:={robot}', 'respawn:=false']
        return ['ros2', 'launch', '--noninteractive', launch_file, *arguments]

    check_new_address(processes, tmp_path, launcher, fixed_address=False)
