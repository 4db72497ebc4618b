"""Positions in the embedded world at which walls separate robots; needs no ROS."""

from __future__ import annotations

import math

# Three robots in line of sight of each other. The third faces along a wall; after it drives
# BEHIND_M, the wall separates it from the other two.
AROUND_A_WALL = ((3.0, 1.0, 0.0), (3.0, 1.8, 0.0), (5.2, 3.2, -math.pi / 2))
BEHIND_M = 2.0
# With these values, the wall blocks every frame.
RANGE_M, WALL_M = 4.5, 4.0
