"""The parameters of station_node."""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.parameter import Option, SettingsGroup


class StationSettings(SettingsGroup):
    """The swarm to mirror, and the key to use."""

    autostart: bool = True
    """Configure and activate at start, without a lifecycle manager."""
    swarm_file: Annotated[str, Option(required=True)] = ''
    """Path of the swarm.yaml."""
    name: str = ''
    """Name of the station's key. Empty: the only key of a station in the key directory."""
    link_domain_id: Annotated[int, Option(-1, 232)] = -1
    """DDS domain of the link. -1: as swarm.yaml and ROS_DOMAIN_ID determine it."""
    listed_robots_max: Annotated[int, Option(0, 1000, 'robots')] = 8
    """How many robots offer all their services at all times. A service of another robot appears
    when a client for it does, which saves memory and discovery."""
    exclusive: bool = False
    """The domain is reserved for this station and one command; other commands do not use it."""


STATION_PARAMETERS = StationSettings.parameters()
