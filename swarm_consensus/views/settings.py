"""The parameters of view_node, and the name of its topic."""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.parameter import Option, SettingsGroup

# Relative to the node's namespace, since the markers show a single swarm.
MARKERS_TOPIC = 'swarm_markers'
SITE_TOPIC = 'site_map'


class ViewSettings(SettingsGroup):
    """The swarm to show, and how its markers are drawn."""

    autostart: bool = True
    """Configure and activate at start, without a lifecycle manager."""
    swarm: str = ''
    """Name of the swarm to show. Empty: the first one discovered."""
    frame_id: str = 'map'
    """Frame of the markers, in which tasks and robots report their positions."""
    odom: str = 'odom'
    """Odometry topic (nav_msgs/Odometry) of each robot, relative to its namespace, for robots that
    take no tasks. Empty: none."""
    period: Annotated[float, Option(0.05, 60.0, 's')] = 0.5
    """Time between two updates of the markers."""
    size: Annotated[float, Option(0.01, 1000.0, 'm')] = 0.5
    """Diameter of a robot's marker. All other markers scale with it."""
    site_map: str = ''
    """Nav2 map file to publish on `site_map`; the launch files take it from `site`. Empty: none."""


VIEW_PARAMETERS = ViewSettings.parameters()
