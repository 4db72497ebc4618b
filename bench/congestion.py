"""
Decisions of a simulated fleet on a full channel.

Random robots propose values, first on an unlimited channel and then on one whose capacity is
derived from that traffic. Answers that come after the end of a phase do not count. The variables
ROBOTS and ROUNDS set the fleet size and the number of seeds.
"""

from __future__ import annotations

from itertools import product
import json
import os
from random import Random
from statistics import mean
import sys
from typing import Any

from bench.rows import row
from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.messages import DecisionMade, ProposeRequest
from swarm_consensus.core.decide.values.types import ANY_REVISION
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.simulation.in_process import CachingCodec
from swarm_consensus.simulation.network import QUEUE_PACKETS, Faults
from swarm_consensus.simulation.robot_settings import settings_of
from swarm_consensus.simulation.world import World

# The traffic on the unlimited channel as a share of the capacity, by radio loss in percent.
LOADS = {0: 0.85, 10: 1.15}
SUBJECT_HZ = 10
START_S, UNLIMITED_S, FULL_S = 15, 2, 6
# The key in the result of a run, and its row's text, unit and better direction.
FIGURES = (
    ('decisions', 'decisions per robot on the full channel', 'decisions', 'higher'),
    ('unlimited', 'decisions per robot before the limit', '%', 'higher'),
    ('queued', 'traffic queued under the limit', '% of capacity', 'lower'),
    ('overflows', 'dropped at full queues', 'datagrams', 'lower'),
)


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows."""
    robots, result = int(os.environ.get('ROBOTS') or 100), []
    seeds = range(int(os.environ.get('ROUNDS') or 1))
    # Long queues turn the overload into delay. Queues of one broadcast turn it into loss.
    for queue, loss in product((QUEUE_PACKETS, robots), LOADS):
        name = f'{robots} robots, queues of {queue}, {loss} % loss'
        print(f'  {name}', file=sys.stderr)
        with tamed_garbage_collector():
            runs = [_run(robots, loss, queue, seed) for seed in seeds]
        for key, text, unit, better in FIGURES:
            result.append(row(f'{name}: {text}', mean(run[key] for run in runs), unit, better))
    return result


def _run(robots: int, loss_percent: int, queue: int, seed: int) -> dict[str, float]:
    """Return the figures of a run with queues of `queue` packets per robot."""
    answers: set[tuple[str, str]] = set()
    random = Random(seed)

    def listen(now_ns: int, robot: str, output: object) -> None:
        if isinstance(output, DecisionMade) and output.decision.status.answered:
            answers.add((output.decision.subject, robot))

    def load(prefix: str, seconds: int) -> tuple[float, float]:
        """Return the answers per robot, and the traffic in bit/s."""
        size = world.network.bytes
        for number in range(seconds * SUBJECT_HZ):
            subject, value = f'{prefix}{number}', random.randbytes(100)
            request = ProposeRequest(world.now_ns, subject, 'go', value, ANY_REVISION, '', SECOND)
            world.put(random.choice(world.robots), request)
            world.run(world.now_ns + SECOND // SUBJECT_HZ)
        count = sum(subject.startswith(prefix) for subject, _ in answers)
        return count / robots, 8 * (world.network.bytes - size) / seconds

    text = json.dumps({'swarm': 'bench', 'robots': robots})
    configs = [each.config for each in settings_of(parse_swarm(text, 'bench.yaml'))]
    world = World(seed, configs, Faults(loss=loss_percent / 100), listen, codec=CachingCodec())
    world.run(START_S * SECOND)
    unlimited, offered = load('unlimited/', UNLIMITED_S)
    capacity = world.network.bits_per_second = round(offered / LOADS[loss_percent])
    world.network.queue_packets = queue
    decisions, queued = load('full/', FULL_S)
    return {
        'overflows': world.network.overflows,
        'decisions': decisions,
        'unlimited': 100 * unlimited / (UNLIMITED_S * SUBJECT_HZ),
        'queued': 100 * queued / capacity,
    }
