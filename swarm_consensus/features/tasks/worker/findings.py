"""The findings of a worker that is not paused. This module needs no ROS."""

from __future__ import annotations

from swarm_consensus.core.health.finding import Finding
from swarm_consensus.features.tasks.protocol.execution.worker_core import WorkerCore

LONG_WAIT_S = 300


def worker_findings(
    core: WorkerCore, now_ns: int, waits: str = '', for_s: int = 0
) -> list[Finding]:
    """Return the current findings of a worker; `waits` describes its robot's wait on a route."""
    if waits and for_s >= LONG_WAIT_S:
        fix = 'clear its path; a robot that stays at a goal leaves after a call of `park`'
        return [Finding('long-wait', f'the robot {waits}, and has stood for {for_s} s', fix)]
    stalled_s = core.stalled_s(now_ns)
    text = f'the robot has not moved in {stalled_s} s of navigation'
    fix = 'check its lidar, its motors and its surroundings'
    return [Finding('robot-stuck', text, fix)] if stalled_s else []
