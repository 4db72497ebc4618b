"""
Run tests on older versions of the libraries than the environment has.

`.venv/bin/python build_support/libraries.py SET [--tests PATH]... [PYTEST_ARGUMENTS...]`

- `ubuntu`: the quick unit tests that use a library of Ubuntu 24.04 (library_tests.py), on its
  version there. `--tests test/unit` runs the others too.
- `lowest`: a few tests for each library, on the lower bounds of requirements.py.

A set is installed once into build/libraries/SET, and shadows the environment through PYTHONPATH.
It consists of PyPI's wheels for this Python, not of Ubuntu's builds. ROS 2 is not replaced.
"""

from __future__ import annotations

import argparse
from collections.abc import Sequence
import fcntl
import os
from pathlib import Path
import shutil
import subprocess
import sys

from library_tests import files_that_use
from packaging.requirements import Requirement
import requirements

ROOT = Path(__file__).resolve().parents[1]
UNIT_TESTS = ROOT / 'test' / 'unit'

# The Python packages of package.xml in Ubuntu 24.04, and the pluggy and xdist of its pytest.
UBUNTU_VERSIONS = {
    'aiohttp': '3.9.1',
    'cryptography': '41.0.7',
    'hypothesis': '6.98.15',
    'numpy': '1.26.4',
    'opencv-python-headless': '4.6.0.66',
    'pillow': '10.2.0',
    'pluggy': '1.4.0',
    'psutil': '5.9.8',
    'pytest': '7.4.4',
    'pytest-timeout': '2.2.0',
    'pytest-xdist': '3.4.0',
    'pyyaml': '6.0.1',
    'rich': '13.7.1',
    'scipy': '1.11.4',
}

# The import names of those that the package uses.
UBUNTU_IMPORTS = (
    'PIL',
    'aiohttp',
    'cryptography',
    'cv2',
    'numpy',
    'psutil',
    'rich',
    'scipy',
    'yaml',
)

# The lower bounds of these extras are not tested.
DEVELOPER_EXTRAS = ('bench', 'docs', 'fuzz', 'scores', 'test', 'train')

# For each library that users install, the tests below test/unit that run on its lower bound.
LOWEST_TESTS: dict[str, tuple[str, ...]] = {
    'aiohttp': ('features/agents/test_endpoint.py', 'views/http/test_server.py'),
    'av': ('cli/feed/test_sources.py',),
    'confluent-kafka': ('features/event_log/client/test_kafka_topic.py',),
    'croniter': ('features/fleet/schedules/test_schedule_definition.py',),
    'cryptography': (
        'core/radio/keys/test_signing.py::test_guard_accepts_signed_frame_and_keeps_it_as_proof',
        'core/radio/link/test_zenoh_link.py',
    ),
    'cyclonedds': ('examples/test_dds_types.py',),
    'eclipse-zenoh': ('core/radio/link/test_zenoh_link.py',),
    'huggingface_hub': ('features/mapping/recall/store/test_embedding.py',),
    'matplotlib': ('examples/demo/test_demo_parts.py',),
    'mcap': ('core/loop/recording/test_growing_file.py', 'cli/feed/test_sources.py'),
    'mcp': ('features/agents/test_server.py',),
    'ml_dtypes': (),  # only installed: neither this package nor the oldest onnx imports it
    'msgspec': (
        'core/base/test_values.py',
        'core/radio/wire/test_codec.py::test_each_decode_limit_is_enforced',
        'core/radio/wire/test_codec.py::test_encoding_matches_golden_bytes',
    ),
    'mujoco': ('simulation/test_embedded.py',),
    'numpy': ('features/fleet/site/test_site_files.py::test_colours_count_by_their_brightness',),
    'onnx': ('inference/test_adoption.py',),
    'onnxruntime': ('inference/test_model.py',),
    'opencv-python-headless': ('inference/test_raw_colors.py', 'inference/images/test_resizing.py'),
    'pillow': ('inference/test_compressed.py', 'inference/test_drawing.py'),
    'plotly': (
        'views/live/test_server.py::test_plotly_script_is_served_from_its_package_and_is_cacheable',
    ),
    'prometheus-client': (
        'features/admin/metrics/test_metrics.py::test_metrics_reflect_robot_status',
    ),
    'psutil': ('core/ros/test_interfaces.py',),
    'pynacl': (
        'core/radio/keys/test_macs.py',
        'core/radio/keys/test_threshold_coin.py::test_curve_arithmetic_matches_scalar_arithmetic',
    ),
    'pyyaml': ('features/fleet/site/test_site_files.py::test_map_file_is_read_as_editors_save_it',),
    'rich': (
        'views/test_top_screen.py::test_the_overview_shows_activities_findings_decisions_and_keys',
    ),
    'rosbags': ('cli/feed/test_sources.py',),
    'scikit-learn': ('examples/demo/test_digits.py::test_scans_are_those_that_scikit_learn_loads',),
    'scipy': (
        'features/fleet/site/test_site_graph.py::test_the_graph_is_the_same_on_every_processor',
        'features/fleet/site/test_site_graph.py::test_a_narrow_door_is_found_with_the_floor_behind_it',
    ),
    'shtab': ('cli/test_completion.py::test_bash_completes_verbs_options_and_files',),
    'threadpoolctl': ('examples/demo/test_demo_parts.py',),
    'tokenizers': ('features/mapping/recall/store/test_embedding.py',),
    'zstandard': ('core/radio/wire/test_compression.py',),
}

# Only these are loaded, because other plugins of the environment need a newer pytest.
PLUGINS = ('pytest_timeout', 'xdist.plugin', '_hypothesis_pytestplugin', 'swarm_testing.shadowing')


def ubuntu_requirements() -> list[str]:
    """Return Ubuntu's versions, and the packages that a robot then installs with pip."""
    pins = [f'{name} == {version}' for name, version in UBUNTU_VERSIONS.items()]
    lines = (ROOT / 'requirements-ros.txt').read_text().splitlines()
    return [*pins, *(line for line in lines if line and not line.startswith('#')), 'onnxruntime']


def user_requirements() -> list[Requirement]:
    """Return the requirements of the package and of the extras for users, without ROS 2."""
    ros = requirements.DEFAULT_DISTRIBUTION
    lines = requirements.runtime(ros)
    for extra, needed in requirements.extras(ros).items():
        if extra not in DEVELOPER_EXTRAS:
            lines += needed
    return [Requirement(line) for line in dict.fromkeys(lines) if not line.startswith('ros-')]


def lowest_requirements() -> list[str]:
    """Return the users' requirements, each pinned to its lower bound."""
    pins = []
    for requirement in user_requirements():
        (bound,) = (part.version for part in requirement.specifier if part.operator == '>=')
        if requirement.marker is None or requirement.marker.evaluate():
            pins.append(f'{requirement.name} == {bound}')
    return pins


def install(needed: Sequence[str], directory: Path) -> None:
    """
    Install packages with their dependencies into a directory, unless it has them already.

    :raises SystemExit: pip failed.
    """
    stamp = directory / 'requirements.txt'
    content = '\n'.join([f'# {sys.implementation.cache_tag}', *needed, ''])
    directory.parent.mkdir(parents=True, exist_ok=True)
    with directory.with_suffix('.lock').open('w') as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if stamp.exists() and stamp.read_text() == content:
            return
        if directory.exists():
            shutil.rmtree(directory)
        print(f'Installing libraries into {directory}', flush=True)
        pip = [sys.executable, '-m', 'pip', '--disable-pip-version-check', '--no-input', 'install']
        options = ['--quiet', '--no-compile', '--no-warn-conflicts', '--only-binary', ':all:']
        if subprocess.call([*pip, *options, '--target', str(directory), *needed]):
            raise SystemExit(
                f'pip cannot install the set "{directory.name}". '
                'Old versions have wheels only for Python 3.11 and 3.12.'
            )
        stamp.write_text(content)


def main(arguments: Sequence[str]) -> None:
    """Install a set, and replace this process with pytest."""
    parser = argparse.ArgumentParser(
        description='Run tests on older libraries. Other options go to pytest.', allow_abbrev=False
    )
    parser.add_argument('set', choices=('ubuntu', 'lowest'))
    parser.add_argument('--tests', action='append', help="run this path instead of the set's tests")
    options, pytest_arguments = parser.parse_known_args(arguments)

    if options.set == 'ubuntu':
        needed = ubuntu_requirements()
        tests = files_that_use(UBUNTU_IMPORTS, UNIT_TESTS)
        markers = 'not slow and not soak and not download'
    else:
        needed = lowest_requirements()
        tests = sorted({UNIT_TESTS / test for tests in LOWEST_TESTS.values() for test in tests})
        markers = 'not soak and not download'
    directory = ROOT / 'build' / 'libraries' / options.set
    install(needed, directory)

    # -P keeps our launch/ and test/ directories from being imported as packages.
    command = [sys.executable, '-P', '-m', 'pytest', f'--libraries={directory}']
    command += [f'-p{plugin}' for plugin in PLUGINS]
    command += ['-m', markers]
    command += options.tests or map(str, tests)
    variables = {
        'PYTHONPATH': f'{directory}{os.pathsep}{ROOT / "test" / "support"}',
        'PYTEST_DISABLE_PLUGIN_AUTOLOAD': '1',
        # The format of saved examples differs between versions of hypothesis.
        'HYPOTHESIS_STORAGE_DIRECTORY': str(directory / '.hypothesis'),
    }
    os.execve(sys.executable, [*command, *pytest_arguments], os.environ | variables)


if __name__ == '__main__':
    main(sys.argv[1:])
