"""The setup explains how to fix a missing prerequisite or an unusual setting."""

from __future__ import annotations

import os
from pathlib import Path
import shutil
import subprocess
import sys

import pytest

ROOT = Path(__file__).resolve().parents[2]
SUPPORT = ROOT / 'build_support'


def run(*command: object, **environment: str) -> subprocess.CompletedProcess[str]:
    """Run a program with only PATH, HOME and the given environment variables."""
    return subprocess.run(
        [str(part) for part in command],
        env={'PATH': os.environ['PATH'], 'HOME': os.environ.get('HOME', '/'), **environment},
        cwd=ROOT,
        capture_output=True,
        text=True,
    )


@pytest.fixture
def only_these_programs(tmp_path: Path):
    """Create a directory for PATH that holds only the given programs."""

    def make(**programs: str) -> str:
        folder = tmp_path / 'bin'
        folder.mkdir()
        for name, text in programs.items():
            (folder / name).write_text(f'#!/bin/sh\n{text}\n')
            (folder / name).chmod(0o755)
        return str(folder)

    return make


def test_setup_finds_a_supported_python(only_these_programs) -> None:
    path = only_these_programs(
        python3='echo "Python 3.9.2"; exit 1', **{'python3.12': f'exec {sys.executable} "$@"'}
    )
    found = run('/bin/sh', SUPPORT / 'find_python.sh', PATH=path)
    assert found.returncode == 0, found.stderr
    assert found.stdout.strip() == f'{path}/python3.12'


@pytest.mark.parametrize(('ros', 'name'), [('kilted', 'python3.14'), ('jazzy', 'python3.12')])
def test_setup_prefers_the_newest_python_except_for_jazzy(only_these_programs, ros, name) -> None:
    names = ('python3', 'python3.12', 'python3.14')
    path = only_these_programs(**dict.fromkeys(names, f'exec {sys.executable} "$@"'))
    found = run('/bin/sh', SUPPORT / 'find_python.sh', PATH=path, SWARM_CONSENSUS_ROS=ros)
    assert found.stdout.strip() == f'{path}/{name}'


def test_setup_without_a_supported_python_names_the_required_version(only_these_programs) -> None:
    path = only_these_programs(python3='echo "Python 3.9.2"; exit 1')
    found = run('/bin/sh', SUPPORT / 'find_python.sh', PATH=path)
    assert found.returncode == 1
    assert '3.11 to 3.14' in found.stderr
    assert 'Python 3.9.2' in found.stderr
    assert 'make PYTHON=' in found.stderr


def test_setup_uses_only_the_explicitly_given_python(only_these_programs) -> None:
    path = only_these_programs(
        python3=f'exec {sys.executable} "$@"', old='echo "Python 3.8.1"; exit 1'
    )
    found = run('/bin/sh', SUPPORT / 'find_python.sh', PATH=path, PYTHON='old')
    assert found.returncode == 1
    assert 'PYTHON=old' in found.stderr and 'Python 3.8.1' in found.stderr


def test_without_a_compiler_nothing_is_downloaded(only_these_programs, tmp_path: Path) -> None:
    folder = tmp_path / 'venv'
    result = run(sys.executable, '-E', SUPPORT / 'set_up.py', folder, PATH=only_these_programs())
    assert result.returncode == 1
    assert 'No C++ compiler' in result.stderr and 'apt install g++' in result.stderr
    assert not folder.exists()


def test_a_changed_launch_file_is_copied_and_nothing_is_compiled(
    only_these_programs, tmp_path: Path
) -> None:
    source, folder = tmp_path / 'source', tmp_path / 'venv'
    shutil.copytree(SUPPORT, source / 'build_support')
    (source / 'launch').mkdir()
    (source / 'launch' / 'new.launch.py').touch()
    (folder / 'bin').mkdir(parents=True)
    (folder / 'bin' / 'python').symlink_to(sys.executable)
    (folder / 'share' / 'swarm_consensus' / 'launch').mkdir(parents=True)
    (folder / 'share' / 'swarm_consensus' / 'launch' / 'old.launch.py').touch()
    program = (
        'import json, pathlib, requirements, set_up\n'
        'needed = [*requirements.build("kilted"), *requirements.runtime("kilted")]\n'
        'record = {"installed": needed, "compiled": set_up.compiled_digest()}\n'
        f'pathlib.Path({str(folder)!r}, "swarm_consensus_set_up.json").write_text(\n'
        '    json.dumps(record))\n'
    )
    support = str(source / 'build_support')
    made = run(sys.executable, '-c', program, PYTHONPATH=support)
    assert made.returncode == 0, made.stderr
    # Any compilation fails here because there is no compiler.
    path = only_these_programs()
    result = run(sys.executable, '-E', source / 'build_support' / 'set_up.py', folder, PATH=path)
    assert result.returncode == 0, result.stderr
    copied = folder / 'share' / 'swarm_consensus' / 'launch'
    assert [each.name for each in copied.iterdir()] == ['new.launch.py']
    (source / 'setup.py').touch()
    result = run(sys.executable, '-E', source / 'build_support' / 'set_up.py', folder, PATH=path)
    assert 'No C++ compiler' in result.stderr


def test_unknown_ros_distribution_error_lists_the_supported_ones() -> None:
    result = run(sys.executable, SUPPORT / 'requirements.py', 'build', SWARM_CONSENSUS_ROS='noetic')
    assert result.returncode == 1
    assert "'noetic'" in result.stderr and 'kilted, jazzy' in result.stderr


def test_pip_install_with_sourced_ros_recommends_colcon() -> None:
    sourced = {'ROS_DISTRO': 'kilted', 'AMENT_PREFIX_PATH': '/opt/ros/kilted'}
    result = run(sys.executable, SUPPORT / 'requirements.py', 'runtime', **sourced)
    assert result.returncode == 1
    assert 'colcon build' in result.stderr and 'SWARM_CONSENSUS_ROS' in result.stderr
    asked = run(
        *(sys.executable, SUPPORT / 'requirements.py', 'runtime'),
        **{**sourced, 'SWARM_CONSENSUS_ROS': 'jazzy'},
    )
    assert asked.returncode == 0, asked.stderr
    assert 'ros-jazzy-rclpy' in asked.stdout


@pytest.mark.parametrize(
    ('output', 'advice'),
    [
        (
            'WARNING: Retrying (Retry(total=0)) after connection broken by '
            "'NewConnectionError(...): Temporary failure in name resolution'\n"
            'ERROR: No matching distribution found for ros-rclpy',
            'cannot be reached',
        ),
        ('ERROR: No matching distribution found for ros-rclpy<10,>=9.1.2', 'glibc'),
        ('ERROR: No matching distribution found for onnxruntime', 'does not have this package'),
        ('OSError: [Errno 28] No space left on device', 'disk is full'),
        ('CMake Error: CMAKE_CXX_COMPILER not set', 'apt install g++'),
        ('fatal error: Python.h: No such file or directory', 'python3-dev'),
    ],
)
def test_failed_setup_step_prints_advice(output: str, advice: str, tmp_path: Path) -> None:
    program = (
        'import pathlib, sys, set_up\n'
        'log = set_up.Log(pathlib.Path(sys.argv[1]), set_up.Progress(1))\n'
        "command = [sys.executable, '-c', 'import sys; print(sys.argv[1]); sys.exit(3)']\n"
        'log.run("fetching", [*command, sys.argv[2]], pathlib.Path("."))\n'
    )
    log = tmp_path / 'set-up.log'
    result = run(sys.executable, '-c', program, log, output, PYTHONPATH=str(SUPPORT))
    assert result.returncode != 0
    assert 'StepFailed' in result.stderr
    assert advice in result.stderr
    assert str(log) in result.stderr
    assert 'FAILED' in result.stdout
