"""Three robots in small rooms: the tasks done with right of way, as a share of those without."""

from __future__ import annotations

import os
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from swarm_testing.small_rooms import ROOMS, SmallRoom

from bench.rows import row
from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.fleet.site.checks import site_settings
from swarm_consensus.simulation.fleet.advice import RunFigures
from swarm_consensus.simulation.fleet.shift import TransportShift

SEEDS = (1, 2, 3)
SECONDS = 150
SHARE_GOAL = 0.9


def _run(room: SmallRoom, seed: int, *, right_of_way: bool) -> RunFigures:
    with TemporaryDirectory() as directory:
        file = load_swarm(room.write(Path(directory), right_of_way=right_of_way, seed=seed))
        site = site_settings(file).load()
        assert site is not None
        shift = TransportShift(file, site)
        with tamed_garbage_collector():
            shift.swarm.run(int(os.environ.get('DURATION', SECONDS)))
    return shift.figures()


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows."""
    found = []
    for name, room in ROOMS.items():
        on = [_run(room, seed, right_of_way=True) for seed in SEEDS]
        off = [_run(room, seed, right_of_way=False) for seed in SEEDS]
        without = sum(each.done for each in off)
        found += [
            row(
                f'{name}: done with right of way',
                sum(each.done for each in on),
                'tasks',
                'higher',
                goal=SHARE_GOAL * without,
                peer='without right of way',
                peer_value=without,
            ),
            row(
                f'{name}: contacts with right of way',
                sum(each.contacts for each in on),
                'contacts',
                goal=0,
                peer='without right of way',
                peer_value=sum(each.contacts for each in off),
            ),
        ]
    return found
