"""
`swarm sim FILE --ros --tasks`: robots detect and map objects, allocate visits, drive there and
work. They also take tasks that a user adds.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
import math
from pathlib import Path
import sys
import time

import pytest
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import ProcessGroup

from swarm_consensus.client import MapObject, Status, SwarmClient, TaskState, TaskStatus
from swarm_consensus.simulation.embedded.arena import Thing, draw
from swarm_consensus.simulation.embedded.physics import missing

pytestmark = pytest.mark.skipif(bool(missing()), reason=missing() or 'MuJoCo is there')

ROBOTS = ('robot_1', 'robot_2')
# Each robot starts in front of one of the two objects.
SEED, STARTS = 22, [(3.0, 1.0, 1.4), (6.5, 6.5, -1.6)]
FILE = f"""\
swarm: depot
robots: 2
storage: {{folder: state}}
network: {{transport: udp}}
consensus: {{election_ticks: 60}}
worker: nav2
simulation:
  seed: {SEED}
  starts: {[number for start in STARTS for number in start]}
  objects: 2
  camera_rate: 2
  image_width: 160
  image_height: 120
  radio_range: 100
"""
# Half the width of an object, plus the error of a position from depth.
NEAR_M = 0.35


async def carried_out() -> TaskState:
    """Wait until an object is visited and labelled correctly; return the user's task."""
    things = draw(SEED, ROBOTS, 2, STARTS).things
    async with SwarmClient.connect(ROBOTS) as swarm:
        added = await swarm.tasks.add('own', *STARTS[0][:2], worth=9.0)
        assert added.status is Status.DECIDED, added
        deadline = time.monotonic() + WAIT_S
        while True:
            tasks = (await swarm.tasks.list(ended=True, timeout=WAIT_S)).tasks
            done = [each for each in tasks if each.status is TaskStatus.DONE]
            mapped = await swarm.objects()
            objects = mapped.objects if mapped else ()
            found = [x for x in things if visited(x, done) and is_named(x, objects)]
            own = next((each for each in tasks if each.task == 'own'), None)
            if own is not None and own.status.ended and found:
                return own
            assert time.monotonic() < deadline, (things, tasks, objects)
            await asyncio.sleep(0.5)


def place(thing: Thing) -> tuple[float, float]:
    return thing.x_m, thing.y_m


def is_named(thing: Thing, objects: Sequence[MapObject]) -> bool:
    """Return whether the map has the object's correct label, which may be wrong at first."""
    near = [each for each in objects if math.dist(each.position[:2], place(thing)) < NEAR_M]
    return thing.label in [each.label for each in near]


def visited(thing: Thing, done: list[TaskState]) -> bool:
    return any(
        'visit/' in each.task and math.dist((each.x, each.y), place(thing)) < NEAR_M
        for each in done
    )


@pytest.mark.soak
def test_simulated_robots_detect_objects_and_drive_to_each(
    processes: ProcessGroup, tmp_path: Path
) -> None:
    (tmp_path / 'depot.yaml').write_text(FILE)
    command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'sim']
    process = processes.start(
        [*command, str(tmp_path / 'depot.yaml'), '--ros', '--tasks'], 'swarm sim'
    )
    process.wait_for_output('ready after')
    own = asyncio.run(carried_out())
    assert own.status is TaskStatus.DONE
    process.wait_for_output('has visited object_')
    process.wait_for_output('of the floor seen')
    assert process.interrupt() == 0
