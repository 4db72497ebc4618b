"""Robots that drive among objects using only odometry, which drifts and has a random origin."""

from __future__ import annotations

import math

import numpy as np

from swarm_consensus.features.mapping.objects.landmarks.filter import rotation
from swarm_consensus.features.mapping.objects.landmarks.frames import SavedLandmarks
from swarm_consensus.features.mapping.objects.landmarks.localization import OdometryLook
from swarm_consensus.features.mapping.objects.landmarks.slam import SlamSettings
from swarm_consensus.features.mapping.objects.map.object_map import MapSettings
from swarm_consensus.features.mapping.objects.perception.detections import Detections, FieldOfView
from swarm_consensus.features.mapping.objects.runtime.localization import MapLocalizer
from swarm_consensus.features.mapping.objects.runtime.sharing import MapSharing
from swarm_testing.object_team import Sharer
from swarm_testing.things import LABELS, SECOND, Floats

PERIOD_S, SPEED, RANGE_M, ANGLE = 0.5, 0.3, 5.0, 2.0


class Rover(Sharer):
    """
    A simulated robot with odometry and a map localizer.

    :ivar pose: true x, y and heading; `odometry` is the wheel-based estimate.
    """

    def __init__(
        self, name: str, names: tuple[str, ...], pose: Floats, seed: int, boot: int = 1,
        memory: SavedLandmarks | None = None,
    ) -> None:  # fmt: skip
        remembered = () if memory is None else (memory.objects, memory.frame)
        super().__init__(name, boot, MapSharing(MapSettings(name, names), boot, *remembered))
        self.localizer = MapLocalizer(name, self.sharing, SlamSettings(range_m=RANGE_M))
        self.random = np.random.default_rng((seed, boot))
        self.pose = pose
        self.odometry = self.random.uniform(-3.0, 3.0, 3)
        self.scale = self.random.normal(1.0, 0.03)

    def go(self, things: Floats, labels: list[str], time_s: float) -> None:
        """Drive one step along a circle and detect objects."""
        turn = PERIOD_S * SPEED / 2.0
        self.pose = _after(self.pose, PERIOD_S * SPEED, turn)
        slip = self.random.normal(0.0, 0.003)
        self.odometry = _after(self.odometry, PERIOD_S * SPEED * self.scale, turn * 1.03 + slip)
        ways = (things - self.pose[:2]) @ rotation(self.pose[2])
        far, angles = np.hypot(*ways.T), np.abs(np.arctan2(ways[:, 1], ways[:, 0]))
        seen = (far < RANGE_M) & (angles < ANGLE / 2.0) & (self.random.random(len(far)) < 0.8)
        turned = np.eye(3)
        turned[:2, :2] = rotation(self.odometry[2])
        found = ways[seen] + self.random.normal(0.0, 0.04, (int(seen.sum()), 2))
        here = np.array([*self.odometry[:2].tolist(), 0.0])
        positions = here + np.column_stack((found, np.full(len(found), 0.4))) @ turned.T
        view = FieldOfView(here, turned, ANGLE, 1.0, RANGE_M)
        detections = Detections(
            round(time_s * SECOND),
            positions,
            np.repeat(0.04**2 * np.eye(3)[None], len(found), axis=0),
            [{labels[each]: 0.9} for each in np.flatnonzero(seen).tolist()],
            np.full((len(found), 3), 0.3),
            view,
        )
        self.localizer.looks.append(OdometryLook(detections, self.odometry[:2], self.odometry[2]))

    def tell(self, time_s: float) -> None:
        """Estimate the pose and send the changed pages."""
        self.send(self.localizer.step(round(time_s * SECOND), time_s))

    @property
    def place(self) -> Floats | None:
        """Return the robot's map position, computed from map -> odom and its odometry."""
        way = None if self.localizer.located is None else self.localizer.located.way
        return None if way is None else way.apply(self.odometry[None, :2])[0]


class OdometryTeam:
    """
    Robots in a 10 x 10 m room with three kinds of objects.

    :ivar apart: names of the robots that are partitioned from the rest.
    """

    def __init__(self, count: int, seed: int) -> None:
        random = np.random.default_rng(seed)
        grid = np.array([(x, y) for x in range(-4, 5, 2) for y in range(-4, 5, 2)], np.float64)
        self.things = grid + random.uniform(-0.6, 0.6, grid.shape)
        self.labels = [LABELS[each] for each in random.integers(3, size=len(grid)).tolist()]
        self.names = tuple(f'robot_{number + 1}' for number in range(count))
        starts = [np.array([math.cos(n), math.sin(n), 2.0 * n]) for n in range(count)]
        self.robots = [
            Rover(name, self.names, start, seed + number)
            for number, (name, start) in enumerate(zip(self.names, starts, strict=True))
        ]
        self.time_s = 1_000.0
        self.apart: frozenset[str] = frozenset()

    def restart(self, place: int, memory: SavedLandmarks | None = None) -> None:
        """Restart a robot, which resets its odometry."""
        old = self.robots[place]
        self.robots[place] = Rover(old.name, self.names, old.pose, place, old.boot + 1, memory)

    def go(self, seconds: float) -> None:
        """Drive all robots and exchange their pages once per second."""
        for step in range(round(seconds / PERIOD_S)):
            self.time_s += PERIOD_S
            for robot in self.robots:
                robot.go(self.things, self.labels, self.time_s)
                if step % 2:
                    robot.tell(self.time_s)
            if step % 2:
                self._exchange()

    def _exchange(self) -> None:
        for sender in self.robots:
            for robot in self.robots:
                if robot is sender or (robot.name in self.apart) != (sender.name in self.apart):
                    continue
                for number in sender.told:
                    robot.receive(sender, number, round(self.time_s * SECOND))


def _after(pose: Floats, way: float, turn: float) -> Floats:
    x, y, heading = pose.tolist()
    return np.array([x + way * math.cos(heading), y + way * math.sin(heading), heading + turn])
