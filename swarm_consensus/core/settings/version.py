"""The versions of this package and of rclpy, read without large modules that nodes do not need."""

from __future__ import annotations

from functools import cache
from importlib.util import find_spec
from pathlib import Path
import re

from swarm_consensus.core.settings.swarm_paths import package_share

KILTED_RCLPY = 9  # major version


def package_version() -> str:
    """
    Return the version in package.xml.

    :raises ValueError: the package is not installed.
    """
    # An editable installation runs the checkout, which may be newer than the installed manifest.
    manifest = Path(__file__).resolve().parents[3] / 'package.xml'
    if not manifest.is_file():
        manifest = package_share('swarm_consensus') / 'package.xml'
    found = re.search(r'<version>([^<]+)</version>', manifest.read_text(encoding='utf-8'))
    return 'unknown' if found is None else found[1]


@cache
def rclpy_major() -> int | None:
    """Return the major version of rclpy without importing it; None if it is not installed."""
    spec = find_spec('rclpy')
    if spec is not None and spec.origin is not None:
        # The name of the metadata directory normally has the version.
        beside = Path(spec.origin).parents[1].glob('rclpy-[0-9]*.*-info')
        if len(majors := {re.split('[-.]', each.name)[1] for each in beside}) == 1:
            return int(majors.pop())
    from importlib.metadata import PackageNotFoundError, version

    try:
        return int(version('rclpy').partition('.')[0])
    except PackageNotFoundError:
        return None
