"""
The three levels under packet loss: five robot processes beside the simulation's prediction.

Each robot and its probe have a network namespace, whose kernel drops incoming packets at random.
The probes publish beliefs on one schedule, by the monotonic clock that all namespaces share.
The variable SUBJECTS is the number of subjects for each level and loss.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
import math
import os
import time
from typing import Any

from swarm_testing.namespaces import Namespaces
from swarm_testing.node_probe import NodeProbe
from swarm_testing.packet_filter import lose

from bench.evaluation import levels
from bench.radio import require_namespaces
from bench.radio_hosts import client_on, leader_of, swarm_up
from bench.rows import percentile, row
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.msg import Belief, Decision
from swarm_consensus.simulation.network import Faults

LOSS_PERCENT = (0, 10, 30)
# Each subject has the name of its level.
LEVELS = {level: level for level in levels.LEVELS}
# Not a multiple of the tick, to avoid phase locking with the timers.
PERIOD_S = 0.137
DISCOVERY_S = 6


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows."""
    require_namespaces()
    count = int(os.environ.get('SUBJECTS') or levels.SUBJECTS)
    subjects = {
        loss: [f'{level}/{loss}_{number}' for number in range(count) for level in LEVELS]
        for loss in LOSS_PERCENT
    }
    real, result = _measure(subjects), []
    for loss, names in subjects.items():
        simulated, _ = levels.simulate(LEVELS, names, Faults(loss=loss / 100), 1, PERIOD_S)
        for level in LEVELS:
            own = [name for name in names if name.startswith(level)]
            times = ([took[x] for x in own if x in took] for took in (real, simulated))
            result += _compared(f'{level} on robot processes at {loss} % loss', count, *times)
    return result


def _compared(
    name: str, count: int, real: Sequence[float], simulated: Sequence[float]
) -> Iterator[dict[str, Any]]:
    ours, peer = (100 * len(times) / count for times in (real, simulated))
    yield row(f'{name}, answered', ours, '%', 'higher', peer='simulation', peer_value=peer)
    if real and simulated:
        for rank in (50, 95):
            ours, peer = percentile(real, rank), percentile(simulated, rank)
            yield row(f'{name}, p{rank}', ours, 'ms', peer='simulation', peer_value=peer)


def _measure(subjects: Mapping[int, Sequence[str]]) -> dict[str, float]:
    """Return the ms until the last robot's answer, for the subjects that met the deadline."""
    hosts = Namespaces(levels.ROBOTS)
    robots = [f'robot_{n + 1}' for n in range(hosts.count)]
    with swarm_up(hosts, robots=robots, subjects=levels.policies(LEVELS)), ExitStack() as stack:
        calls = {x: stack.enter_context(client_on(hosts, n, x)) for n, x in enumerate(robots)}
        for call in calls.values():
            call(_prepare)
        at, changes, schedule = time.monotonic() + DISCOVERY_S, {}, {}
        for loss, names in subjects.items():
            changes[loss] = at
            schedule |= {x: at + levels.SETTLE_S + n * PERIOD_S for n, x in enumerate(names)}
            at = max(schedule.values()) + levels.DEADLINE_S
        pool = stack.enter_context(ThreadPoolExecutor(hosts.count))
        probes = [
            pool.submit(call, probe_decisions, robot, schedule) for robot, call in calls.items()
        ]
        for loss, at in changes.items():
            time.sleep(max(0.0, at - time.monotonic()))
            for host in range(hosts.count):
                lose(hosts, host, loss)
        answers = [probe.result() for probe in probes]
    took = {x: max(each.get(x, math.inf) for each in answers) - at for x, at in schedule.items()}
    return {x: seconds * 1e3 for x, seconds in took.items() if seconds <= levels.DEADLINE_S}


async def _prepare(client: Any) -> None:
    """Wait for the swarm. The call also imports this module before the schedule starts."""
    await leader_of(client, levels.ROBOTS)


async def probe_decisions(
    client: Any, robot: str, schedule: Mapping[str, float]
) -> dict[str, float]:
    """Publish a robot's beliefs on schedule, and return the time of each first answer."""
    answered: dict[str, float] = {}

    def on_decision(decision: Decision) -> None:
        if Status(decision.status).answered:
            answered.setdefault(decision.subject, time.monotonic())

    with NodeProbe(f'/{robot}') as probe:
        probe.node.create_subscription(Decision, 'decision', on_decision, 100)
        publisher = probe.publisher(Belief, 'belief')
        probe.wait_for_subscriber(publisher)
        if time.monotonic() > min(schedule.values()):
            raise RuntimeError(f'the probe did not discover {robot} before its first belief')
        for subject, at in schedule.items():
            belief = Belief(subject=subject, log_likelihood=levels.LIKELIHOODS)
            probe.turn(at - time.monotonic())
            belief.header.stamp = probe.node.get_clock().now().to_msg()
            publisher.publish(belief)
        probe.turn(levels.DEADLINE_S)
    return answered
