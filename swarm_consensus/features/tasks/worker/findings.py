"""The findings of a worker that is not paused. This module needs no ROS."""

from __future__ import annotations

from swarm_consensus.core.health.finding import Finding
from swarm_consensus.features.tasks.protocol.execution.worker_core import WorkerCore


def worker_findings(core: WorkerCore, now_ns: int) -> list[Finding]:
    """Return the current findings of a worker."""
    stalled_s = core.stalled_s(now_ns)
    text = f'the robot has not moved in {stalled_s} s of navigation'
    fix = 'check its lidar, its motors and its surroundings'
    return [Finding('robot-stuck', text, fix)] if stalled_s else []
