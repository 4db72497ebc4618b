"""Three robots with images and depth from sim_node build the same map over real DDS."""

from __future__ import annotations

import asyncio
from contextlib import AsyncExitStack
import math
from pathlib import Path
import sys

import pytest
from swarm_testing.polling import until
from swarm_testing.processes import ProcessGroup

from swarm_consensus.client import MapObject, SwarmClient
from swarm_consensus.simulation.embedded.arena import draw
from swarm_consensus.simulation.embedded.physics import missing

pytestmark = pytest.mark.skipif(bool(missing()), reason=missing() or 'MuJoCo is there')

ROBOTS = ('robot_1', 'robot_2', 'robot_3')
# Two robots face the crate; robot_3 also sees the barrel, 5 m away.
SEED, STARTS = 22, [(3.0, 1.0, 1.4), (6.5, 6.5, -1.6), (2.0, 1.5, 0.9)]
VOTERS = {'crate': ('robot_1', 'robot_3'), 'barrel': ('robot_2', 'robot_3')}
FILE = f"""\
swarm: depot
robots: 3
storage: {{folder: state}}
network: {{transport: udp}}
consensus: {{election_ticks: 60, objects: true}}
inference:
  - task: detection
    model: package://swarm_consensus/models/object_detector.onnx
    topic: camera/image_raw
    places: depth
    score_min: 0.6
simulation:
  seed: {SEED}
  starts: {[number for start in STARTS for number in start]}
  objects: 2
  map_frame: map
  camera_rate: 2
  image_width: 160
  image_height: 120
  radio_range: 100
"""
NEAR_M = 0.15
# A robot reports position changes of 3 cm or more, and such a report may be in flight.
SAME_M = 0.05


def is_one_map(maps: list[dict[str, MapObject]]) -> bool:
    """Return whether all maps list each object once, with the same ID, place and voters."""
    things = draw(SEED, ROBOTS, 2, STARTS).things
    first = maps[0]
    return all(
        each.keys() == first.keys()
        and sorted((x.label, x.voters) for x in each.values()) == sorted(VOTERS.items())
        and all(
            found.label == first[name].label
            and math.dist(found.position, first[name].position) < SAME_M
            and any(
                thing.label == found.label
                and math.dist(found.position[:2], (thing.x_m, thing.y_m)) < NEAR_M
                for thing in things
            )
            for name, found in each.items()
        )
        for each in maps
    )


async def until_one_map() -> None:
    async with AsyncExitStack() as stack:
        clients = [await stack.enter_async_context(SwarmClient.connect(each)) for each in ROBOTS]

        async def maps():
            return [{x.id: x for x in (await each.objects()).objects} for each in clients]

        await until(maps, is_one_map)


@pytest.mark.soak
def test_three_simulated_robots_build_the_same_object_map(
    processes: ProcessGroup, tmp_path: Path
) -> None:
    (tmp_path / 'depot.yaml').write_text(FILE)
    command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'sim']
    process = processes.start([*command, str(tmp_path / 'depot.yaml'), '--ros'], 'swarm sim')
    process.wait_for_output('ready after')
    asyncio.run(until_one_map())
    assert process.interrupt() == 0
