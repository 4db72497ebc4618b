"""A process starts under a supervisor that sets no HOME, or reports which variable to set."""

from __future__ import annotations

import os
import pwd

import pytest

from swarm_consensus.core.processes.ros_home import NoLogFolderError, use_home
from swarm_consensus.core.ros.context import make_context


@pytest.mark.parametrize('given', [{}, {'HOME': ''}])
def test_the_home_is_that_of_the_user_where_none_is_given(given: dict[str, str]) -> None:
    use_home(given)
    assert given == {'HOME': pwd.getpwuid(os.getuid()).pw_dir}


def test_a_home_that_is_given_stays() -> None:
    given = {'HOME': '/elsewhere'}
    use_home(given)
    assert given == {'HOME': '/elsewhere'}


def test_without_a_folder_for_logs_it_says_what_to_set(
    ros_environment: dict[str, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv('ROS_LOG_DIR', '/proc/no/logs')
    with pytest.raises(NoLogFolderError, match='set ROS_LOG_DIR to one that .*/proc/no/logs'):
        make_context()
