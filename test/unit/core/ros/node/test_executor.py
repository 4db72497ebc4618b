"""A process starts under a supervisor that sets no HOME."""

from __future__ import annotations

import os
import pwd

import pytest

from swarm_consensus.core.ros.processes.ros_home import use_home


@pytest.mark.parametrize('given', [{}, {'HOME': ''}])
def test_missing_home_defaults_to_user_home_directory(given: dict[str, str]) -> None:
    use_home(given)
    assert given == {'HOME': pwd.getpwuid(os.getuid()).pw_dir}


def test_existing_home_variable_is_kept() -> None:
    given = {'HOME': '/elsewhere'}
    use_home(given)
    assert given == {'HOME': '/elsewhere'}
