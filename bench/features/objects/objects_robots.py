"""
Five robots that map a recording with real trackers, maps and relay over a simulated radio.

A robot's observations do not depend on the messages it receives, so tracking runs once and only the
radio differs between runs.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
import math
from random import Random

import numpy as np

from bench.features.objects.objects_data import ROBOTS, Floats, Recording
from swarm_consensus.core.decide.protocol.messages import RelayItem
from swarm_consensus.core.decide.protocol.relay import KNOWN, Relay
from swarm_consensus.core.decide.protocol.relay_records import FOR_EVER, RelayConfig
from swarm_consensus.core.loop.values.events import Input
from swarm_consensus.features.mapping.objects.map.absences import Visibility
from swarm_consensus.features.mapping.objects.map.object_map import MapSettings
from swarm_consensus.features.mapping.objects.messages import (
    ObjectPageNotification,
    ObjectPagesUpdate,
)
from swarm_consensus.features.mapping.objects.perception.detections import Detections, FieldOfView
from swarm_consensus.features.mapping.objects.perception.motion import MotionModel
from swarm_consensus.features.mapping.objects.perception.tracker import (
    Tracker,
    TrackerSettings,
    Tracks,
)
from swarm_consensus.features.mapping.objects.runtime.sharing import MapSharing

SECOND = 1_000_000_000
NAMES = {robot: f'robot_{robot}' for robot in ROBOTS}
CLASSES = ('cone', 'crate', 'barrel')
# Probability that a detection has the wrong class.
WRONG = 0.1
# Camera model: only half of the barcodes in view are read, and range is estimated from barcode
# size.
FIELD_OF_VIEW, RANGE_M, DETECTED = 1.05, 6.0, 0.3
RANGE_ERROR, RANGE_ERROR_GROWTH = 0.03, 0.01
BEARING_ERROR, SIDE_ERROR, HEIGHT_ERROR = 0.01, 0.01, 0.05
MOTION = MotionModel(lasting=0.5, lasting_s=1.0, creep=0.0005, moves_off_s=3000.0)
TRACKER = TrackerSettings(motion=MOTION, detection_probability=DETECTED, late_max_s=10.0)
STEP_S = 1.0
TICK_S = 0.1


def settings(robot: str) -> MapSettings:
    """Return the map settings of a robot."""
    sight = Visibility(DETECTED, MOTION.lasting_s)
    return MapSettings(robot, tuple(NAMES.values()), sight=sight)


@dataclass(frozen=True, slots=True)
class Moment:
    """Local state of a robot at one time; `view` is None without a new observation."""

    stamp_ns: int
    tracks: Tracks
    pose: tuple[float, ...]
    view: FieldOfView | None


def detections(
    rows: Floats, pose: Floats, random: np.random.Generator, stamp_ns: int
) -> Detections:
    """
    Convert the measurements of one instant to detections, with classes instead of barcodes.

    :param rows: rows of the measurement table.
    :param pose: x, y and heading of the robot.
    """
    far, angles = rows[:, 2], pose[2] + rows[:, 3]
    flat = np.zeros(len(rows))
    ahead = np.stack((np.cos(angles), np.sin(angles), flat), axis=-1)
    side = np.stack((-np.sin(angles), np.cos(angles), flat), axis=-1)
    along = RANGE_ERROR + RANGE_ERROR_GROWTH * far**2
    across = SIDE_ERROR + BEARING_ERROR * far
    covariances = (along**2)[:, None, None] * ahead[:, :, None] * ahead[:, None]
    covariances += (across**2)[:, None, None] * side[:, :, None] * side[:, None]
    covariances[:, 2, 2] += HEIGHT_ERROR**2
    told = rows[:, 1].astype(int) % len(CLASSES)
    wrong = random.random(len(rows)) < WRONG
    told = np.where(wrong, told + random.integers(1, len(CLASSES), len(rows)), told) % len(CLASSES)
    turn = np.array(
        [[math.cos(pose[2]), -math.sin(pose[2]), 0.0], [math.sin(pose[2]), math.cos(pose[2]), 0.0],
         [0.0, 0.0, 1.0]]
    )  # fmt: skip
    place = np.array([pose[0], pose[1], 0.0])
    return Detections(
        stamp_ns,
        place + far[:, None] * ahead,
        covariances,
        [{CLASSES[each]: 1.0} for each in told],
        np.zeros((len(rows), 3)),
        FieldOfView(place, turn, FIELD_OF_VIEW, 1.0, RANGE_M),
    )


def moments(
    recording: Recording, robot: int, seed: int, settings: TrackerSettings = TRACKER
) -> list[Moment]:
    """Return a robot's local state at each step, using ground-truth poses."""
    random = np.random.default_rng((seed, robot))
    tracker = Tracker(settings)
    rows = recording.measurements[robot]
    times, starts = np.unique(rows[:, 0], return_index=True)
    poses = recording.pose(robot, times)
    looks = list(zip(times, np.split(rows, starts[1:]), poses, strict=True))
    begin = min(table[0, 0] for table in recording.measurements.values())
    end = max(table[-1, 0] for table in recording.measurements.values())
    found = []
    done = 0
    for time in np.arange(begin, end + STEP_S, STEP_S).tolist():
        view = None
        while done < len(looks) and looks[done][0] <= time:
            stamp_ns = int(looks[done][0] * SECOND)
            seen = detections(looks[done][1], looks[done][2], random, stamp_ns)
            tracker.update(seen, stamp_ns)
            view = seen.view
            done += 1
        stamp_ns = int(time * SECOND)
        x, y, heading = recording.pose(robot, np.array([time]))[0].tolist()
        found.append(Moment(stamp_ns, tracker.tracks(stamp_ns), (x, y, 0.0, heading), view))
    return found


class Robot:
    """One robot: its map and the relay that sends its pages to its peers."""

    def __init__(self, robot: int, seed: int, known: MapSettings) -> None:
        self.name = NAMES[robot]
        self.sharing = MapSharing(known)
        self.map = self.sharing.map
        self.bytes = 0
        self._sequence = 0
        self._now_ns = 0
        config = RelayConfig(self.name, tuple(NAMES.values()), 1, round(TICK_S * 1e6))
        self.relay = Relay(config, Random(f'{seed}/{robot}'), self._admit)

    def _admit(self, item: RelayItem) -> int:
        number = int(item.topic.removeprefix('objects/'))
        sent = ObjectPageNotification(item.origin, item.incarnation, number, item.body)
        return FOR_EVER if self.sharing.receive(sent, self._now_ns) else KNOWN

    def step(self, moment: Moment) -> None:
        """Share the tracks of one time step."""
        self.sharing.pose, now_ns = moment.pose, moment.stamp_ns
        self.send(self.sharing.share(moment.tracks, now_ns, now_ns, moment.view), now_ns)

    def send(self, inputs: list[Input], now_ns: int) -> None:
        """Pass new pages to the relay."""
        self._now_ns = now_ns
        for each in inputs:
            for number, body in each.pages if isinstance(each, ObjectPagesUpdate) else ():
                self._sequence += 1
                self.bytes += len(body)
                self.relay.publish(
                    RelayItem(self.name, 1, self._sequence, f'objects/{number}', body)
                )


@dataclass(frozen=True, slots=True)
class Radio:
    """
    Loss and partition model of the simulated radio.

    :param loss: fraction of messages lost, independently at each receiver.
    :param split: start and end of the partition, as fractions of the run.
    :param apart: number of robots on the first side of the partition.
    """

    loss: float = 0.0
    split: tuple[float, float] = (2.0, 2.0)
    apart: int = 2


def run(
    known: dict[int, list[Moment]],
    radio: Radio,
    seed: int,
    watch: Callable[[float, list[Robot]], None] = lambda share, robots: None,
) -> list[Robot]:
    """
    Run the robots through the whole recording, sharing their tracks.

    :param watch: callback after each step, given the elapsed fraction of the run.
    """
    random = Random(seed)
    robots = [Robot(robot, seed, settings(NAMES[robot])) for robot in ROBOTS]
    steps = len(known[ROBOTS[0]])
    for step in range(steps):
        share = step / steps
        for robot, number in zip(robots, ROBOTS, strict=True):
            robot.step(known[number][step])
        exchange(robots, radio, random, radio.split[0] <= share < radio.split[1])
        watch(share, robots)
    return robots


def exchange(robots: list[Robot], radio: Radio, random: Random, cut: bool) -> None:
    """Deliver the messages of one step."""
    for _ in range(round(STEP_S / TICK_S)):
        for sender, receiver, message in _messages(robots):
            if cut and (sender < radio.apart) != (receiver < radio.apart):
                continue
            if random.random() >= radio.loss:
                robots[receiver].relay.receive(robots[sender].name, message)


def _messages(robots: list[Robot]) -> Iterator[tuple[int, int, object]]:
    """Yield sender, receiver and message for everything sent in one tick."""
    sent = []
    for place, robot in enumerate(robots):
        robot.relay.pass_time(1)
        sent += [(place, send.message) for send in robot.relay.take_effects()]
    for sender, message in sent:
        for receiver in range(len(robots)):
            if receiver != sender:
                yield sender, receiver, message
