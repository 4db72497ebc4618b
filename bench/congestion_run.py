"""
One run of congestion.py, with the sources on PYTHONPATH, which may be those of release fb9f45a.

Random robots propose values, first on an unlimited channel and then on a full one, with `queue`
packets per robot. Answers that come after the end of a phase do not count.
"""

from __future__ import annotations

import json
from random import Random
import sys

from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.decisions.types import ANY_REVISION
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.core.transport import budget
from swarm_consensus.simulation import world as world_module
from swarm_consensus.simulation.in_process import CachingCodec
from swarm_consensus.simulation.network import Faults
from swarm_consensus.simulation.robot_settings import settings_of
from swarm_consensus.simulation.world import World

try:
    from swarm_consensus.core.subjects.messages import DecisionMade, ProposeRequest
except ModuleNotFoundError:
    from swarm_consensus.core.decisions.messages import DecisionMade, ProposeRequest

SECOND = 10**9
OVERLOAD = 1.2
SUBJECT_HZ = 10
START_S, UNLIMITED_S, FULL_S = 15, 2, 6
FAST_DDS_BYTES = 76


def count_fast_dds_headers() -> None:
    """Make the release's simulated radio count today's headers, or its packets would cost less."""
    if hasattr(budget, 'least_wire_bytes'):
        return

    def wire_bytes(sender_bytes: int, to_bytes: int, batch_bytes: int, signature_bytes: int) -> int:
        padded_bytes = batch_bytes + FAST_DDS_BYTES
        return budget.wire_bytes(sender_bytes, to_bytes, padded_bytes, signature_bytes)

    vars(world_module)['wire_bytes'] = wire_bytes


def run(robots: int, loss_percent: int, queue: int, seed: int, capacity: int) -> dict[str, float]:
    """Return the figures of a run; a capacity of 0 bit/s is derived from its own traffic."""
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
    capacity = world.network.bits_per_second = capacity or round(offered / OVERLOAD)
    world.network.queue_packets = queue
    decisions, queued = load('full/', FULL_S)
    return {
        'capacity': capacity,
        'overflows': world.network.overflows,
        'decisions': decisions,
        'unlimited': 100 * unlimited / (UNLIMITED_S * SUBJECT_HZ),
        'offered': 100 * offered / capacity,
        'queued': 100 * queued / capacity,
    }


if __name__ == '__main__':
    count_fast_dds_headers()
    with tamed_garbage_collector():
        print(json.dumps(run(*map(int, sys.argv[1:]))))
