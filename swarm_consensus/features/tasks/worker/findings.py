"""The findings of a worker that is not paused. This module needs no ROS."""

from __future__ import annotations

from swarm_consensus.core.health.finding import Finding
from swarm_consensus.features.charging.findings import charging_findings
from swarm_consensus.features.tasks.finding_kinds import LONG_WAIT, ROBOT_STUCK
from swarm_consensus.features.tasks.protocol.execution.worker_core import WorkerCore

# A wait on a route is reported after this long.
LONG_WAIT_S = 300


def worker_findings(
    core: WorkerCore, now_ns: int, waits: str = '', waited_s: int = 0
) -> list[Finding]:
    """Return the current findings of a worker; `waits` describes its robot's wait on a route."""
    found = []
    if waits and waited_s >= LONG_WAIT_S:
        text = f'the robot {waits}, and has stood for {waited_s} s'
        fix = 'clear its path; a robot that stays at a goal leaves after a call of `park`'
        found.append(LONG_WAIT.finding(text, fix))
    elif stalled_s := core.stalled_s(now_ns):
        text = f'the robot has not moved in {stalled_s} s of navigation'
        fix = 'check its lidar, its motors and its surroundings'
        found.append(ROBOT_STUCK.finding(text, fix))
    if core.charging:
        found += charging_findings(core.charging)
    return found
