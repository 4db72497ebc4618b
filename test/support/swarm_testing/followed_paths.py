"""A base with the stock velocity smoother that drives the goals of the model's `follow_path`."""

from itertools import count, pairwise
import math

from swarm_consensus.simulation.nav2.course import advance
from swarm_consensus.simulation.nav2.model import GoalEnd, Nav2Model
from swarm_testing.polyline import Polyline

STEP_S = 0.05
# The limits of the stock velocity smoother, in m/s² and rad/s².
ACCELERATION = 2.5, 3.2
DONE = GoalEnd.SUCCEEDED, 0


def dense(corners, apart_m=0.05):
    poses = []
    for a, b in pairwise(corners):
        steps, yaw = round(math.dist(a, b) / apart_m), math.atan2(b[1] - a[1], b[0] - a[0])
        shares = (n / steps for n in range(bool(poses), steps + 1))
        poses += [(a[0] + (b[0] - a[0]) * x, a[1] + (b[1] - a[1]) * x, yaw) for x in shares]
    return poses


class Robot:
    """A disc of 0.2 m on a free floor; `box` is the x of an obstacle."""

    def __init__(self, yaw=0.0, **options):
        self.at, self.velocity, self.now_s = (0.0, 0.0, yaw), (0.0, 0.0), 0.0
        self.box, self.held, self.located = math.inf, False, True
        self.nav2, self.track, self.results = Nav2Model(self, **options), [], []
        self._goals = count()

    def pose(self, now_s):
        return self.at if self.located else None

    def has_scan(self, now_s):
        return True

    def is_free(self, place, now_s):
        return place[0] + 0.2 < self.box

    def on_map(self, place):
        return True

    def plan(self, start, goal, now_s):
        return Polyline([start[:2], goal[:2]])

    def follow(self, poses, **ids):
        assert self.nav2.follow(next(self._goals), poses, self.now_s, **ids)
        return self

    def step(self):
        wanted = self.nav2.step(self.now_s) or self.velocity
        self.velocity = tuple(
            now + max(-limit * STEP_S, min(limit * STEP_S, to - now))
            for now, to, limit in zip(self.velocity, wanted, ACCELERATION, strict=True)
        )
        self.now_s += STEP_S
        self.at = self.at if self.held else advance(self.at, self.velocity, STEP_S)
        self.track.append((*self.at[:2], self.velocity[0]))
        self.results += self.nav2.take_results()

    def run(self, duration_s):
        for _ in range(round(duration_s / STEP_S)):
            self.step()

    def finish(self):
        """Return the status and code of the newest goal, once it has ended."""
        self.step()
        while self.nav2.goal is not None and self.now_s < 100:
            self.step()
        return self.results[-1].status, self.results[-1].code

    def deviation(self, corners):
        line = dense(corners, 0.01)
        return max(min(math.dist(at[:2], each[:2]) for each in line) for at in self.track)
