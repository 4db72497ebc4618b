"""
Tests of `pip install .` in a clean virtual environment, as the manual describes it.

No package of the current environment is used, so a missing requirement fails here. The wheel that
pip builds holds generated and handwritten modules in one package.
"""

from __future__ import annotations

import json
import os
from pathlib import Path
import subprocess
import sys

import pytest
from swarm_testing.environment import process_environment, without_bootstrap
from swarm_testing.executables import EXECUTABLES
from swarm_testing.seeds import rest_in_soak
from swarm_testing.source_tree import copy_source

pytestmark = [
    pytest.mark.slow,
    pytest.mark.network,
    # The compiler shares the CPU with many robots.
    pytest.mark.timeout(3600),
]

# Directories of the executables: for a shell, and for `ros2 run`.
PLACES = ('bin', 'lib/swarm_consensus')
BUILD_VARIABLES = {
    # Precompiled bytecode would hide whether the wheel contains any. The variable also applies to
    # the pip that installs the build tools.
    'PIP_COMPILE': '0',
    # Compiling with optimization takes longer than the tests.
    'CMAKE_BUILD_TYPE': 'None',
}


def run(*command: object, **options: object) -> subprocess.CompletedProcess[str]:
    """Run a command in another environment and return its exit code and output."""
    options = {'env': without_bootstrap(), 'cwd': '/', **options}
    return subprocess.run(
        [str(part) for part in command],
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        **options,  # type: ignore[call-overload]
    )


def checked(*command: object, **options: object) -> str:
    """Run a command and return its output; show the full output on failure."""
    result = run(*command, **options)
    assert result.returncode == 0, f'{command} gave {result.returncode}:\n{result.stdout}'
    return result.stdout


@pytest.fixture(scope='module')
def source(tmp_path_factory: pytest.TempPathFactory, repository: Path) -> Path:
    """A clean copy of the source."""
    return copy_source(repository, tmp_path_factory.mktemp('installed') / 'source')


def cached_build() -> dict[str, str]:
    """Return the variable that lets pip reuse the interfaces that `make` compiled, if any."""
    record = Path(sys.prefix) / 'swarm_consensus_set_up.json'
    if not record.exists():
        return {}
    return {'SWARM_CONSENSUS_KEPT_BUILD': json.loads(record.read_text())['kept']}


@pytest.fixture(scope='module')
def prefix(source: Path) -> Path:
    """A clean environment with the package and all its dependencies installed."""
    folder = source.parent / 'venv'
    checked(sys.executable, '-m', 'venv', folder)
    pip = (folder / 'bin' / 'python', '-m', 'pip')
    pip += ('--disable-pip-version-check', '--no-input')
    probe = (*pip, 'download', '--quiet', '--no-deps', '--dest', source.parent / 'probe')
    reached = run(*probe, 'ros-wheels-bootstrapper')
    if reached.returncode:
        last = (reached.stdout.strip().splitlines() or [''])[-1]
        pytest.skip(f'the package index is not reachable: {last}')
    checked(*pip, 'install', source, env=without_bootstrap() | BUILD_VARIABLES | cached_build())
    checked(*pip, 'check')
    return folder


@pytest.fixture
def environment(prefix: Path, domain_id: int, tmp_path: Path) -> dict[str, str]:
    """Environment variables of the activated virtual environment."""
    return {
        **process_environment(domain_id, tmp_path, without_bootstrap()),
        'PATH': f'{prefix / "bin"}:/usr/bin:/bin',
    }


def python(prefix: Path, environment: dict[str, str], program: str, cwd: Path | str = '/') -> str:
    return checked(prefix / 'bin' / 'python', '-c', program, env=environment, cwd=cwd)


def test_generated_interfaces_and_our_modules_are_one_package(
    prefix: Path, environment: dict[str, str]
) -> None:
    program = (
        'import swarm_consensus.msg, swarm_consensus.srv, swarm_consensus.action\n'
        'import swarm_consensus.client, swarm_consensus.core.ros.convert as convert\n'
        'import pathlib, swarm_consensus\n'
        'home = pathlib.Path(swarm_consensus.__file__).parent\n'
        'for module in (swarm_consensus.msg, swarm_consensus.action, convert):\n'
        '    assert home in pathlib.Path(module.__file__).parents, module.__file__\n'
        'print(home)'
    )
    home = Path(python(prefix, environment, program).strip())
    assert prefix in home.parents
    assert (home / 'py.typed').exists()


def test_every_module_and_page_of_the_source_is_installed(prefix: Path, source: Path) -> None:
    (site,) = prefix.glob('lib/python3*/site-packages')
    modules = source / 'swarm_consensus'
    missing = [
        str(path.relative_to(modules))
        for path in modules.rglob('*.*')
        if '__pycache__' not in path.parts and not (site / path.relative_to(source)).exists()
    ]
    assert not missing


def test_the_version_and_the_commit_are_installed(
    prefix: Path, source: Path, environment: dict[str, str]
) -> None:
    lines = checked(prefix / 'bin' / 'swarm', '--version', env=environment, cwd='/').splitlines()
    assert f'<version>{lines[0].split()[1]}</version>' in (source / 'package.xml').read_text()
    (recorded,) = prefix.glob('lib/python3*/site-packages/swarm_consensus/commit.txt')
    assert lines[1] == f'commit: {recorded.read_text().strip()}'


def installed_files(prefix: Path) -> set[str]:
    """Return the names of the package's files, relative to site-packages."""
    (record,) = prefix.glob('lib/python3*/site-packages/swarm_consensus-*.dist-info/RECORD')
    return {line.split(',')[0] for line in record.read_text().splitlines()}


def test_build_artifacts_are_not_installed(prefix: Path) -> None:
    names = installed_files(prefix)
    assert any(name.endswith('.so') for name in names)
    assert not [name for name in names if '__pycache__' in name or name.endswith('.c')]


@pytest.mark.soak
def test_build_without_the_cache_installs_the_same_files(
    prefix: Path, repository: Path, tmp_path: Path
) -> None:
    if not cached_build():
        pytest.skip('this environment was not set up by make')
    from_cache = installed_files(prefix)
    # The tests below then run this build.
    checked(
        *(prefix / 'bin' / 'pip', 'install', '--force-reinstall', '--no-deps'),
        copy_source(repository, tmp_path / 'source'),
        env=without_bootstrap() | BUILD_VARIABLES,
    )
    assert installed_files(prefix) == from_cache


def test_installed_messages_pass_between_two_dds_participants(
    prefix: Path, environment: dict[str, str]
) -> None:
    program = (
        'import rclpy, time\n'
        'from swarm_consensus.msg import Decision\n'
        'rclpy.init()\n'
        "node = rclpy.create_node('both')\n"
        'got = []\n'
        "node.create_subscription(Decision, 'decision', got.append, 10)\n"
        "publisher = node.create_publisher(Decision, 'decision', 10)\n"
        'end = time.monotonic() + 240\n'
        'while not got and time.monotonic() < end:\n'
        "    publisher.publish(Decision(subject='sign', choice='7', voters=['a', 'b']))\n"
        '    rclpy.spin_once(node, timeout_sec=0.1)\n'
        'print(got[0].subject, got[0].choice, *got[0].voters)'
    )
    assert python(prefix, environment, program).split() == ['sign', '7', 'a', 'b']


def test_share_files_are_installed(prefix: Path, source: Path) -> None:
    share = prefix / 'share' / 'swarm_consensus'
    assert (share / 'package.xml').exists()
    index = prefix / 'share' / 'ament_index' / 'resource_index'
    assert (index / 'packages' / 'swarm_consensus').exists()
    for folder in ('launch', 'config', 'models', 'worlds'):
        for path in (source / folder).rglob('*'):
            if path.is_file() and '__pycache__' not in path.parts:
                assert (share / path.relative_to(source)).exists(), path
    for kind in ('msg', 'srv', 'action'):
        for path in (source / kind).glob('*.*'):
            assert (share / kind / path.name).exists(), path


def test_every_executable_is_installed_and_finds_its_imports(
    prefix: Path, environment: dict[str, str]
) -> None:
    for place in PLACES:
        assert [name for name in EXECUTABLES if not os.access(prefix / place / name, os.X_OK)] == []
    program = (
        'from importlib.metadata import distribution\n'
        "for script in distribution('swarm_consensus').entry_points:\n"
        '    print(script.name, callable(script.load()))'
    )
    lines = python(prefix, environment, program).splitlines()
    assert set(lines) == {f'{name} True' for name in EXECUTABLES}


@pytest.mark.parametrize('name', rest_in_soak(EXECUTABLES))
@pytest.mark.parametrize('place', PLACES)
def test_installed_executables_print_usage(
    prefix: Path, environment: dict[str, str], place: str, name: str
) -> None:
    program = prefix / place / name
    assert os.access(program, os.X_OK)
    assert 'usage' in checked(program, '--help', env=environment, cwd='/').lower()
