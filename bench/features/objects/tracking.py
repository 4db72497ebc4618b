"""
CPU cost of tracking fifty objects at 10 Hz.

The benchmark times one update from a serialized Detection3DArray to serialized tracks, including
transforms, as consensus_node does for `tracks` but without DDS. Objects behave as in the tracker
tests; some are missed, and some detections are false.
"""

from __future__ import annotations

import time
from typing import Any

import numpy as np

from bench.rows import percentile, row
from swarm_consensus.features.mapping.objects.node.convert import (
    look_from_serialized,
    tracks_to_serialized,
)
from swarm_consensus.features.mapping.objects.perception.tracking import Tracking, TrackingSettings
from swarm_consensus.inference.node.detection_messages import DetectedObjects, objects_to_serialized

THINGS, MOVING, FALSE = 50, 10, 2
ROOM_M = 8.0
RATE_HZ, TRANSFORM_RATE_HZ = 10, 50
LOOKS, SETTLED = 600, 100
DEVIATION_M = 0.05
GOAL_PERCENT = 3.0
SECOND = 1_000_000_000
OPTICAL = (-0.5, 0.5, -0.5, 0.5)
STILL = (0.0, 0.0, 0.0, 1.0)


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows."""
    whole, tracking = measure()
    return [
        row(
            f'tracking, {THINGS} things at {RATE_HZ} Hz, share of a core',
            percentile(whole, 50) * RATE_HZ * 100.0,
            '%',
            goal=GOAL_PERCENT,
        ),
        row('tracking, of that without messages', percentile(tracking, 50) * RATE_HZ * 100.0, '%'),
    ]


def measure() -> tuple[list[float], list[float]]:
    """Return the CPU seconds of each update, with and without message handling."""
    random = np.random.default_rng(1)
    tracking = Tracking(TrackingSettings(existence_min=0.8, range_m=100.0))
    add = tracking.transforms.add
    add('base_link', 'camera', 0, (0.0, 0.0, 0.5), OPTICAL, static=True)
    tracking.know_camera('camera', 2.0, 2.0)
    places = (random.random((THINGS, 3)) - 0.5) * (ROOM_M, 2.0, ROOM_M) + (0.0, 0.0, ROOM_M)
    speeds = np.where(np.arange(THINGS)[:, None] < MOVING, random.normal(0, 0.3, (THINGS, 3)), 0)
    whole, alone = [], []
    known = None
    for look in range(LOOKS):
        stamp_ns = 100 * SECOND + look * SECOND // RATE_HZ
        places = places + speeds / RATE_HZ
        seen = places[random.random(THINGS) < 0.95]
        seen = seen + random.normal(0.0, DEVIATION_M, seen.shape)
        false = (random.random((FALSE, 3)) - 0.5) * (ROOM_M, 2.0, ROOM_M) + (0.0, 0.0, ROOM_M)
        found = np.concatenate((seen, false))
        data = objects_to_serialized(
            DetectedObjects(
                'camera',
                stamp_ns,
                [''] * len(found),
                found,
                np.tile(np.eye(3) * DEVIATION_M**2, (len(found), 1, 1)),
                [{'cup': 0.8}] * len(found),
                np.full((len(found), 3), 0.1),
            )
        )
        begun = time.process_time()
        for step in range(TRANSFORM_RATE_HZ // RATE_HZ):
            at_ns = stamp_ns + step * SECOND // TRANSFORM_RATE_HZ
            add('map', 'odom', at_ns, (1.0, 0.0, 0.0), STILL)
            add('odom', 'base_link', at_ns, (look / 1000.0, 0.0, 0.0), STILL)
        read = look_from_serialized(data)
        middle = time.process_time()
        tracking.add(read, stamp_ns)
        known = tracking.step(stamp_ns)
        tracked = time.process_time()
        assert known is not None
        tracks_to_serialized(known)
        done = time.process_time()
        if look >= SETTLED:
            whole.append(done - begun)
            alone.append(tracked - middle)
    if known is None or len(known.tracks.numbers) < THINGS * 0.9 or tracking.problems.counts:
        raise RuntimeError(f'things were lost: {known}, {tracking.problems.counts}')
    return whole, alone
