"""Measurement of commit latency for users on five robots with a lossy radio."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from swarm_testing import latency, quorum_checks
from swarm_testing.fleet import Fleet, beyond_loopback
from swarm_testing.processes import ProcessGroup
from swarm_testing.radio import Radio
from swarm_testing.robot_processes import RobotProcesses

ROBOTS = 5
LOSS, DELAY_S = 0.2, 0.05
PROPOSALS = 60
PERIOD_S = 0.5


@dataclass(frozen=True, slots=True)
class Found:
    """
    Measurements from all users.

    :ivar leading: latencies in seconds of proposals made on the leader.
    :ivar following: latencies in seconds of proposals made on followers.
    :ivar elections: number of terms that started during the measurement.
    """

    leading: list[float]
    following: list[float]
    elections: int


@contextmanager
def lossy_fleet(processes: ProcessGroup) -> Iterator[Fleet]:
    """
    Run each robot on its own host, with packet loss and delay.

    :raises NamespacesUnavailable: this machine cannot create network namespaces.
    """
    with (
        beyond_loopback(processes),
        Radio(ROBOTS, LOSS, DELAY_S) as hosts,
        Fleet(hosts, RobotProcesses(processes, ROBOTS, steady=False), processes) as fleet,
    ):
        yield fleet


def measure(fleet: Fleet, proposals: int = PROPOSALS) -> Found:
    """Run a user on each robot that proposes sequentially, at most once per period."""
    fleet.wait_until_ready(fleet.names)
    before = max(fleet.at(robot, quorum_checks.term) for robot in fleet.names)
    step = PERIOD_S / len(fleet.names)
    under_way = [
        fleet.begin(robot, latency.measure, proposals, PERIOD_S, place * step)
        for place, robot in enumerate(fleet.names)
    ]
    found = [future.result() for future in under_way]
    return Found(
        [took for latencies in found for took in latencies.leading],
        [took for latencies in found for took in latencies.following],
        max(latencies.term for latencies in found) - before,
    )
