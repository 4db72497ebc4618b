"""The findings for which robots do not work together although the network is sound."""

from __future__ import annotations

from collections.abc import Iterable

from swarm_consensus.core.base.reasons import OWN_KEY_REVOKED
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.health.finding_kinds import (
    FENCED,
    KEY_PROBLEM,
    LOG_LOST,
    LOGS_DIFFER,
    MEMBERS_DIFFER,
    OTHER_GENERATION,
    RECOVERY_UNCONFIRMED,
)
from swarm_consensus.views.finding_kinds import SEVERAL_LEADERS
from swarm_consensus.views.values import SwarmView

# A cause comes before those that can follow from it.
_SEPARATING = (
    FENCED.code,
    RECOVERY_UNCONFIRMED.code,
    OTHER_GENERATION.code,
    SEVERAL_LEADERS.code,
    LOGS_DIFFER.code,
    KEY_PROBLEM.code,
    LOG_LOST.code,
    MEMBERS_DIFFER.code,
)


def separating(findings: Iterable[Finding], view: SwarmView) -> list[Finding]:
    """Return the findings that keep robots out of the log of the others, the likely cause first."""
    found = [each for each in findings if _separates(each, view)]
    return sorted(found, key=lambda each: _SEPARATING.index(each.code))


def separated_robots(view: SwarmView) -> set[str]:
    """Return the robots whose silent links do not show a fault of the network."""
    everyone = [row.robot for row in view.robots]
    return {
        robot
        for each in separating(view.findings, view)
        # A robot without a log still exchanges frames.
        if each.code != LOG_LOST.code
        for robot in each.robots or everyone
    }


def _separates(finding: Finding, view: SwarmView) -> bool:
    if finding.code == KEY_PROBLEM.code:
        return finding.text == OWN_KEY_REVOKED
    if finding.code == MEMBERS_DIFFER.code:
        # A working leader reports a file that differs from the log too.
        return any(row.robot in finding.robots and not row.has_quorum for row in view.robots)
    return finding.code in _SEPARATING
