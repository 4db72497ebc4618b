"""
A pytest plugin that checks that a run of build_support/libraries.py uses the libraries of its set.

Child processes inherit the set, unless a test replaces their PYTHONPATH.
"""

from __future__ import annotations

from importlib.metadata import distributions
from importlib.util import find_spec
from pathlib import Path
import subprocess
import sys

import pytest

_PRINT_ORIGINS = """
import importlib.util, sys
for package in sys.argv[1:]:
    print(importlib.util.find_spec(package).origin)
"""


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption('--libraries', type=Path, help='directory that must shadow the environment')


def pytest_report_header(config: pytest.Config) -> str:
    installed = distributions(path=[str(config.getoption('libraries'))])
    versions = sorted(f'{library.name.lower()} {library.version}' for library in installed)
    return f'libraries: {", ".join(versions)}'


def check_shadowing(directory: Path) -> None:
    """Assert that this process and its children import the directory's packages from there."""
    packages = [file.parent.name for file in directory.glob('*/__init__.py')]
    assert packages, f'{directory} has no packages'
    # For a package that is imported already, `find_spec` returns where it came from.
    own = [find_spec(package).origin for package in packages]
    output = subprocess.check_output([sys.executable, '-c', _PRINT_ORIGINS, *packages], text=True)
    for process, origins in (('pytest', own), ('a child process', output.splitlines())):
        outside = [origin for origin in origins if not Path(origin).is_relative_to(directory)]
        assert not outside, f'{process} imports from outside {directory}: {outside}'


@pytest.fixture(scope='session', autouse=True)
def shadowed_libraries(pytestconfig: pytest.Config) -> None:
    """Run the check in each worker, after the test files have been imported."""
    check_shadowing(pytestconfig.getoption('libraries'))
