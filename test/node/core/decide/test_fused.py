"""Belief fusion with real nodes over DDS: multi-hop, during a partition and after it."""

from __future__ import annotations

from contextlib import ExitStack
import time

import numpy as np
import pytest
from swarm_testing import fusion_checks
from swarm_testing.fleet import Fleet, beyond_loopback
from swarm_testing.fusion_checks import WEATHER
from swarm_testing.namespaces import Hosts, Namespaces, NamespacesUnavailable
from swarm_testing.patience import WAIT_S
from swarm_testing.radio import Radio
from swarm_testing.robot_processes import RobotProcesses

from swarm_consensus.core.decide.fusion.rules import fuse

PARAMETERS = {
    'subjects': ['weather', 'wind'],
    'subject.wind.labels': list(WEATHER),
    'subject.wind.level': 'fused',
    'subject.wind.gossip': 'averaging',
    'subject.wind.quorum': '1',
    'subject.wind.confidence': 0.0,
    'subject.wind.correlation': 0.0,
    'subject.wind.deadline': 3600.0,
    'subject.wind.evidence_age_max': 0.0,
    'subject.weather.labels': list(WEATHER),
    'subject.weather.level': 'fused',
    'subject.weather.quorum': '1',
    'subject.weather.confidence': 0.0,
    'subject.weather.correlation': 0.0,
    'subject.weather.deadline': 3600.0,
    'subject.weather.evidence_age_max': 0.0,
    'peer_timeout': 2.0,
    'presence_period': 0.25,
}


def fleet_on(stack: ExitStack, processes, hosts: Hosts) -> Fleet:
    """Start a robot on each host."""
    stack.enter_context(beyond_loopback(processes))
    try:
        stack.enter_context(hosts)
    except NamespacesUnavailable as error:
        pytest.skip(f'no radio here: {error}')
    robots = RobotProcesses(processes, hosts.count, PARAMETERS)
    return stack.enter_context(Fleet(hosts, robots, processes))


def central(wet: list[float]) -> tuple[str, float]:
    """Return the centralized fusion of the robots' probabilities of 'wet'."""
    rows = np.log(np.array([[1.0 - each, each] for each in wet]))
    fused = fuse('log_linear', rows, np.ones(len(wet)))
    return WEATHER[int(fused.argmax())], float(fused.max())


def all_fused(fleet: Fleet, robots: list[str], wet: dict[str, float]) -> float:
    """Wait until `robots` have fused exactly their own evidence; return the oldest age."""
    expected = central([wet[robot] for robot in robots])
    check = fusion_checks.wait_until_fused
    waiting = [fleet.begin(robot, check, 'weather', robots, expected, WAIT_S) for robot in robots]
    return max(future.result() for future in waiting)


def believe(fleet: Fleet, wet: dict[str, float]) -> None:
    """Give robots evidence."""
    for robot, probability in wet.items():
        fleet.at(robot, fusion_checks.believe, 'weather', 'wet', probability)


@pytest.mark.soak
def test_beliefs_fuse_across_a_multi_hop_line_topology(processes, figure):
    wet = {'robot_1': 0.9, 'robot_2': 0.4, 'robot_3': 0.7, 'robot_4': 0.3}
    with ExitStack() as stack:
        fleet = fleet_on(stack, processes, Radio(4, loss=0.1, delay=0.005, reach=1))
        for place, robot in enumerate(fleet.names):
            near = [fleet.names[n] for n in (place - 1, place + 1) if 0 <= n < 4]
            fleet.at(robot, fusion_checks.hears, near, WAIT_S)
        believe(fleet, wet)
        began = time.monotonic()
        all_fused(fleet, fleet.names, wet)
        took = time.monotonic() - began
        # New evidence also replaces the old at the far end of the line.
        wet['robot_1'] = 0.2
        believe(fleet, {'robot_1': 0.2})
        all_fused(fleet, fleet.names, wet)
        # With averaging, evidence is summed on the way, so robots know only the number of
        # contributors.
        for robot, probability in wet.items():
            fleet.at(robot, fusion_checks.believe, 'wind', 'wet', probability)
        expected = central(list(wet.values()))
        for robot in fleet.names:
            fleet.at(robot, fusion_checks.wait_until_averaged, 'wind', 4, expected, WAIT_S)
    figure(f'four robots in a line, 10 % loss: all evidence everywhere {took:.2f} s after the last')


@pytest.mark.soak
def test_belief_fusion_continues_in_a_partition_and_converges_after_it_heals(processes, figure):
    wet = {f'robot_{n}': p for n, p in enumerate([0.9, 0.8, 0.6, 0.2, 0.3, 0.4], start=1)}
    with ExitStack() as stack:
        hosts = Namespaces(6)
        fleet = fleet_on(stack, processes, hosts)
        for robot in fleet.names:
            fleet.at(robot, fusion_checks.hears, fleet.names, WAIT_S)
        believe(fleet, wet)
        all_fused(fleet, fleet.names, wet)
        hosts.cut_off(range(3))
        split = time.monotonic()
        halves = (fleet.names[:3], fleet.names[3:])
        for half in halves:
            all_fused(fleet, half, wet)
        # Each half continues with its own evidence.
        wet |= {'robot_1': 0.7, 'robot_6': 0.1}
        believe(fleet, {robot: wet[robot] for robot in ('robot_1', 'robot_6')})
        for half in halves:
            all_fused(fleet, half, wet)
        time.sleep(max(0.0, split + 20.0 - time.monotonic()))
        hosts.heal()
        healed = time.monotonic()
        oldest = all_fused(fleet, fleet.names, wet)
        took = time.monotonic() - healed
        # Evidence from before the partition counts with its current age.
        assert oldest >= 20.0
    figure(f'six robots, split 3/3 for 20 s: all agree {took:.2f} s after the heal')
