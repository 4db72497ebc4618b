"""The output of `swarm --version`."""

from __future__ import annotations

from collections.abc import Iterator
from importlib.metadata import version
import os
from pathlib import Path
from xml.etree import ElementTree

from swarm_consensus.core.base.commit import commit
from swarm_consensus.core.runtime.formats import NEWEST_FORMAT
from swarm_consensus.core.settings.swarm_paths import package_share

# The ROS wheels do not set ROS_DISTRO; the major version of rclpy identifies them.
_WHEEL_DISTRIBUTIONS = {'7': 'jazzy', '9': 'kilted'}


def version_lines() -> Iterator[str]:
    """Yield the lines one by one, since loading a missing middleware exits the process."""
    yield f'swarm_consensus {_package_version()}'
    yield f'commit: {commit()}'
    yield f'newest format: {NEWEST_FORMAT}'
    try:
        from rclpy.utilities import get_rmw_implementation_identifier
    except ImportError as error:
        yield f'ROS distribution: none ({error})'
        return
    rclpy = version('rclpy')
    wheels = _WHEEL_DISTRIBUTIONS.get(rclpy.partition('.')[0], 'unknown')
    yield f'ROS distribution: {os.environ.get("ROS_DISTRO") or wheels} (rclpy {rclpy})'
    yield f'middleware: {get_rmw_implementation_identifier()}'


def _package_version() -> str:
    # An editable installation runs the checkout, which may be newer than the installed manifest.
    manifest = Path(__file__).resolve().parents[3] / 'package.xml'
    if not manifest.is_file():
        manifest = package_share('swarm_consensus') / 'package.xml'
    return ElementTree.parse(manifest).findtext('version', 'unknown')
