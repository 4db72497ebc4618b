"""Interprets the launch argument `initial_pose`."""

from __future__ import annotations

from collections.abc import Sequence
import math

from swarm_consensus.features.fleet.site.locations import Location


def initial_pose_from(text: str, locations: Sequence[Location]) -> tuple[float, float, float]:
    """
    Return x, y and yaw, given these or the name of a location.

    :raises ValueError: the text is neither, or the location has no heading.
    """
    named = {location.name: location for location in locations}
    if location := named.get(text):
        if location.heading is None:
            raise ValueError(
                f'initial_pose:={text} has no heading, which AMCL needs. Give the location one in '
                f'swarm.yaml, or write initial_pose:={location.x},{location.y},YAW in rad.'
            )
        return location.x, location.y, location.heading
    invalid = ValueError(
        f'initial_pose:={text} is neither a location nor x,y,yaw in m and rad. '
        f'The locations are: {", ".join(named) or "none"}.'
    )
    try:
        x, y, yaw = map(float, text.split(','))
    except ValueError:
        raise invalid from None
    if not all(map(math.isfinite, (x, y, yaw))):
        raise invalid
    return x, y, yaw
