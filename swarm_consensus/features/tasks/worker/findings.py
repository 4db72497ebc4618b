"""The findings of a worker that is not paused. This module needs no ROS."""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.core.health.finding import Finding, Severity
from swarm_consensus.features.tasks.protocol.execution.charger_board import HOLDERS
from swarm_consensus.features.tasks.protocol.execution.charging import Charging
from swarm_consensus.features.tasks.protocol.execution.worker_core import WorkerCore

LONG_WAIT_S = 300


def worker_findings(
    core: WorkerCore, now_ns: int, waits: str = '', for_s: int = 0
) -> list[Finding]:
    """Return the current findings of a worker; `waits` describes its robot's wait on a route."""
    found = list(_charging(core.charging)) if core.charging else []
    if waits and for_s >= LONG_WAIT_S:
        fix = 'clear its path; a robot that stays at a goal leaves after a call of `park`'
        return [
            Finding('long-wait', f'the robot {waits}, and has stood for {for_s} s', fix),
            *found,
        ]
    stalled_s = core.stalled_s(now_ns)
    text = f'the robot has not moved in {stalled_s} s of navigation'
    fix = 'check its lidar, its motors and its surroundings'
    return [Finding('robot-stuck', text, fix), *found] if stalled_s else found


def _charging(charging: Charging) -> Iterator[Finding]:
    if charging.stranded:
        text = f'the robot needs help: {charging.stranded}'
        yield Finding('robot-stranded', text, 'charge it, or free a charger', Severity.ERROR)
    for name, holder in charging.lost.items():
        fix = f'once the charger is clear, run `swarm kv delete {HOLDERS}{name}`'
        yield Finding('charger-held', f'{name} is held by {holder[:64]}, which is silent', fix)
    for name, reason in charging.board.faults.items():
        fix = 'check the charger and that robot; the next successful charge clears this'
        yield Finding('charger-faulty', f'{name} did not charge {reason[:200]}', fix)
