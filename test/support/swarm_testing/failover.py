"""Helpers that kill robots with -9 under load and measure the time without a leader."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
import time

import numpy as np

from swarm_testing.proposal_load import ProposalLoad
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_probe import SwarmProbe

# Half the default name probe, as a user would set it for fast restarts.
PARAMETERS = {'name_probe': 0.5}
# Five users at ten proposals per second: enough to have a request in flight at every kill, without
# saturating two cores.
PERIOD_S = 0.1


@dataclass(frozen=True, slots=True)
class Failover:
    """
    Recovery times in seconds, measured from the kill signal.

    :ivar leader: time until a survivor reported a new leader.
    :ivar commit: time until a proposal was acknowledged under the new leader.
    :ivar back: time from the killed robot's restart until it had a quorum and had caught up.
    """

    leader: float
    commit: float
    back: float


def kill_leader(swarm: RobotProcesses, probe: SwarmProbe, load: ProposalLoad) -> Failover:
    """Kill the leader under load, wait for a new one, and restart the killed robot."""
    victim = probe.leader()
    others = [robot for robot in swarm.names if robot != victim]
    term = probe.statuses[victim].term
    began = time.monotonic()
    swarm.kill([victim])

    def led() -> bool:
        return any(
            probe.statuses[robot].term > term and probe.statuses[robot].leader in others
            for robot in others
        )

    load.run_until(led)
    leader = time.monotonic() - began
    load.run_for(1)
    commit = time.monotonic() - began
    probe.forget([victim])
    swarm.start(victim)
    started = time.monotonic()
    known = max(load.acknowledged.values())
    load.run_until(
        lambda: (
            victim in probe.statuses
            and probe.statuses[victim].has_quorum
            and probe.statuses[victim].applied_index >= known
        )
    )
    return Failover(leader, commit, time.monotonic() - started)


def start_all_anew(swarm: RobotProcesses, probe: SwarmProbe, load: ProposalLoad) -> float:
    """Restart all killed robots under load; return the seconds until the next commit."""
    swarm.start_all()
    began = time.monotonic()
    load.run_for(1)
    took = time.monotonic() - began
    load.run_until(
        lambda: all(
            robot in probe.statuses and probe.statuses[robot].has_quorum for robot in swarm.names
        )
    )
    return took


def p50_p99(seconds: Sequence[float]) -> str:
    """Format the median and 99th percentile of the durations."""
    p50, p99 = np.percentile(np.asarray(seconds), [50, 99])
    return f'p50 {p50:.3f} s, p99 {p99:.3f} s'
