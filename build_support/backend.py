"""
Build backend for pyproject.toml: setuptools, with two additions it cannot configure.

The build requirements depend on the ROS 2 distribution (requirements.py). An editable installation
(`pip install -e .`) also needs the compiled interfaces, so it is a regular wheel that contains
them, plus a finder for the source tree instead of our modules (setup.py).
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
import os

import requirements
from setuptools import build_meta
from setuptools.build_meta import build_sdist, get_requires_for_build_sdist

__all__ = [
    'build_editable',
    'build_sdist',
    'build_wheel',
    'get_requires_for_build_editable',
    'get_requires_for_build_sdist',
    'get_requires_for_build_wheel',
    'prepare_metadata_for_build_editable',
    'prepare_metadata_for_build_wheel',
]

# build_editable() sets this variable for setup.py, which runs in this process.
EDITABLE_VARIABLE = 'SWARM_CONSENSUS_EDITABLE'

build_wheel = build_meta.build_wheel
prepare_metadata_for_build_wheel = build_meta.prepare_metadata_for_build_wheel
prepare_metadata_for_build_editable = build_meta.prepare_metadata_for_build_wheel


def get_requires_for_build_wheel(config_settings=None):
    """Return the requirements of setuptools and of the interface build."""
    # First, because setuptools runs setup.py, which an unsupported Python may fail to import.
    ros = requirements.distribution()
    return [*build_meta.get_requires_for_build_wheel(config_settings), *requirements.build(ros)]


get_requires_for_build_editable = get_requires_for_build_wheel


def build_editable(wheel_directory, config_settings=None, metadata_directory=None):
    """Build the wheel of an editable installation."""
    with _editable():
        return build_meta.build_wheel(wheel_directory, config_settings, metadata_directory)


@contextmanager
def _editable() -> Iterator[None]:
    os.environ[EDITABLE_VARIABLE] = '1'
    try:
        yield
    finally:
        del os.environ[EDITABLE_VARIABLE]
