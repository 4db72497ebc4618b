"""A process starts under a supervisor that sets no HOME, or reports which variable to set."""

from __future__ import annotations

import os
import pwd

import pytest

from swarm_consensus.core.ros.context import make_context
from swarm_consensus.core.ros.processes.ros_home import NoLogFolderError, use_home


@pytest.mark.parametrize('given', [{}, {'HOME': ''}])
def test_missing_home_defaults_to_user_home_directory(given: dict[str, str]) -> None:
    use_home(given)
    assert given == {'HOME': pwd.getpwuid(os.getuid()).pw_dir}


def test_existing_home_variable_is_kept() -> None:
    given = {'HOME': '/elsewhere'}
    use_home(given)
    assert given == {'HOME': '/elsewhere'}


def test_unusable_log_directory_error_names_variable_to_set(
    ros_environment: dict[str, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv('ROS_LOG_DIR', '/proc/no/logs')
    with pytest.raises(NoLogFolderError, match='set ROS_LOG_DIR to one that .*/proc/no/logs'):
        make_context()
