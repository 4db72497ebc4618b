"""package.xml, CMakeLists.txt, requirements, changelog and Makefile are consistent."""

from __future__ import annotations

import ast
import fnmatch
from functools import cache
from importlib.metadata import version
import importlib.util
from pathlib import Path
import re
import shutil
import subprocess
import sys
from types import ModuleType

from catkin_pkg.changelog import get_changelog_from_path
from catkin_pkg.package import Package, parse_package
from packaging.requirements import Requirement
import pytest
from swarm_testing.executables import EXECUTABLES
from swarm_testing.imports import import_statements

from swarm_consensus.core.manifest import executables

ROOT = Path(__file__).resolve().parents[2]
INTERFACES = ('msg', 'srv', 'action')

# Interface packages that are generated with ours when ROS 2 is installed from wheels.
GENERATED = {path.stem for path in (ROOT / 'build_support' / 'interfaces').glob('*.txt')}

# Packages whose import name differs from their PyPI name.
DISTRIBUTION_OF = {
    'PIL': 'pillow',
    'cv2': 'opencv-python-headless',
    'mcap_ros2': 'mcap-ros2-support',
    'nacl': 'pynacl',
    'prometheus_client': 'prometheus-client',
    'sklearn': 'scikit-learn',
    'zenoh': 'eclipse-zenoh',
    'yaml': 'pyyaml',
}


@pytest.fixture(scope='module')
def package() -> Package:
    return parse_package(str(ROOT / 'package.xml'))


@pytest.fixture(scope='module')
def requirements() -> ModuleType:
    """Load build_support/requirements.py, which is not part of any package."""
    path = ROOT / 'build_support' / 'requirements.py'
    spec = importlib.util.spec_from_file_location('requirements', path)
    assert spec is not None and spec.loader is not None
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def names(requirement_lines: list[str]) -> set[str]:
    return {Requirement(line).name.lower() for line in requirement_lines}


def test_package_xml_is_valid_and_without_warnings() -> None:
    warnings: list[str] = []
    package = parse_package(str(ROOT / 'package.xml'), warnings=warnings)
    package.validate(warnings=warnings)
    assert not warnings
    assert package.package_format == 3
    assert package.get_build_type() == 'ament_cmake'


def test_source_archive_contains_all_setup_scripts() -> None:
    manifest = (ROOT / 'MANIFEST.in').read_text()
    line = re.search(r'^recursive-include build_support (.+)$', manifest, re.MULTILINE)
    assert line is not None
    files = (ROOT / 'build_support').rglob('*.*')
    there = {path.name for path in files if path.suffix != '.pyc'}
    taken = {name for name in there for each in line[1].split() if fnmatch.fnmatch(name, each)}
    assert taken == there


def test_install_hints_come_from_install_command(requirements: ModuleType) -> None:
    """Hints name plain requirements, not extras, and no module writes a command of its own."""
    known = names(requirements.runtime('kilted') + sum(requirements.extras('kilted').values(), []))
    hinted = []
    for path in (ROOT / 'swarm_consensus').rglob('*.[pj][ys]'):
        text = path.read_text()
        assert not re.search(r'pip3? install [^`]', text), f'{path}: use install_command()'
        for arguments in re.findall(r'install_command\(([\'"].*?)\)', text):
            hinted += ast.literal_eval(f'[{arguments}]')
    assert 'mcap' in hinted and names(hinted) <= known


def test_manual_installs_nothing_with_a_bare_pip(package: Package) -> None:
    """Ubuntu 24.04 has no pip, and then refuses `pip install NAME` outside a venv."""
    assert 'python3-pip' in {each.name for each in package.exec_depends}
    for path in (ROOT / 'README.md', *(ROOT / 'docs').glob('*.md')):
        assert not re.search(r'(?<!/)(?<!-m )pip3? install \w', path.read_text()), path


def test_licence_file_matches_package_xml(package: Package) -> None:
    assert package.licenses == ['Apache-2.0']
    assert 'Apache License' in (ROOT / 'LICENSE').read_text()


def test_the_installed_programs_are_those_of_the_core_and_the_manifests() -> None:
    declared = {
        name: manifest.module_name(executable.module)
        for name, (manifest, executable) in executables().items()
    }
    # Only `swarm sim` starts it, as a module. The launch file uses ros_gz_bridge.
    del declared['gazebo_bridge']
    assert EXECUTABLES == declared | {
        'consensus_node': 'swarm_consensus.core.ros.node.consensus_node',
        'swarm': 'swarm_consensus.cli.main',
    }


def test_cmake_lists_exactly_the_existing_messages() -> None:
    """CMakeLists.txt lists every message; services and actions need no listing."""
    text = (ROOT / 'CMakeLists.txt').read_text()
    listed = set(re.findall(r'^\s+(msg/\w+\.\w+)$', text, re.MULTILINE))
    assert listed == {str(path.relative_to(ROOT)) for path in (ROOT / 'msg').glob('*.*')}


def test_cmake_lists_a_message_before_those_that_contain_it() -> None:
    """Otherwise the unity build of the C++ type support fails, which only colcon runs."""
    listed = re.findall(r'^\s+msg/(\w+)\.msg$', (ROOT / 'CMakeLists.txt').read_text(), re.M)
    for index, name in enumerate(listed):
        parts = re.findall(r'^[A-Z]\w+', (ROOT / 'msg' / f'{name}.msg').read_text(), re.M)
        assert set(parts) <= set(listed[:index]), name


def test_message_packages_are_declared_where_interfaces_use_them(package: Package) -> None:
    text = '\n'.join(path.read_text() for kind in INTERFACES for path in (ROOT / kind).glob('*.*'))
    used = set(re.findall(r'^(\w+)/\w+', text, re.MULTILINE))
    both = {each.name for each in package.build_depends} & {
        each.name for each in package.exec_depends
    }
    assert used <= both
    cmake = (ROOT / 'CMakeLists.txt').read_text()
    block = re.search(r'set\(interface_dependencies\n(.*?)\)', cmake, re.DOTALL)
    assert block is not None
    assert used <= set(block[1].split())


def test_wheel_and_ros_package_have_one_version(package: Package) -> None:
    # setup.py reads the version from package.xml; this detects an outdated installation.
    assert version(package.name) == package.version


@pytest.mark.filterwarnings('ignore::DeprecationWarning:catkin_pkg')
def test_forthcoming_changes_have_a_version_above_every_release(package: Package) -> None:
    log = get_changelog_from_path(str(ROOT / 'CHANGELOG.rst'), package.name)
    assert log is not None

    def key(version: str) -> tuple[int, ...]:
        return tuple(int(part) for part in version.split('.'))

    released = [name for name, _, _ in log.foreach_version()]
    newest = max(released, key=key, default=package.version)
    if '\nForthcoming\n' in (ROOT / 'CHANGELOG.rst').read_text():
        # Otherwise pip skips the update.
        assert key(package.version) > key(newest)
    else:
        assert package.version == newest


@cache
def imported_packages(folder: Path) -> dict[str, str]:
    """Return the imports from outside the standard library, with one location each."""
    found: dict[str, str] = {}
    for path in folder.rglob('*.py'):
        for node in import_statements(path.read_text()):
            if isinstance(node, ast.Import):
                modules = [name.name for name in node.names]
            elif isinstance(node, ast.ImportFrom) and not node.level:
                modules = [node.module or '']
            else:
                continue
            for module in modules:
                top = module.split('.')[0]
                if top not in sys.stdlib_module_names and top != 'swarm_consensus':
                    found[top] = f'{path.relative_to(ROOT)}:{node.lineno}'
    return found


def needed(tops: dict[str, str]) -> dict[str, str]:
    """Return the imports keyed by their PyPI names."""
    return {DISTRIBUTION_OF.get(top, top).lower(): place for top, place in tops.items()}


@pytest.mark.parametrize('ros', ['kilted', 'jazzy'])
def test_every_import_of_the_package_is_a_requirement_of_the_wheel(
    requirements: ModuleType, ros: str
) -> None:
    prefix = 'ros-jazzy-' if ros == 'jazzy' else 'ros-'
    extras = requirements.extras(ros)
    optional = extras['demo'] + extras['sim'] + extras['view']
    optional += extras['agents'] + extras['feed'] + extras['recall'] + extras['zenoh']
    declared = names(requirements.runtime(ros) + optional + extras['kafka'] + extras['metrics'])
    declared |= GENERATED
    # These packages come only with a ROS 2 installation, not as wheels.
    declared |= {'launch', 'launch-ros'}
    missing = {
        name: place
        for name, place in needed(imported_packages(ROOT / 'swarm_consensus')).items()
        if not {name, name.replace('_', '-'), prefix + name.replace('_', '-')} & declared
    }
    assert not missing


def test_every_import_of_the_package_is_a_dependency_for_rosdep_or_in_the_pip_list(
    package: Package, requirements: ModuleType
) -> None:
    pip_list = (ROOT / 'requirements-ros.txt').read_text().splitlines()
    by_pip = names([line for line in pip_list if line and not line.startswith('#')])
    keys = {each.name for each in package.exec_depends}
    key_of = {
        'opencv-python-headless': 'python3-opencv',
        'pillow': 'python3-pil',
        'pyyaml': 'python3-yaml',
    }
    # Installed separately, unless the robot has an accelerated build.
    by_pip.add('onnxruntime')
    # Only needed for the demo, simulation and views, which do not run on robots, and for the
    # optional language models.
    extras = requirements.extras('kilted')
    demo = names(extras['demo'] + extras['sim'] + extras['view'])
    demo |= names(extras['agents'] + extras['recall'])
    # `swarm feed` plays back files on a workstation.
    demo |= names(extras['feed'])
    # The link and the endpoint are optional, and name their requirement if it is missing.
    demo |= names(extras['zenoh'] + extras['metrics'])
    # The Kafka export runs on a site server.
    demo |= {name.replace('-', '_') for name in names(extras['kafka'])}
    missing = {
        name: place
        for name, place in needed(imported_packages(ROOT / 'swarm_consensus')).items()
        if name not in by_pip | keys | demo and key_of.get(name, f'python3-{name}') not in keys
    }
    assert not missing


def test_ros_pip_requirements_match_the_wheel_requirements(requirements: ModuleType) -> None:
    pip_list = (ROOT / 'requirements-ros.txt').read_text().splitlines()
    listed = {line for line in pip_list if line and not line.startswith('#')}
    # Keep the system numpy of Ubuntu 24.04, which other ROS 2 packages rely on.
    bound = "numpy < 2; python_version < '3.13'"
    assert bound in listed
    assert listed - {bound} <= set(requirements.runtime('kilted'))


@pytest.mark.parametrize(
    ('processor', 'python', 'has_wheel'),
    [('x86_64', '3.13', True), ('x86_64', '3.14', True), ('aarch64', '3.12', False)],
)
def test_cyclonedds_is_required_only_where_it_has_a_wheel(
    requirements: ModuleType, processor: str, python: str, has_wheel: bool
) -> None:
    (line,) = [each for each in requirements.runtime('kilted') if each.startswith('cyclonedds')]
    marker = Requirement(line).marker
    assert marker is not None
    assert marker.evaluate({'platform_machine': processor, 'python_version': python}) == has_wheel


def test_no_requirement_replaces_an_accelerated_onnxruntime(
    package: Package, requirements: ModuleType, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    lines = (ROOT / 'requirements-ros.txt').read_text().splitlines()
    assert 'onnxruntime' not in names([line for line in lines if line and line[0] != '#'])
    assert not [each for each in package.exec_depends if 'onnxruntime' in each.name]
    monkeypatch.setattr('site.getsitepackages', lambda: [str(tmp_path)])
    monkeypatch.setattr('site.getusersitepackages', lambda: str(tmp_path))
    assert 'onnxruntime' in names(requirements.runtime('kilted'))
    installed = tmp_path / 'onnxruntime_gpu-1.20.0.dist-info'
    installed.mkdir()
    (installed / 'METADATA').write_text('Name: onnxruntime-gpu\nVersion: 1.20.0\n')
    wanted = {name for name in names(requirements.runtime('kilted')) if 'onnxruntime' in name}
    assert wanted == {'onnxruntime-gpu'}


@pytest.mark.parametrize('build', ['opencv-python', 'opencv-contrib-python-headless'])
def test_no_requirement_replaces_another_build_of_opencv(
    requirements: ModuleType, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, build: str
) -> None:
    monkeypatch.setattr('site.getsitepackages', lambda: [str(tmp_path)])
    monkeypatch.setattr('site.getusersitepackages', lambda: str(tmp_path))
    assert 'opencv-python-headless' in names(requirements.runtime('kilted'))
    installed = tmp_path / f'{build.replace("-", "_")}-4.10.0.84.dist-info'
    installed.mkdir()
    (installed / 'METADATA').write_text(f'Name: {build}\nVersion: 4.10.0.84\n')
    assert {name for name in names(requirements.runtime('kilted')) if 'opencv' in name} == {build}


@pytest.mark.parametrize('folder', ['test', 'bench'])
def test_imports_of_tests_and_figures_are_declared_requirements(
    requirements: ModuleType, folder: str
) -> None:
    ros = 'kilted'
    extras = requirements.extras(ros)
    optional = extras['demo'] + extras['scores'] + extras['view'] + extras[folder]
    declared = names(requirements.runtime(ros) + optional)
    declared |= GENERATED
    local = {path.stem for path in (ROOT / folder).rglob('*.py')} | {
        'bench',
        'detector_training',
        'fuzz',
        'generated_files',
    }
    local |= {path.name for path in (ROOT / folder).rglob('*') if path.is_dir()}
    # The failover benchmarks use the processes and checks of the tests.
    local |= {path.name for path in (ROOT / 'test' / 'support').iterdir()}
    # Tests are skipped with a reason if these are not installed. pytest depends on packaging, and
    # pytest-xdist provides xdist.
    local |= {'launch', 'launch_ros', 'launch_testing', 'packaging'}
    local.add('ament_index_python')  # comes with rclpy
    local.add('rosidl_parser')  # comes with the generated messages
    local.add('orders_client')  # test_http_failover.py generates it
    # The scripts test/support/export_*.py run in environments that their tests create.
    local |= {'gguf', 'huggingface_hub', 'safetensors', 'skimage', 'timm', 'torch', 'transformers'}
    local |= {'optimum', 'rfdetr', 'torchvision', 'ultralytics'}
    if 'pytest-xdist' in declared:
        local.add('xdist')
    missing = {
        name: place
        for name, place in needed(imported_packages(ROOT / folder)).items()
        if name not in {each.lower() for each in local}
        and not {name, name.replace('_', '-'), 'ros-' + name.replace('_', '-')} & declared
    }
    assert not missing


@pytest.mark.parametrize('ros', ['kilted', 'jazzy'])
def test_requirements_are_well_formed_and_bounded_below(requirements: ModuleType, ros: str) -> None:
    lists = [requirements.build(ros), requirements.runtime(ros)]
    lists += requirements.extras(ros).values()
    for line in (line for each in lists for line in each):
        assert any(part.operator in {'>=', '=='} for part in Requirement(line).specifier), line


@pytest.mark.parametrize('ros', ['kilted', 'jazzy'])
def test_wheels_of_one_distribution_never_mix_with_another(
    requirements: ModuleType, ros: str
) -> None:
    lines = [*requirements.build(ros), *requirements.runtime(ros)]
    for each in (Requirement(line) for line in lines if line.startswith('ros-')):
        if ros == 'jazzy':
            assert each.name.startswith('ros-jazzy-')
        elif each.name not in {'ros-fastrtps-cmake-module', 'ros-python-cmake-module'}:
            # The two exceptions have the same version in both distributions and no compiled code.
            assert any(part.operator == '<' for part in each.specifier), each


@pytest.mark.skipif(shutil.which('make') is None, reason='make is not installed')
def test_make_without_a_target_lists_the_targets() -> None:
    result = subprocess.run(['make'], cwd=ROOT, capture_output=True, text=True)
    assert result.returncode == 0, result.stderr
    for target in ('demo', 'test', 'bench', 'lint', 'clean'):
        assert re.search(rf'^  {target} ', result.stdout, re.MULTILINE), result.stdout
