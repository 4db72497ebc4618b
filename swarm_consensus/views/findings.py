"""The findings of a whole swarm: those of its robots, and those that show only in comparison."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.belief_health import listed
from swarm_consensus.core.health.finding import Finding, Severity, merge_findings
from swarm_consensus.core.health.finding_kinds import (
    LOGS_DIFFER,
    NO_PROGRESS,
    NO_QUORUM,
    NO_SPARE_VOTER,
    RELEASE_DIFFERS,
    ROBOT_LIED,
)
from swarm_consensus.core.health.nodes import failed_detector_finding
from swarm_consensus.core.health.robot.robot_findings import (
    DIRECT_LINK_FIX,
    no_progress,
    robot_findings,
)
from swarm_consensus.core.loop.values.events import RobotStatus
from swarm_consensus.views.detectors import DetectorRow, DetectorState
from swarm_consensus.views.finding_kinds import SEVERAL_LEADERS
from swarm_consensus.views.links import heard_peers, progress_problems
from swarm_consensus.views.symptoms import without_symptoms
from swarm_consensus.views.values import SwarmView

ALARMS_PER_CODE = 5
# The headline and the rows of the robots already show this code.
_NO_ALARM = NO_QUORUM.code
# A leader that has sent nothing to a robot for this long has no link to it.
_LEADER_SILENCE_NS = 3 * SECOND
# These are about the swarm, whichever robots report them.
_COMMON = (ROBOT_LIED.code, RELEASE_DIFFERS.code, NO_SPARE_VOTER.code)


def swarm_findings(
    statuses: Mapping[str, RobotStatus],
    reported: Mapping[str, tuple[Finding, ...]],
    of_nodes: Mapping[str, Iterable[Finding]],
    detectors: Iterable[DetectorRow],
) -> tuple[Finding, ...]:
    """
    Return the findings of the robots with a fresh status, errors first and without symptoms.

    :param reported: findings from the diagnostics. Those of other robots follow from their status.
    :param of_nodes: the findings of each robot's other nodes.
    """
    found = list(_contradictions(statuses))
    for name, status in sorted(statuses.items()):
        found += [
            replace(each, robots=() if _is_common(each) else each.robots or (name,))
            for each in (reported[name] if name in reported else robot_findings(status))
            # Several robots report a lagging one, each in its own words; see below.
            if each.code != NO_PROGRESS.code
        ]
        found += [replace(each, robots=(name,)) for each in of_nodes.get(name, ())]
    found += [
        replace(failed_detector_finding(row.problem), robots=(row.robot,))
        for row in detectors
        if row.state is DetectorState.FAILED and row.robot in statuses
    ]
    problems = sorted(progress_problems(statuses).items())
    found += [replace(no_progress(problem), robots=(name,)) for name, problem in problems]
    return merge_findings(without_symptoms([_with_leader(each, statuses) for each in found]))


def _with_leader(finding: Finding, statuses: Mapping[str, RobotStatus]) -> Finding:
    """Name the leader that a robot without a quorum lacks; the robot itself cannot know it."""
    if finding.code != NO_QUORUM.code or len(finding.robots) != 1:
        return finding
    status = statuses.get(finding.robots[0])
    leaders = [name for name, each in statuses.items() if each.leader == name and each.has_quorum]
    if status is None or len(leaders) != 1:
        return finding
    (leader,) = leaders
    is_member = status.robot in (*statuses[leader].voters, *statuses[leader].learners)
    if is_member and leader in set(status.alive) - heard_peers(status, _LEADER_SILENCE_NS):
        text = f'no quorum: {leader} leads, but is heard only through other robots'
        return replace(finding, text=text, fix=DIRECT_LINK_FIX)
    return finding


def _is_common(finding: Finding) -> bool:
    return finding.shared or finding.code in _COMMON


def _contradictions(statuses: Mapping[str, RobotStatus]) -> Iterator[Finding]:
    leaders: dict[int, set[str]] = {}
    digests: dict[int, dict[str, list[str]]] = {}
    for name, status in sorted(statuses.items()):
        if status.leader:
            leaders.setdefault(status.term, set()).add(status.leader)
        # Skip robots that have applied nothing or lost their log: they have nothing to compare.
        if status.applied_index and not status.lost:
            logs = digests.setdefault(status.applied_index, {})
            logs.setdefault(status.applied_digest, []).append(name)
    fix = 'look for a second swarm of this name, or a disk that was restored from a copy'
    for term, names in sorted(leaders.items()):
        if len(names) > 1:
            text = f'term {term} has several leaders: {", ".join(sorted(names))}'
            yield SEVERAL_LEADERS.finding(text, fix, Severity.ERROR)
    for index, logs in sorted(digests.items()):
        if len(logs) > 1:
            groups = ' against '.join(', '.join(names) for names in logs.values())
            text = f'the logs differ at index {index}: {groups}'
            yield LOGS_DIFFER.finding(text, fix, Severity.ERROR)


def alarm_lines(findings: Iterable[Finding], in_full: bool = False) -> tuple[str, ...]:
    """
    Return one line for each finding; a line with a count replaces too many of one code.

    :param in_full: whether the lines end with the code and the fix.
    """
    lines, counts = [], Counter[str]()
    for each in findings:
        counts[each.code] += each.code != _NO_ALARM
        if 0 < counts[each.code] <= ALARMS_PER_CODE:
            line = f'{listed(each.robots)}: {each.text}' if each.robots else each.text
            fix = f' fix: {each.fix}' if each.fix else ''
            lines.append(f'{line} [{each.code}]{fix}' if in_full else line)
    more = {code: count - ALARMS_PER_CODE for code, count in counts.items()}
    return (*lines, *(f'and {n} more of the kind {code}' for code, n in more.items() if n > 0))


def missing_diagnostics(view: SwarmView) -> list[str]:
    """Return a line that names the robots whose findings have not arrived, if there are any."""
    robots = [row.robot for row in view.robots if row.heard and not row.diagnosed]
    return [f'no diagnostics from {listed(robots)}: findings may be missing'] if robots else []
