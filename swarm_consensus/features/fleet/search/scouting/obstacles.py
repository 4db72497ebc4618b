"""The robots, objects and scan points that block a camera's view, as discs: x, y and radius."""

from __future__ import annotations

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.features.fleet.search.scouting import visibility
from swarm_consensus.features.fleet.search.scouting.visibility import RobotCamera
from swarm_consensus.features.fleet.site.site import Site
from swarm_consensus.features.mapping.objects.runtime.sharing import MapSharing

# The radius of an object whose size is unknown.
OBJECT_RADIUS_M = 0.15
SCAN_POINT_RADIUS_M = 0.05
# A scan point that is this close before a wall belongs to the wall.
WALL_M = 0.15


def known_discs(site: Site, sharing: MapSharing) -> Floats:
    """Return the other robots and the objects of the map, [n, 3]."""
    discs = [(*place, site.robot_radius) for place in sharing.map.teammate_places()]
    if (objects := sharing.map.objects()) is not None:
        radii_m = objects.sizes[:, :2].max(axis=1) / 2
        radii_m[radii_m <= 0.0] = OBJECT_RADIUS_M
        discs += np.column_stack((objects.positions[:, :2], radii_m)).tolist()
    return np.array(discs).reshape(-1, 3)


def image_depths(
    site: Site, sharing: MapSharing, camera: RobotCamera, scan: Floats | None
) -> Floats:
    """Return how far each ray of an image gets; `scan` has the lidar's points on the map."""
    view = camera.view
    origin = view.position[:2]
    walls = visibility.wall_depths(
        site.floor, origin, view.range_m, direction=camera.direction, angle=view.horizontal
    )
    discs = known_discs(site, sharing)
    if scan is not None:
        distance_m, bearing = visibility.polar(origin, scan)
        before_walls = scan[visibility.are_visible(walls, distance_m + WALL_M, bearing)]
        scanned = np.pad(before_walls, ((0, 0), (0, 1)), constant_values=SCAN_POINT_RADIUS_M)
        discs = np.vstack((discs, scanned))
    return visibility.shadowed(walls, origin, discs)
