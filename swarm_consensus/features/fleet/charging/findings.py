"""The findings of one robot's charging. This module needs no ROS."""

from __future__ import annotations

from collections.abc import Iterator
import shlex

from swarm_consensus.core.health.finding import Finding, Severity
from swarm_consensus.features.fleet.charging.finding_kinds import (
    BATTERY_RANGE_DIFFERS,
    CHARGER_BLOCKED,
    CHARGER_FAULTY,
    CHARGER_HELD,
    ROBOT_STRANDED,
)
from swarm_consensus.features.fleet.charging.protocol.board import HOLDERS
from swarm_consensus.features.fleet.charging.protocol.charging import Charging

# Texts from the keys are cut to these lengths, since any program may have written them.
NAME_CHARACTERS_MAX = 64
REASON_CHARACTERS_MAX = 200
FAULTY_FIX = 'check the charger and that robot; the next successful charge clears this'


def charging_findings(charging: Charging) -> Iterator[Finding]:
    """Yield the current findings."""
    if charging.stranded:
        fix = 'charge it, or free a charger'
        if charging.visit.stuck:
            fix = 'check its docking server, or move it straight out of its dock'
        text = f'the robot needs help: {charging.stranded}'
        yield ROBOT_STRANDED.finding(text, fix, Severity.ERROR)
    for name, holder in charging.queue.lost.items():
        text = f'{name} is held by {holder[:NAME_CHARACTERS_MAX]}, which is silent'
        fix = f'once the charger is clear, run `swarm kv delete {shlex.quote(HOLDERS + name)}`'
        yield CHARGER_HELD.finding(text, fix, about=name)
    for name, reason in charging.queue.board.faults.items():
        text = f'{name} did not charge {reason[:REASON_CHARACTERS_MAX]}'
        yield CHARGER_FAULTY.finding(text, FAULTY_FIX)
    visit = charging.visit
    drains_at = visit.charger if visit.power and visit.power.keeps_draining else None
    if drains_at and drains_at.name not in charging.queue.board.faults:
        robot = charging.queue.board.robot
        text = f'{drains_at.name} does not charge {robot}: its current is still negative'
        yield CHARGER_FAULTY.finding(text, FAULTY_FIX)
    for name, reason in charging.unreached.items():
        text = f'the robot did not reach {name}: {reason[:REASON_CHARACTERS_MAX]}'
        fix = 'clear the way; this ends when the robot reaches a charger'
        yield CHARGER_BLOCKED.finding(text, fix)
    meter = charging.meter
    if meter.differs:
        text = (
            f'the robot has measured a range of {meter.measured_m:.0f} m, but plans with its '
            f'battery_range of {meter.range_m:.0f} m'
        )
        fix = 'correct battery_range, or check the battery and its driver'
        yield BATTERY_RANGE_DIFFERS.finding(text, fix)
