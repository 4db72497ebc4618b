"""
The requirements resolve to wheels on every supported processor and Python.

uv resolves them, because pip evaluates environment markers only for the machine that it runs on.
"""

from __future__ import annotations

from pathlib import Path
import sys

import pytest
from swarm_testing.scratch_environment import run, scratch_python

pytestmark = [pytest.mark.slow, pytest.mark.network]

ROOT = Path(__file__).resolve().parents[2]
PYTHONS = ('3.11', '3.12', '3.13', '3.14')
# Debian 12 has the oldest glibc of the supported systems.
PLATFORM = 'manylinux_2_36'


@pytest.fixture(scope='module')
def uv(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return scratch_python(tmp_path_factory.mktemp('uv'), 'uv >= 0.9').with_name('uv')


def resolve(uv: Path, lines: str, processor: str, python: str) -> set[str]:
    """Return the names of the wheels that these requirements install."""
    wanted = uv.with_name('requirements.in')
    wanted.write_text(lines)
    pins = run(
        *(uv, 'pip', 'compile', wanted, '--only-binary', ':all:', '--no-header', '--no-annotate'),
        *('--no-binary', 'empy'),  # pure Python, and published only as source
        *('--python', sys.executable, '--cache-dir', uv.with_name('cache')),
        *('--python-version', python, '--python-platform', f'{processor}-{PLATFORM}'),
    )
    return {line.partition('==')[0] for line in pins.splitlines()}


@pytest.mark.parametrize('python', PYTHONS)
@pytest.mark.parametrize('processor', ['x86_64', 'aarch64'])
def test_robot_requirements_resolve_to_binary_wheels(uv: Path, processor: str, python: str) -> None:
    # The README installs onnxruntime with a separate command.
    lines = (ROOT / 'requirements-ros.txt').read_text() + 'onnxruntime\n'
    found = resolve(uv, lines, processor, python)
    assert {'msgspec', 'onnxruntime'} <= found
    assert ('cyclonedds' in found) == (processor == 'x86_64')


@pytest.mark.parametrize('python', PYTHONS)
def test_requirements_without_ros_resolve_to_binary_wheels(uv: Path, python: str) -> None:
    lines = run(sys.executable, ROOT / 'build_support' / 'requirements.py', 'runtime')
    assert 'ros-rclpy' in resolve(uv, lines, 'x86_64', python)
