"""The parameters of the gateway in consensus_node."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from swarm_consensus.core.settings.consensus import FeatureSettings


class GatewaySettings(FeatureSettings):
    """The topics that a robot offers to stations besides those of the package."""

    station_topics: tuple[str, ...] = ()
    """Further topics that stations may subscribe to, each as name and type, such as
    `scan:sensor_msgs/msg/LaserScan`. Images need the right `look`, others `read_topics`."""
    station_cameras: tuple[str, ...] = ()
    """The cameras of this robot's models, written like `station_topics`."""
    station_renames: tuple[str, ...] = ()
    """New names of the offered topics that only other nodes use, such as `odom:wheel/odom`."""


def replay_arguments(settings: Mapping[str, Any]) -> dict[str, Any]:
    """Return the arguments that the gateway gave to a recorded runtime."""
    return {'stations': settings.get('network.link', 'shared') != 'shared'}
