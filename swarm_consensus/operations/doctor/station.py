"""What the station of this machine knows about the robots that it does not mirror."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

from swarm_consensus.core.base.reasons import ReasonCode, code_of
from swarm_consensus.core.decide.beliefs.belief_health import listed
from swarm_consensus.core.health.finding import Finding, Severity
from swarm_consensus.core.health.finding_kinds import RELEASE_DIFFERS
from swarm_consensus.core.members.comparison.releases import UPDATE_FIX
from swarm_consensus.features.admin.stations.status_values import ONLY_ROBOTS, REASON
from swarm_consensus.operations.doctor.examination import Examination
from swarm_consensus.operations.doctor.statuses import NodeStatus
from swarm_consensus.operations.finding_kinds import KEY_REFUSED, ROBOT_ABSENT, ROBOT_UNLISTED
from swarm_consensus.views.values import SwarmView

_KEY_FIX = (
    'compare `members` and the keys of both machines; an operator admits a new key with '
    '--admit: see `swarm keys --help` (docs/keys.md)'
)


def unlisted_robots(station: NodeStatus | None, view: SwarmView) -> tuple[str, ...]:
    """Return the robots that other robots hear, and that the station never asks."""
    if station is None or ONLY_ROBOTS not in station.values:
        return ()
    asked = station.values[ONLY_ROBOTS].split()
    return tuple(
        row.robot
        for row in view.robots
        if row.state == 'alive' and row.age_s < 0 and row.robot not in asked
    )


def examine_station(
    station: NodeStatus | None, view: SwarmView, absent: Collection[str]
) -> Examination:
    """Return the refused keys, the other releases, and the robots that the station's file lacks."""
    findings = [
        KEY_REFUSED.finding(reason, _KEY_FIX, Severity.ERROR, robots)
        for reason, robots in _reasons(station, absent).items()
        if code_of(reason) is ReasonCode.FORBIDDEN
    ]
    findings += [
        RELEASE_DIFFERS.finding(reason.partition('; ')[0], UPDATE_FIX, Severity.ERROR, robots)
        for reason, robots in _reasons(station, absent).items()
        if reason.endswith(UPDATE_FIX)
    ]
    if not (unlisted := unlisted_robots(station, view)):
        return Examination(tuple(findings))
    finding = ROBOT_UNLISTED.finding(
        'other robots hear it, but the station of this machine does not have it in `robots`',
        'copy the swarm.yaml of the robots here, and restart the station if it runs',
        robots=unlisted,
    )
    gap = f'the state and the sensors of {listed(unlisted)}: the station does not list them'
    return Examination((*findings, finding), (gap,))


def with_reasons(findings: Sequence[Finding], station: NodeStatus | None) -> Iterator[Finding]:
    """Add to `robot-absent` what the station has last learned of its robots."""
    for each in findings:
        reasons = _reasons(station, each.robots) if each.code == ROBOT_ABSENT.code else {}
        clues = (f'the station reports for {listed(x)}: {why}' for why, x in reasons.items())
        yield replace(each, text='; '.join((each.text, *clues)))


def without_station(findings: Sequence[Finding]) -> Iterator[Finding]:
    """Reword `robot-absent` for a machine that cannot hear the robots of other machines."""
    for each in findings:
        if each.code == ROBOT_ABSENT.code:
            yield replace(
                each,
                text=f'{each.text}; no station runs here, so it is unknown whether robots run '
                'on other machines',
                fix='on a robot, start it with `swarm up swarm.yaml`; elsewhere, '
                '`swarm station swarm.yaml` says why no station starts',
            )
        else:
            yield each


def _reasons(station: NodeStatus | None, robots: Collection[str]) -> dict[str, tuple[str, ...]]:
    """Return the robots for each reason that the station gives."""
    found: dict[str, tuple[str, ...]] = {}
    for robot in robots:
        if station is not None and (reason := station.values.get(REASON + robot)):
            found[reason] = (*found.get(reason, ()), robot)
    return found
