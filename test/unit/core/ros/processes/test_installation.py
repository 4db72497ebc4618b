"""Install hints suit the Python that prints them, and name the cure for an unwanted numpy 2."""

from __future__ import annotations

from pathlib import Path
import shlex
import sys
import sysconfig

import pytest
from swarm_testing.commands import swarm

from swarm_consensus.core.ros.processes.installation import (
    install_command,
    numpy_cure,
    warn_of_hidden_numpy,
)
from swarm_consensus.inference.errors import FrameError
from swarm_consensus.inference.images.opencv import opencv

PIP = '/usr/bin/python3 -m pip install'
USER_PIP = f'{PIP} --user --break-system-packages'
# The error of Ubuntu's OpenCV under numpy 2.
OPENCV_ERROR = 'numpy.core.multiarray failed to import'


def install(directory: Path, name: str, version: str, *requirements: str) -> None:
    # Without __init__.py, so that an import still finds the real package.
    (directory / name).mkdir()
    metadata = directory / f'{name}-{version}.dist-info' / 'METADATA'
    metadata.parent.mkdir()
    lines = [f'Name: {name}', f'Version: {version}']
    metadata.write_text('\n'.join(lines + [f'Requires-Dist: {each}' for each in requirements]))


@pytest.fixture
def user(tmp_path, monkeypatch) -> Path:
    """Imitate the Python of Ubuntu 24.04 with apt's packages; return the user's site directory."""
    user, system = tmp_path / 'user', tmp_path / 'system'
    user.mkdir()
    system.mkdir()
    install(system, 'numpy', '1.26.4')
    install(system, 'scipy', '1.11.4')
    (system / 'cv2.py').write_text(f'raise ImportError({OPENCV_ERROR!r})')
    (tmp_path / 'EXTERNALLY-MANAGED').touch()
    standard = [each for each in sys.path if not Path(each, 'numpy').is_dir()]
    monkeypatch.setattr(sys, 'path', [str(user), str(system), *standard])
    monkeypatch.setattr(sys, 'executable', '/usr/bin/python3')
    monkeypatch.setattr(sys, 'prefix', sys.base_prefix)
    monkeypatch.setattr(sysconfig, 'get_path', lambda _: str(tmp_path))
    return user


def test_command_for_ubuntu_passes_pep_668_and_keeps_numpy_1(user):
    assert install_command('mcp~=2.4') == f"{USER_PIP} 'mcp~=2.4' 'numpy<2'"


def test_command_for_a_virtual_environment_has_no_user_option(user, monkeypatch):
    monkeypatch.setattr(sys, 'prefix', '/my venv')
    monkeypatch.setattr(sys, 'executable', '/my venv/bin/python')
    install(user, 'numpy', '2.3.0')
    assert shlex.split(install_command('av')) == [sys.executable, '-m', 'pip', 'install', 'av']


def test_command_for_an_unmanaged_python_has_no_options(user):
    (user.parent / 'EXTERNALLY-MANAGED').unlink()
    assert install_command('av') == f"{PIP} av 'numpy<2'"


def test_cure_also_downgrades_the_packages_that_require_numpy_2(user, capsys):
    install(user, 'numpy', '2.3.0')
    install(user, 'ml_dtypes', '0.7.0', 'numpy>=2.0; python_version >= "3.9"')
    install(user, 'onnx', '1.20.0', 'numpy>=1.23', 'numpy>=2; extra == "reference"')
    warn_of_hidden_numpy()
    assert capsys.readouterr().err == (
        f"warning: numpy 2 in {user} breaks the system's cv2 and scipy, built for numpy 1. "
        f"Run: {USER_PIP} ml_dtypes 'numpy<2'\n"
    )


def test_no_warning_with_numpy_1_or_with_modules_built_for_numpy_2(user, capsys):
    warn_of_hidden_numpy()
    for name, version in (('numpy', '2.3.0'), ('scipy', '1.16.0'), ('cv2', '4.12.0')):
        install(user, name, version)
    warn_of_hidden_numpy()
    assert capsys.readouterr().err == ''


def test_only_errors_of_numpy_2_get_the_cure(user):
    assert numpy_cure(ImportError(OPENCV_ERROR)) == ''
    install(user, 'numpy', '2.3.0')
    assert numpy_cure(ImportError('libGL.so.1: cannot open shared object file')) == ''
    assert numpy_cure(ImportError()).endswith(f"{USER_PIP} 'numpy<2'")


def test_failed_import_of_opencv_names_the_cure(user, monkeypatch):
    install(user, 'numpy', '2.3.0')
    monkeypatch.delitem(sys.modules, 'cv2', raising=False)
    with pytest.raises(FrameError, match=f"{OPENCV_ERROR}.* Run: {USER_PIP} 'numpy<2'"):
        opencv.__wrapped__()


def test_swarm_names_the_cure_before_it_runs_a_verb(tmp_path, monkeypatch):
    for name, version in (('system', '1.26.4'), ('user', '2.3.0')):
        (tmp_path / name).mkdir()
        install(tmp_path / name, 'numpy', version)
        monkeypatch.syspath_prepend(tmp_path / name)
    install(tmp_path / 'system', 'cv2', '4.6.0')
    assert "'numpy<2'" in swarm('record', '--mend', str(tmp_path / 'none.mcap'))[2]
