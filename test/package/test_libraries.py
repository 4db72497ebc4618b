"""The sets of older libraries are complete, and a run notices if it does not use its set."""

from __future__ import annotations

import importlib
from pathlib import Path
from types import ModuleType

from catkin_pkg.package import parse_package
import pytest
from swarm_testing.shadowing import check_shadowing


@pytest.fixture
def libraries(repository: Path, monkeypatch: pytest.MonkeyPatch) -> ModuleType:
    monkeypatch.syspath_prepend(repository / 'build_support')
    return importlib.import_module('libraries')


def test_every_python_package_from_rosdep_has_an_ubuntu_version(
    libraries: ModuleType, repository: Path
) -> None:
    package = parse_package(str(repository))
    keys = {dependency.name for dependency in package.exec_depends + package.test_depends}
    key_of = {
        'opencv-python-headless': 'python3-opencv',
        'pillow': 'python3-pil',
        'pyyaml': 'python3-yaml',
    }
    pinned = {key_of.get(name, f'python3-{name}') for name in libraries.UBUNTU_VERSIONS}
    # The package does not import pip.
    assert {key for key in keys if key.startswith('python3-')} - {'python3-pip'} <= pinned


def test_ubuntu_versions_meet_the_requirements(libraries: ModuleType) -> None:
    specifiers = {needed.name: needed.specifier for needed in libraries.user_requirements()}
    for name in specifiers.keys() & libraries.UBUNTU_VERSIONS.keys():
        assert libraries.UBUNTU_VERSIONS[name] in specifiers[name], name


def test_ubuntu_imports_name_each_library_of_users_with_an_ubuntu_version(
    libraries: ModuleType,
) -> None:
    needed = {each.name for each in libraries.user_requirements()}
    import_name = {'opencv-python-headless': 'cv2', 'pillow': 'PIL', 'pyyaml': 'yaml'}
    imports = {import_name.get(name, name) for name in needed & libraries.UBUNTU_VERSIONS.keys()}
    assert set(libraries.UBUNTU_IMPORTS) == imports


def test_file_is_chosen_if_it_or_a_module_that_it_imports_uses_a_library(
    libraries: ModuleType, tmp_path: Path
) -> None:
    sources = {
        'test_direct.py': 'def test():\n    import scipy.ndimage',
        'test_module.py': 'from swarm_consensus.features.fleet.site.graph import roadmap',
        'test_name.py': 'from swarm_consensus.features.fleet.site.graph.roadmap import name',
        'test_unrelated.py': 'import scipyx, swarm_consensus.core.ros.patches.catalog',
    }
    for name, source in sources.items():
        (tmp_path / name).write_text(source)
    chosen = [file.name for file in libraries.files_that_use(['scipy'], tmp_path)]
    assert chosen == ['test_direct.py', 'test_module.py', 'test_name.py']


def test_every_library_of_users_has_tests_for_its_lower_bound(
    libraries: ModuleType, repository: Path
) -> None:
    assert set(libraries.LOWEST_TESTS) == {needed.name for needed in libraries.user_requirements()}
    for tests in libraries.LOWEST_TESTS.values():
        for test in tests:
            assert (repository / 'test' / 'unit' / test.partition('::')[0]).is_file()


def test_run_fails_if_a_process_imports_a_library_from_elsewhere(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    old = tmp_path / 'old'
    new = tmp_path / 'new'
    for directory in (old, new):
        (directory / 'some_library').mkdir(parents=True)
        (directory / 'some_library' / '__init__.py').touch()
    monkeypatch.syspath_prepend(new)
    monkeypatch.setenv('PYTHONPATH', str(new))
    with pytest.raises(AssertionError, match='pytest imports from outside'):
        check_shadowing(old)
    monkeypatch.syspath_prepend(old)
    with pytest.raises(AssertionError, match='a child process imports from outside'):
        check_shadowing(old)
    monkeypatch.setenv('PYTHONPATH', str(old))
    check_shadowing(old)
