"""
CPU time and traffic of the shared map per robot, with five robots and fifty objects.

All robots see the same objects at 10 Hz. One robot is measured while it receives tracks, merges
them into objects and publishes its own. For local tracking, see `make bench ONLY=tracking`. The
cost may grow in proportion to the total number of tracks.
"""

from __future__ import annotations

import math
import time
from typing import Any

import numpy as np

from bench.rows import row
from swarm_consensus.features.mapping.objects.map.object_map import MapSettings, ObjectMap
from swarm_consensus.features.mapping.objects.map.pages import TRACKS_PER_PAGE, page, reports
from swarm_consensus.features.mapping.objects.perception.tracker import Tracks
from swarm_consensus.features.mapping.objects.runtime.pages import decode_page, encode_page

ROBOTS, OBJECTS, RATE_HZ = 5, 50, 10
SECONDS, SETTLED_S = 30.0, 5.0
ROOM_M, DEVIATION_M, SPEED = 10.0, 0.03, 0.5
CPU_GOAL_PERCENT = 3.0
BYTES_GOALS = {0: 3_000.0, 10: 10_000.0}
# Pairs of robot and object counts; the first pair is the baseline.
CROWDS = ((5, 10), (5, 50), (5, 250), (20, 50), (100, 50))
ROUNDS = 5
SECOND = 1_000_000_000


def rows() -> list[dict[str, Any]]:
    """Return CPU time and traffic, with static and with moving objects."""
    found = []
    for moving, goal in BYTES_GOALS.items():
        share, said = _measured(moving)
        name = f'{ROBOTS} robots, {OBJECTS} objects, {moving} moving'
        found.append(row(f'{name}, share of a core', 100.0 * share, '%', goal=CPU_GOAL_PERCENT))
        found.append(row(f'{name}, said by a robot', said, 'B/s', goal=goal))
    return found + _crowds()


def _crowds() -> list[dict[str, Any]]:
    """Return the time one robot needs to receive all tracks and merge them into objects."""
    found = []
    share = 0.0
    for robots, objects in CROWDS:
        cost_ms = _anew(robots, objects)
        # The first case sets the baseline cost per track.
        goal = share * robots * objects or None
        share = share or cost_ms / (robots * objects)
        name = f'{robots} robots, {objects} objects, all told anew'
        found.append(row(name, cost_ms, 'ms', goal=goal))
    return found


def _anew(robots: int, objects: int) -> float:
    """Return the CPU time of a full map update in ms, as the best of several rounds."""
    random = np.random.default_rng(1)
    names = tuple(f'robot_{number + 1}' for number in range(robots))
    known = ObjectMap(MapSettings(names[0], names), 1)
    # Keep the same density as with fifty objects.
    side = ROOM_M * math.sqrt(objects / OBJECTS)
    places = (random.random((objects, 3)) - 0.5) * [side, side, 1.0]
    ids = [(number + 1,) for number in range(objects)]
    spent = []
    for step in range(ROUNDS):
        stamp_ns = (1 + 2 * step) * SECOND
        told = []
        for name in names[1:]:
            tracks = _tracks(random, places, np.zeros((objects, 3)), stamp_ns)
            said = reports(tracks, ids, stamp_ns)
            for number, first in enumerate(range(0, objects, TRACKS_PER_PAGE), start=1):
                some = page(stamp_ns, tracks.labels, said[first : first + TRACKS_PER_PAGE])
                told.append((name, number, encode_page(some)))
        own = _tracks(random, places, np.zeros((objects, 3)), stamp_ns)
        begun = time.process_time()
        for name, number, body in told:
            known.receive(name, 1, number, decode_page(body), stamp_ns)
        known.publish(own, stamp_ns, stamp_ns)
        found = known.objects()
        spent.append(1e3 * (time.process_time() - begun))
        assert found is not None and len(found) == objects, 'the map is not right'
    return min(spent)


def _measured(moving: int) -> tuple[float, float]:
    """Return the CPU share and bytes per second of one robot."""
    random = np.random.default_rng(1)
    names = tuple(f'robot_{number + 1}' for number in range(ROBOTS))
    maps = [ObjectMap(MapSettings(name, names), 1) for name in names]
    places = (random.random((OBJECTS, 3)) - 0.5) * [ROOM_M, ROOM_M, 1.0]
    headings = random.random(OBJECTS) * 2.0 * np.pi
    speed = np.where(np.arange(OBJECTS) < moving, SPEED, 0.0)
    spent, said = 0.0, 0
    for step in range(round(SECONDS * RATE_HZ)):
        stamp_ns = SECOND + step * SECOND // RATE_HZ
        headings += random.normal(0.0, 0.1, OBJECTS)
        velocities = speed[:, None] * np.stack(
            (np.cos(headings), np.sin(headings), np.zeros(OBJECTS)), axis=-1
        )
        places = places + velocities / RATE_HZ
        told = []
        for number, each in enumerate(maps):
            tracks = _tracks(random, places, velocities, stamp_ns)
            begun = time.process_time()
            pages = [
                (place, encode_page(body))
                for place, body in each.publish(tracks, stamp_ns, stamp_ns)
            ]
            if not number and step >= SETTLED_S * RATE_HZ:
                spent += time.process_time() - begun
                said += sum(len(body) for _, body in pages)
            told.append(pages)
        for number, pages in enumerate(told):
            for receiver, each in enumerate(maps):
                begun = time.process_time()
                for place, body in pages if receiver != number else ():
                    each.receive(names[number], 1, place, decode_page(body), stamp_ns)
                if not receiver and step >= SETTLED_S * RATE_HZ:
                    spent += time.process_time() - begun
        begun = time.process_time()
        maps[0].objects()
        if step >= SETTLED_S * RATE_HZ:
            spent += time.process_time() - begun
    return spent / (SECONDS - SETTLED_S), said / (SECONDS - SETTLED_S)


def _tracks(
    random: np.random.Generator, places: np.ndarray[Any, Any], velocities: Any, stamp_ns: int
) -> Tracks:
    """Return a robot's local tracks of objects that are always in view."""
    count = len(places)
    spread = np.repeat(np.diag([DEVIATION_M**2] * 3 + [0.01] * 3)[None], count, axis=0)
    states = np.concatenate((places, velocities), axis=1)
    # After many observations, mostly a constant bias remains.
    states[:, :3] += DEVIATION_M * np.sin(np.arange(count * 3).reshape(count, 3))
    states[:, :3] += random.normal(0.0, DEVIATION_M / 10.0, (count, 3))
    labels = ('cup', 'chair', 'box')
    shares = np.full((count, 3), 0.01)
    shares[np.arange(count), np.arange(count) % 3] = 0.98
    seen = np.full(count, stamp_ns)
    return Tracks(
        np.arange(count) + 1,
        states,
        spread,
        np.full((count, 3), 0.2),
        np.where(velocities.any(axis=1), 0.99, 0.01),
        np.full(count, 0.999),
        seen,
        seen,
        labels,
        np.log(shares),
    )
