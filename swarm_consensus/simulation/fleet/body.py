"""The body and the sensors of a simulated robot, without physics."""

from __future__ import annotations

from swarm_consensus.simulation.fleet.floor import DrivableFloor
from swarm_consensus.simulation.nav2.course import Place, Polyline, Pose, Velocity, advance

SPEED_MPS = 0.5


class KinematicBody:
    """
    A differential drive with exact localization; implements `Chassis`.

    Walls stop it, and other robots do not.

    :ivar at: the true pose.
    :ivar lidar_works: set it to False to inject a dead lidar.
    """

    def __init__(self, floor: DrivableFloor, start: Pose) -> None:
        self.at = start
        self.lidar_works = True
        self._floor = floor

    def move(self, velocity: Velocity, duration_s: float) -> None:
        """Drive for a short time; against a wall, the robot only turns."""
        x_m, y_m, yaw = advance(self.at, velocity, duration_s)
        self.at = (x_m, y_m, yaw) if self._floor.fits((x_m, y_m)) else (*self.at[:2], yaw)

    def pose(self, now_s: float) -> Pose:
        return self.at

    def has_scan(self, now_s: float) -> bool:
        return self.lidar_works

    def on_map(self, place: Place) -> bool:
        return self._floor.contains(place)

    def plan(self, start: Pose, goal: Pose, now_s: float) -> Polyline | None:
        points = self._floor.path(start[:2], goal[:2])
        return None if points is None else Polyline(points, SPEED_MPS)
