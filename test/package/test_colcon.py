"""
`colcon build` and `colcon test` of a clean copy, against the ROS 2 of this environment.

The tests locate the result as `ros2 run` and `ros2 launch` do: through the ament index and the
directories lib/swarm_consensus and share/swarm_consensus of a sourced workspace.
The interfaces for C++ take most of the build, so only `make soak` compiles them.
"""

from __future__ import annotations

import importlib.util
import os
from pathlib import Path
import shutil
import subprocess
import sys
import sysconfig
from xml.etree import ElementTree

import pytest
from swarm_testing.environment import process_environment, without_bootstrap
from swarm_testing.executables import EXECUTABLES
from swarm_testing.readme import readme_command
from swarm_testing.seeds import rest_in_soak
from swarm_testing.source_tree import copy_source

# Compiling is slow while other tests run many robots.
pytestmark = [pytest.mark.slow, pytest.mark.timeout(3600)]

SCRIPTS = Path(sysconfig.get_path('scripts'))
# Modules of the optional extras, which a robot does not have.
OPTIONAL_MODULES = (
    'av confluent_kafka httpx huggingface_hub matplotlib mcap mcp mujoco playwright plotly '
    'prometheus_client rosbags sklearn tokenizers xdist zenoh'
).split()


def colcon() -> str | None:
    found = SCRIPTS / 'colcon'
    return str(found) if found.exists() else shutil.which('colcon')


def why_not() -> str:
    if colcon() is None:
        return 'colcon is not installed'
    if importlib.util.find_spec('rosidl_cmake') is None:
        return 'the ROS 2 packages that build interfaces are not installed'
    return ''


if why_not():
    pytest.skip(why_not(), allow_module_level=True)


def sourced(workspace: Path, command: str, environment: dict[str, str]) -> str:
    """Run a shell command in the workspace after sourcing it; a failure shows all output."""
    source = ' '.join(readme_command('source install/setup.bash'))
    result = subprocess.run(
        ['bash', '-c', f'{source} && {command}'],
        env=environment,
        cwd=workspace,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )
    assert result.returncode == 0, f'{command} gave {result.returncode}:\n{result.stdout}'
    return result.stdout


@pytest.fixture(scope='module')
def base_environment() -> dict[str, str]:
    """The variables that sourcing ROS 2 would set, adapted to this environment's wheels."""
    environment = without_bootstrap()
    prefix = importlib.util.find_spec('rosidl_cmake').origin  # type: ignore[union-attr]
    home = str(Path(str(prefix)).parents[4])
    environment['PATH'] = f'{SCRIPTS}:/usr/bin:/bin'
    environment['AMENT_PREFIX_PATH'] = environment['CMAKE_PREFIX_PATH'] = home
    environment['LD_LIBRARY_PATH'] = f'{home}/lib'
    # Otherwise colcon throttles the compiler while other tests' robots keep the load high.
    environment['MAKEFLAGS'] = f'-j{os.cpu_count()}'
    return environment


@pytest.fixture(scope='module', params=rest_in_soak(['python', 'python_and_cpp']))
def has_cpp(request: pytest.FixtureRequest) -> bool:
    """Whether the build has the interfaces for C++, as it does by default."""
    return request.param == 'python_and_cpp'


@pytest.fixture(scope='module')
def workspace(
    tmp_path_factory: pytest.TempPathFactory,
    repository: Path,
    base_environment: dict[str, str],
    has_cpp: bool,
) -> Path:
    """A colcon workspace with the package built in it."""
    folder = tmp_path_factory.mktemp('workspace')
    copy_source(repository, folder / 'src' / 'swarm_consensus')
    _, *build = readme_command('colcon build --packages-select swarm_consensus')
    result = subprocess.run(
        [
            *(str(colcon()), '--log-base', 'log', *build),
            *('--event-handlers', 'console_direct+'),
            *('--cmake-args', f'-DPython3_EXECUTABLE={sys.executable}', '-G', 'Ninja'),
            # The same compiler flags as by default, but more sources in each run of the compiler.
            '-DCMAKE_BUILD_TYPE=None',
            *(() if has_cpp else ('-DSWARM_CONSENSUS_CPP=OFF',)),
        ],
        env=base_environment,
        cwd=folder,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )
    assert result.returncode == 0, result.stdout
    assert '1 package finished' in result.stdout
    return folder


@pytest.fixture
def environment(base_environment: dict[str, str], domain_id: int, tmp_path: Path) -> dict[str, str]:
    return process_environment(domain_id, tmp_path, base_environment)


def test_the_package_is_in_the_ament_index(workspace: Path, environment: dict[str, str]) -> None:
    program = (
        'from ament_index_python.packages import get_package_share_directory as share;'
        "print(share('swarm_consensus'))"
    )
    found = Path(sourced(workspace, f'python -c "{program}"', environment).strip())
    assert found == workspace / 'install' / 'swarm_consensus' / 'share' / 'swarm_consensus'
    for folder in ('launch', 'config', 'models', 'worlds'):
        source = workspace / 'src' / 'swarm_consensus' / folder
        for path in source.rglob('*'):
            if path.is_file():
                assert (found / folder / path.relative_to(source)).exists(), path


def test_generated_interfaces_and_our_modules_come_from_the_workspace(
    workspace: Path, environment: dict[str, str]
) -> None:
    program = (
        'import swarm_consensus.msg, swarm_consensus.core.ros.convert as convert;'
        'print(swarm_consensus.msg.__file__, convert.__file__)'
    )
    for line in sourced(workspace, f'python -c "{program}"', environment).split():
        assert workspace / 'install' in Path(line).parents


def test_the_version_and_the_commit_are_installed(
    workspace: Path, environment: dict[str, str]
) -> None:
    home = workspace / 'install' / 'swarm_consensus'
    printed = sourced(workspace, f'{home}/lib/swarm_consensus/swarm --version', environment)
    (recorded,) = home.glob('**/swarm_consensus/commit.txt')
    assert f'commit: {recorded.read_text().strip()}' in printed.splitlines()


def test_colcon_installs_cpp_type_support_and_headers(workspace: Path, has_cpp: bool) -> None:
    """colcon installs the C++ type support and headers, which a wheel omits (setup.py)."""
    home = workspace / 'install' / 'swarm_consensus'
    assert (home / 'lib' / 'libswarm_consensus__rosidl_typesupport_cpp.so').exists() == has_cpp
    assert any(home.glob('include/**/swarm_consensus/msg/decision.hpp')) == has_cpp


def test_every_executable_is_installed(workspace: Path) -> None:
    directory = workspace / 'install' / 'swarm_consensus' / 'lib' / 'swarm_consensus'
    assert [name for name in EXECUTABLES if not os.access(directory / name, os.X_OK)] == []


@pytest.mark.parametrize('name', rest_in_soak(EXECUTABLES, kept=2))
def test_ros2_run_executables_print_usage(
    workspace: Path, environment: dict[str, str], name: str
) -> None:
    program = workspace / 'install' / 'swarm_consensus' / 'lib' / 'swarm_consensus' / name
    assert 'usage' in sourced(workspace, f'{program} --help', environment).lower()


@pytest.mark.soak
def test_plain_colcon_test_passes_without_the_optional_extras(
    workspace: Path, environment: dict[str, str], tmp_path: Path
) -> None:
    for name in OPTIONAL_MODULES:
        (tmp_path / f'{name}.py').write_text('raise ModuleNotFoundError(__name__, name=__name__)')
    environment |= {
        'PYTHONPATH': str(tmp_path),
        'PYTEST_DISABLE_PLUGIN_AUTOLOAD': '1',
        'PYTEST_PLUGINS': 'pytest_timeout',
    }
    # Only the second command fails if a test has failed.
    sourced(workspace, 'colcon test && colcon test-result --verbose', environment)
    results = workspace / 'build' / 'swarm_consensus' / 'test_results' / 'swarm_consensus'
    for name in ('models', 'maps', 'signatures', 'launch_descriptions', 'main_job'):
        report = ElementTree.parse(results / f'{name}.xunit.xml')
        assert report.findall('.//testcase'), name
        assert not report.findall('.//skipped'), name
