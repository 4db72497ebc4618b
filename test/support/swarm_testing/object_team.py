"""Robots that observe the same objects independently and share their observations."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from random import Random
from typing import Any

import numpy as np

from swarm_consensus.core.loop.values.events import Input
from swarm_consensus.features.mapping.objects.map.identities import Remembered
from swarm_consensus.features.mapping.objects.map.matching import LikelyObjects
from swarm_consensus.features.mapping.objects.map.object_map import MapSettings
from swarm_consensus.features.mapping.objects.messages import (
    ObjectPageNotification,
    ObjectPagesUpdate,
)
from swarm_consensus.features.mapping.objects.perception.detections import Detections, FieldOfView
from swarm_consensus.features.mapping.objects.perception.tracker import Tracker, TrackerSettings
from swarm_consensus.features.mapping.objects.runtime.sharing import MapSharing
from swarm_testing.things import SECOND, Floats

ALL_AROUND = FieldOfView(np.array([0.0, 0.0, 5.0]), np.eye(3), 7.0, 7.0, 100.0)
NOWHERE = FieldOfView(np.array([0.0, 0.0, 500.0]), np.eye(3), 7.0, 7.0, 1.0)


class Sharer:
    """A robot's shared map and the latest version of each page it has sent."""

    def __init__(self, name: str, boot: int, sharing: MapSharing) -> None:
        self.name, self.boot, self.sharing, self.map = name, boot, sharing, sharing.map
        self.told: dict[int, bytes] = {}
        self.bytes = 0

    def send(self, inputs: list[Input]) -> None:
        """Record the sent pages, in place of the runtime."""
        for each in inputs:
            if isinstance(each, ObjectPagesUpdate):
                self.told.update(each.pages)
                self.bytes += sum(len(page) for _, page in each.pages)

    def receive(self, sender: Sharer, number: int, now_ns: int) -> bool:
        """Receive a page, which must be valid; return whether it was accepted."""
        sent = ObjectPageNotification(sender.name, sender.boot, number, sender.told[number])
        accepted = self.sharing.receive(sent, now_ns)
        assert not self.sharing.problems.reasons
        return accepted


class Member(Sharer):
    """One robot with a tracker."""

    def __init__(
        self,
        name: str,
        names: Sequence[str],
        boot: int = 1,
        remembered: Sequence[Remembered] = (),
        **settings: Any,
    ) -> None:
        known = MapSettings(name, tuple(names), **settings)
        super().__init__(name, boot, MapSharing(known, boot, remembered))
        self.tracker = Tracker(TrackerSettings(tracks_max=1_000))

    def objects(self) -> LikelyObjects:
        found = self.map.objects()
        assert found is not None
        return found


class Team:
    """
    A team of robots that observe the same objects.

    :ivar frames: heading and origin of each robot's own frame, if it has one, by robot index.
    :ivar errors: offset added to all positions that a robot detects, by robot index.
    :param loss: fraction of messages lost; all are resent periodically, as the relay does.
    """

    def __init__(self, count: int, *, seed: int = 0, loss: float = 0.0, **settings: float) -> None:
        self.names = [f'robot_{number + 1}' for number in range(count)]
        self.robots = [Member(name, self.names, **settings) for name in self.names]
        self.random, self.noise = Random(seed), np.random.default_rng(seed)
        self.loss = loss
        self.time_s = 100.0
        self.frames: dict[int, tuple[float, Floats]] = {}
        self.errors: dict[int, Floats] = {}
        self.sides: tuple[Collection[str], ...] = (self.names,)

    def look(
        self, things: Sequence[tuple[str, Floats]], seers: Collection[int] | None = None
    ) -> None:
        """Advance half a second: `seers` observe the objects, and all robots share updates."""
        self.time_s += 0.5
        stamp_ns = round(self.time_s * SECOND)
        for place, robot in enumerate(self.robots):
            sees = seers is None or place in seers
            count = len(things) if sees else 0
            view = ALL_AROUND if sees else NOWHERE
            positions = np.array([at for _, at in things[:count]]).reshape(count, 3)
            if place in self.frames:
                heading, origin = self.frames[place]
                cosine, sine = np.cos(heading), np.sin(heading)
                turn = np.array([[cosine, -sine, 0.0], [sine, cosine, 0.0], [0.0, 0.0, 1.0]])
                positions = (positions - origin) @ turn
            detections = Detections(
                stamp_ns,
                positions + self.noise.normal(0.0, 0.03, (count, 3)) + self.errors.get(place, 0.0),
                np.repeat(np.eye(3)[None] * 0.03**2, count, axis=0),
                [{label: 0.9} for label, _ in things[:count]],
                np.full((count, 3), 0.1),
                view,
            )
            assert robot.tracker.update(detections, stamp_ns) is None
            robot.send(
                robot.sharing.share(robot.tracker.tracks(stamp_ns), stamp_ns, stamp_ns, view)
            )
        self.tell()

    def tell(self) -> None:
        """Deliver each robot's latest pages to the others, reordered, duplicated or lost."""
        now_ns = round(self.time_s * SECOND)
        messages = [
            (sender, receiver, number)
            for sender in self.robots
            for receiver in self.robots
            for number in (*sender.told, *sender.told)
            if sender is not receiver
            and any(sender.name in side and receiver.name in side for side in self.sides)
        ]
        self.random.shuffle(messages)
        for sender, receiver, number in messages:
            if self.random.random() >= self.loss:
                receiver.receive(sender, number, now_ns)
