"""Traffic and decision latency of large fleets on the simulated radio, which has no DDS."""

from __future__ import annotations

from random import Random
from typing import NamedTuple

from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.beliefs.messages import DecisionMade, ProposeRequest
from swarm_consensus.core.decide.values.types import ANY_REVISION
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.simulation.in_process import BootSettings, CachingCodec, InProcessSwarm
from swarm_consensus.simulation.network import Faults
from swarm_consensus.simulation.probe import Probe
from swarm_consensus.simulation.robot_settings import settings_of
from swarm_consensus.simulation.world import World

BITS_PER_SECOND = 20_000_000
LOSS = 0.1
DECISION_HZ = 5
SETTLE_S = 5
IDLE_S = 2
DRAIN_S = 2


class Loaded(NamedTuple):
    """
    Packets and bytes per second, and the ms from each proposal to its decision at each robot.

    :param missing: number of decisions that did not reach a robot; their latency runs to the end of
        the test.
    """

    packets: float
    size: float
    voters_ms: list[float]
    learners_ms: list[float]
    missing: int


def idle(robots: int) -> tuple[float, float]:
    """Return packets and bytes per second of an idle swarm on a perfect radio."""
    swarm = InProcessSwarm(_settings(robots))
    with tamed_garbage_collector():
        swarm.run_until_led()
        swarm.run(SETTLE_S)
        packets, size = swarm.radio.packets, swarm.radio.bytes
        swarm.run(IDLE_S)
    return (swarm.radio.packets - packets) / IDLE_S, (swarm.radio.bytes - size) / IDLE_S


def loaded(robots: int, seconds: int, seed: int = 1) -> Loaded:
    """Boot a swarm on the lossy, shared channel, and let random robots propose at random times."""
    random = Random(seed)
    proposed: dict[str, int] = {}
    decided: dict[tuple[str, str], int] = {}

    def listen(now_ns: int, robot: str, output: Output) -> None:
        if isinstance(output, DecisionMade) and output.decision.status.answered:
            decided.setdefault((robot, output.decision.choice), now_ns)

    configs = [each.config for each in _settings(robots)]
    # Do not use time slots, which would add up to 10 ms to each hop.
    world = World(seed, configs, Faults(loss=LOSS), listen, codec=CachingCodec())
    network = world.network
    network.bits_per_second = BITS_PER_SECOND
    with tamed_garbage_collector():
        world.run(3 * SETTLE_S * SECOND)
        packets, size = network.packets, network.bytes
        span = range(world.now_ns, world.now_ns + seconds * SECOND)
        for key, at_ns in enumerate(sorted(random.sample(span, seconds * DECISION_HZ)), 1):
            world.run(at_ns)
            proposed[str(key)] = at_ns
            value = random.randbytes(100)
            request = ProposeRequest(key, 'goal', str(key), value, ANY_REVISION, '', 2 * SECOND)
            world.put(random.choice(world.robots), request)
        world.run(span.stop)
        packets, size = network.packets - packets, network.bytes - size
        world.run(span.stop + DRAIN_S * SECOND)
    voters = set(Probe(world.runtime(world.robots[0])).membership.voters)
    voters_ms, learners_ms = (
        [
            (decided.get((robot, choice), world.now_ns) - at_ns) / MILLISECOND
            for robot in group
            for choice, at_ns in proposed.items()
        ]
        for group in (voters, set(world.robots) - voters)
    )
    missing = robots * len(proposed) - len(decided)
    return Loaded(packets / seconds, size / seconds, voters_ms, learners_ms, missing)


def _settings(robots: int) -> list[BootSettings]:
    text = f'swarm: radio\nrobots: {robots}\n'
    return list(settings_of(parse_swarm(text, 'radio.yaml')))
