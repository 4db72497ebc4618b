"""One seeded run: robots with the smallest file for zones, in a room in which all things move."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import partial
import math
from random import Random

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.core.base.geometry.uncertainty import MOVING_DEVIATIONS
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.beliefs.zone_beliefs import zone_belief
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.inference.zones.camera import ZoneCamera
from swarm_consensus.inference.zones.image import PosedImage
from swarm_consensus.simulation.in_process import InProcessSwarm
from swarm_consensus.simulation.robot_settings import settings_of
from swarm_consensus.simulation.subscribers import Subscribers
from swarm_consensus.simulation.trace import Trace
from swarm_consensus.simulation.zones.checker import ZoneChecker
from swarm_consensus.simulation.zones.scene import ROOM_M, Room, SimulatedCamera, Walker

DURATION_S = 20.0
STEP_S = 0.2
MODEL_S = 0.1
BOOT_S = 3.0


@value
class ZoneReport:
    """A run that passed all checks, with the digest of its trace and counts of what happened."""

    seed: int
    digest: str
    totals: dict[str, int]


class ZoneSwarm:
    """
    Robots that each have one camera, and a program that watches each zone for a person.

    :param zones: left, bottom, right and top of each subject's zone.
    :param keys: further keys of each subject, each after a comma.
    """

    def __init__(
        self,
        robots: int,
        zones: Mapping[str, Sequence[float]],
        *,
        seed: int = 1,
        loss: float = 0.0,
        keys: str = '',
        trace: Trace | None = None,
    ) -> None:
        text = f'swarm: zones\nrobots: {robots}\ninference: [{{model: detector.onnx}}]\nsubjects:\n'
        for subject, (left, bottom, right, top) in zones.items():
            corners = [[left, bottom], [right, bottom], [right, top], [left, top]]
            text += f'  {subject}: {{detect: person, zone: {corners}{keys}}}\n'
        # No robot is selected, so the model file need not exist.
        settings = settings_of(parse_swarm(text, 'swarm.yaml', robots=()))
        self._zones = {policy.name: policy.zone for policy in settings[0].config.policies}
        self.swarm = InProcessSwarm(settings, seed, loss=loss, observer=trace)
        self._subscribers = Subscribers(self.swarm.world)
        labels = dict.fromkeys(zones, ('person',))
        self._cameras = {robot: ZoneCamera(self._zones, labels) for robot in self.swarm.robots}
        self.swarm.run(BOOT_S)

    def on_image(self, robot: str, image: PosedImage) -> None:
        """Give a robot an image that is taken now; its model needs `MODEL_S`."""
        world = self.swarm.world
        age_ns = round(MODEL_S * SECOND)
        for subject, cells in self._cameras[robot].update(image).items():
            belief = zone_belief(subject, self._zones[subject], cells, age_ns)
            world.at(world.now_ns + age_ns, partial(world.put_in_slot, robot, belief))

    def choice(self, robot: str, subject: str) -> str:
        """Return the DECIDED answer that a robot's program holds, or ''."""
        decision = self._subscribers.answer(robot, subject)
        return decision.choice if decision and decision.status is Status.DECIDED else ''


class ZoneRun:
    """The run of one seed. It has lost packets, a camera that ends, and a robot that crashes."""

    def __init__(self, seed: int, trace: Trace | None = None) -> None:
        self._seed = seed
        self._trace = trace or Trace()
        random = Random(f'{seed}/zones')
        self._random = random
        self._room = Room(np.array([_wall(random) for _ in range(random.randint(1, 3))]))
        zones = {f'zone_{n}': self._zone() for n in range(random.randint(1, 3))}
        self._checker = ZoneChecker(self._room, zones)
        self._subjects = tuple(zones)
        self._swarm = ZoneSwarm(
            random.randint(2, 5),
            {subject: zone.tolist() for subject, zone in zones.items()},
            seed=seed,
            loss=random.choice([0.0, 0.1, 0.3]),
            keys=random.choice(['', '', ', level: committed']),
            trace=self._trace,
        )
        targets = [(zone[:2] + zone[2:]) / 2 for zone in zones.values()]
        robots = self._swarm.swarm.robots
        self._cameras = {robot: self._camera(random.choice(targets)) for robot in robots}
        people = (random.choice(targets) for _ in range(random.randint(0, 3)))
        self._people = [self._walker(random.uniform(0.4, 1.4), target) for target in people]

    def run(self) -> ZoneReport:
        """Run to the end; raise UnseenZoneError if the invariant is broken."""
        random = self._random
        swarm = self._swarm.swarm
        steps = round(DURATION_S / STEP_S)
        blind, crashed = (random.choice(swarm.robots) for _ in range(2))
        blind_step, crash_step = (random.randrange(2 * steps) for _ in range(2))
        for step in range(steps):
            if step == blind_step:
                self._cameras.pop(blind, None)
            if step == crash_step:
                self._cameras.pop(crashed, None)
                swarm.crash(crashed)
            self._step()
        return ZoneReport(self._seed, self._trace.digest, dict(self._checker.totals))

    def _step(self) -> None:
        swarm = self._swarm.swarm
        for walker in (*self._people, *(camera.body for camera in self._cameras.values())):
            walker.step(self._room, self._random, STEP_S)
        people = np.reshape([person.place for person in self._people], (-1, 2))
        for robot, camera in self._cameras.items():
            self._checker.on_image(camera.pose, swarm.now_s)
            self._swarm.on_image(robot, camera.image(self._room, people, self._random, swarm.now_s))
        swarm.run(STEP_S)
        for robot in swarm.robots:
            for subject in self._subjects:
                choice = self._swarm.choice(robot, subject)
                self._checker.on_answer(robot, subject, choice, people, swarm.now_s)

    def _zone(self) -> Floats:
        """Return a rectangle, which may include a wall."""
        half_m = np.array([self._random.uniform(0.5, 1.3) for _ in range(2)])
        centre = self._room.free_place(self._random).clip(half_m, ROOM_M - half_m)
        return np.round(np.hstack([centre - half_m, centre + half_m]), 2)

    def _walker(self, speed_mps: float, target: Floats) -> Walker:
        """Return a walker that begins by facing a place."""
        place = self._room.free_place(self._random)
        east_m, north_m = target - place
        return Walker(place, math.atan2(north_m, east_m), speed_mps)

    def _camera(self, target: Floats) -> SimulatedCamera:
        random = self._random
        is_fixed = random.random() < 0.3
        body = self._walker(0.0 if is_fixed else random.uniform(0.1, 0.6), target)
        if is_fixed:
            return SimulatedCamera(body, random.uniform(2.0, 3.0), random.uniform(0.3, 0.6))
        position_m, yaw = random.choice([MOVING_DEVIATIONS, (0.15, 0.04), (0.4, 0.15)])
        direction = random.uniform(0.0, math.tau)
        error_m = position_m * random.uniform(0.0, 1.4)
        has_map = random.random() < 0.7
        return SimulatedCamera(
            body,
            height_m=random.uniform(0.25, 1.2),
            tilt=random.uniform(0.0, 0.2),
            has_map=has_map,
            has_lidar=not has_map or random.random() < 0.5,
            deviations=(position_m, yaw),
            error=(
                error_m * math.cos(direction),
                error_m * math.sin(direction),
                yaw * random.uniform(-1.4, 1.4),
            ),
        )


def _wall(random: Random) -> list[float]:
    sides_m = [random.uniform(1.0, 4.0), random.uniform(0.1, 0.6)]
    random.shuffle(sides_m)
    low = [random.uniform(1.0, room_m - 1.0 - m) for room_m, m in zip(ROOM_M, sides_m, strict=True)]
    return [*low, low[0] + sides_m[0], low[1] + sides_m[1]]


def run_seed(seed: int, lines_max: int = 0) -> tuple[ZoneReport | None, Exception | None, Trace]:
    """Run a seed; return the report or the exception, and a trace of at most so many lines."""
    trace = Trace(lines_max)
    try:
        return ZoneRun(seed, trace).run(), None, trace
    except Exception as error:  # noqa: BLE001 - any exception is a failure of the seed
        return None, error, trace


def command(seed: int) -> str:
    """Return the command that replays a seed."""
    return f'swarm simulate --zones --seed {seed} --trace'
