"""The findings of a worker. This module needs no ROS."""

from __future__ import annotations

import shlex

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.features.fleet.charging.finding_kinds import BATTERY_LOW
from swarm_consensus.features.fleet.charging.findings import charging_findings
from swarm_consensus.features.fleet.driving.inputs.report import input_finding
from swarm_consensus.features.fleet.tasks.finding_kinds import LONG_WAIT, ROBOT_STUCK
from swarm_consensus.features.fleet.tasks.protocol.directive import DirectiveKind
from swarm_consensus.features.fleet.tasks.protocol.execution.worker_core import WorkerCore

# A wait on a route is reported after this long.
LONG_WAIT_S = 300
# A low battery is reported once the robot has stood for this long, and its voltage has recovered.
LOW_STAND_NS = 30 * SECOND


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
    if _runs_flat(core, now_ns):
        level = core.duty.battery.level(now_ns)
        text = f'the battery is at {level:.0%}, below its reserve, and the robot does not charge'
        found.append(BATTERY_LOW.finding(text, _charging_advice(core, now_ns)))
    return found


def silent_lidar_finding(core: WorkerCore, topic: str) -> Finding:
    """Return the finding about a robot that has no pose, and whose lidar sends nothing."""
    text = f'the robot has no pose, and its lidar sends nothing on {topic}'
    fix = 'check the lidar and its driver'
    presumption = core.charging.presumption if core.charging else None
    if presumption and presumption.doubt:
        text += f'; it does not undock, since {presumption.doubt}'
    if presumption:
        fix = f'if the lidar is off in a dock, undock the robot by hand; otherwise {fix}'
    return input_finding(text, fix)


def _runs_flat(core: WorkerCore, now_ns: int) -> bool:
    """Return whether the robot stands with a low battery, whatever keeps it from a charger."""
    gauge = core.duty.battery
    level = gauge.level(now_ns)
    if level is None or level >= gauge.settings.battery_reserve or gauge.has_power:
        return False
    if core.charging and (core.charging.stranded or core.charging.is_provided_for(now_ns)):
        return False
    return now_ns - core.moved_ns >= LOW_STAND_NS


def _charging_advice(core: WorkerCore, now_ns: int) -> str:
    """Return a fix that works in the robot's present state."""
    by_hand = 'charge it by hand, or switch it off'
    kind = core.directed.directive.kind
    if core.charging is None:
        return by_hand
    if kind is DirectiveKind.PARK_ALL:
        return f'run `swarm park --release` when the robots may drive again; or {by_hand}'
    if hindrance := core.hindrance(now_ns):
        return f'remove what holds it ({hindrance.text}); or {by_hand}'
    if kind in (DirectiveKind.PARK, DirectiveKind.GO_TO):
        robot = shlex.quote(core.charging.queue.board.robot)
        return f'if it may drive, run `swarm robots charge {robot}`; or {by_hand}'
    return f'see in `swarm robots` what it waits for; or {by_hand}'
