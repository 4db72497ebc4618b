"""Names of locations in the goals of ROS actions, such as `{'pose': 'shelf_b4'}`."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
import math
from typing import Any

from swarm_consensus.features.fleet.site.locations import Location, find_location

MAP_FRAME = 'map'


def with_poses(
    goal: Any, given: Mapping[str, Any], locations: Sequence[Location]
) -> dict[str, Any]:
    """
    Return a goal's fields, with the location's pose for each name in place of a PoseStamped.

    :raises ValueError: there is no such location.
    """

    def resolved(value: Any) -> Any:
        if isinstance(value, list):
            return [resolved(each) for each in value]
        if not isinstance(value, str):
            return value
        location = find_location(locations, value)
        half = (location.heading or 0.0) / 2.0
        pose = {
            'position': {'x': location.x, 'y': location.y},
            'orientation': {'z': math.sin(half), 'w': math.cos(half)},
        }
        return {'header': {'frame_id': MAP_FRAME}, 'pose': pose}

    fields = dict(given)
    # From Kilted on, NavigateThroughPoses has its poses in a nav_msgs/Goals.
    for name, kind in goal.get_fields_and_field_types().items():
        if 'geometry_msgs/PoseStamped' in kind and name in given:
            fields[name] = resolved(given[name])
        elif kind == 'nav_msgs/Goals' and isinstance(given.get(name), Mapping):
            fields[name] = with_poses(getattr(goal, name), given[name], locations)
    return fields
