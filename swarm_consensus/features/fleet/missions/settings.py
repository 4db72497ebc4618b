"""The parameters of consensus_node for missions."""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.parameter import Option
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.settings.consensus import FeatureSettings


class MissionSettings(FeatureSettings):
    """The missions and activities of a robot."""

    missions: tuple[str, ...] = ()
    """Missions that this robot can run: `package.module:function`, or
    `<name>=package.module:function`."""
    activities: tuple[str, ...] = ()
    """Activities that this robot can run for missions, written like `missions`, or
    `<name>=action:<ROS action>:<package>/action/<Type>`. Add `{<field>: $token}` to put the
    activity's token into a field of the goal."""
    mission_folder: str = ''
    """Directory with modules of `missions` and `activities` that are not installed."""
    harmless_activities: tuple[str, ...] = ()
    """Names of activities that cause no motion and keep running during a stop of all robots."""
    mission_lease_ns: Annotated[int, Option(0.5, 3600.0, 's')] = 5 * SECOND
    """Silence after which another robot takes over a robot's missions."""
    mission_activities_max: Annotated[int, Option(1, 1000)] = 16
    """Maximum number of concurrent activities on this robot."""
