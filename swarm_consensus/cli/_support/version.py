"""The output of `swarm --version`."""

from __future__ import annotations

from collections.abc import Iterator
from importlib.metadata import version
import os

from swarm_consensus.core.base.commit import commit
from swarm_consensus.core.radio.wire import frame
from swarm_consensus.core.settings.version import package_version

# The ROS wheels do not set ROS_DISTRO; the major version of rclpy identifies them.
_WHEEL_DISTRIBUTIONS = {'7': 'jazzy', '9': 'kilted'}


def version_lines() -> Iterator[str]:
    """Yield the lines one by one, since loading a missing middleware exits the process."""
    yield f'swarm_consensus {package_version()}'
    yield f'commit: {commit()}'
    yield f'wire version: {frame.VERSION}'
    try:
        from rclpy.utilities import get_rmw_implementation_identifier
    except ImportError as error:
        yield f'ROS distribution: none ({error})'
        return
    rclpy = version('rclpy')
    wheels = _WHEEL_DISTRIBUTIONS.get(rclpy.partition('.')[0], 'unknown')
    yield f'ROS distribution: {os.environ.get("ROS_DISTRO") or wheels} (rclpy {rclpy})'
    yield f'middleware: {get_rmw_implementation_identifier()}'
