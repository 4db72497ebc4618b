"""Every way to build says in one line that Humble is unsupported, and where to read on."""

from __future__ import annotations

import os
from pathlib import Path
import shutil
import subprocess
import sys

import pytest

pytestmark = pytest.mark.slow

ROOT = Path(__file__).resolve().parents[2]
LINE = 'humble is not supported: use Jazzy or later, or the container described in docs/humble.md'
BACKEND = 'import backend; backend.get_requires_for_build_wheel()'


def run(*command, cwd=ROOT, **variables):
    path = os.pathsep.join([str(Path(sys.executable).parent), os.environ['PATH']])
    environment = {'PATH': path, 'PYTHONPATH': str(ROOT / 'build_support'), **variables}
    return subprocess.run(command, cwd=cwd, env=environment, capture_output=True, text=True)


def assert_refused(result):
    assert result.returncode and result.stderr.count(LINE) == 1, result.stderr
    assert 'Traceback' not in result.stderr


def test_cmake_rejects_humble(tmp_path):
    assert_refused(run('cmake', '-S', ROOT, '-B', tmp_path, ROS_DISTRO='humble'))


@pytest.mark.parametrize('variable', ['ROS_DISTRO', 'SWARM_CONSENSUS_ROS'])
def test_pip_rejects_humble(variable):
    assert_refused(run(sys.executable, '-c', BACKEND, **{variable: 'humble'}))


def test_pip_rejects_the_python_version_of_humble():
    old = 'import sys, requirements; sys.version_info = (3, 10, 12); requirements.distribution()'
    result = run(sys.executable, '-c', old)
    assert result.returncode and 'docs/humble.md' in result.stderr


def test_jazzy_wheels_can_be_selected_on_a_humble_host():
    script = ROOT / 'build_support' / 'requirements.py'
    chosen = {'ROS_DISTRO': 'humble', 'SWARM_CONSENSUS_ROS': 'jazzy'}
    assert 'ros-jazzy-rclpy' in run(sys.executable, script, 'runtime', **chosen).stdout


def test_make_warns_when_humble_is_sourced(tmp_path):
    shutil.copy(ROOT / 'Makefile', tmp_path)
    assert_refused(run('make', 'help', 'ROS=humble', cwd=tmp_path))
    sourced = run('make', 'help', cwd=tmp_path, ROS_DISTRO='humble')
    assert sourced.returncode == 0 and LINE in sourced.stderr
    assert not run('make', 'help', cwd=tmp_path, ROS_DISTRO='jazzy').stderr


def test_containerfile_rejects_humble_in_its_first_step():
    step = (ROOT / 'Containerfile').read_text().partition('\nRUN ')[2].splitlines()[0]
    assert_refused(run('sh', '-c', step, ROS_DISTRO='humble'))
    assert run('sh', '-c', step, ROS_DISTRO='jazzy').returncode == 0
