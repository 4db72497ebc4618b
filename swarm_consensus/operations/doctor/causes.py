"""Reduces findings to their causes: one cause gives one finding."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
import re
from typing import NamedTuple

from swarm_consensus.core.base.reasons import LINK_SILENT, match_reason
from swarm_consensus.core.health.finding import Finding, Severity, merge_findings
from swarm_consensus.core.health.finding_kinds import (
    BUDGET_EXCEEDED,
    FENCED,
    LINK_PROBLEM,
    LOGS_DIFFER,
    MEMBERS_DIFFER,
    NO_PROGRESS,
    NO_QUORUM,
    NO_SPARE_VOTER,
    OTHER_GENERATION,
    RECOVERY_UNCONFIRMED,
    RELEASE_DIFFERS,
    ROBOT_PAUSED,
    SETTINGS_DIFFER,
)
from swarm_consensus.operations.doctor.examination import Examination
from swarm_consensus.operations.doctor.separation import separating
from swarm_consensus.operations.finding_kinds import (
    CERTIFICATE_DATE,
    FLEET_TOO_LARGE,
    KEY_REFUSED,
    ROBOT_ABSENT,
    TOO_MANY_NODES,
)
from swarm_consensus.views.finding_kinds import SEVERAL_LEADERS
from swarm_consensus.views.symptoms import SYMPTOMS, without_symptoms
from swarm_consensus.views.values import SwarmView

SYMPTOMS_OF_ABSENCE = frozenset({NO_QUORUM.code, NO_SPARE_VOTER.code})
# Only the doctor finds causes in the file.
_SYMPTOMS_ON_ROBOT = {
    **SYMPTOMS,
    FLEET_TOO_LARGE.code: (BUDGET_EXCEEDED.code,),
    CERTIFICATE_DATE.code: (LINK_PROBLEM.code,),
}
# Codes that explain an absent robot if there is no network fault, in order of preference.
_CAUSES_OF_ABSENCE = (
    ROBOT_PAUSED.code,
    RELEASE_DIFFERS.code,
    KEY_REFUSED.code,
    CERTIFICATE_DATE.code,
    LINK_PROBLEM.code,
    TOO_MANY_NODES.code,
)
# The symptoms that a cause has anywhere in the swarm.
_TWO_LOGS = (SEVERAL_LEADERS.code, LOGS_DIFFER.code)
_SYMPTOMS_IN_SWARM = {
    FENCED.code: _TWO_LOGS,
    RECOVERY_UNCONFIRMED.code: _TWO_LOGS,
    OTHER_GENERATION.code: _TWO_LOGS,
    SEVERAL_LEADERS.code: (LOGS_DIFFER.code,),
    LOGS_DIFFER.code: (NO_PROGRESS.code,),
}
_LOGS_SHOWN_MAX = 5
# The text of `settings-differ` if `robots` is the only key.
_ONLY_ROBOTS = re.compile(r'\(robots [^;]*\)$')


def causes(
    findings: Sequence[Finding], network: Examination, absent: Collection[str], view: SwarmView
) -> tuple[Finding, ...]:
    """
    Return the findings without those that only follow from another one.

    :param findings: the findings of all examinations except the network's.
    :param absent: the robots that are expected and not heard.
    """
    findings = [each for each in findings if not _restates_absence(each, absent)]
    found = [*network.findings, *_unexplained(network.findings, absent, view)]
    found, findings = _with_known_causes(found, findings, absent, view)
    codes = network.symptoms | (SYMPTOMS_OF_ABSENCE if absent else frozenset())
    if all(each.robots and set(each.robots) <= set(absent) for each in found):
        # An absent robot does not make another one lag.
        codes -= {NO_PROGRESS.code}
    if found and (symptoms := merge_findings(each for each in findings if each.code in codes)):
        cause = next((each for each in found if set(each.robots) & set(absent)), found[0])
        found[found.index(cause)] = _with_result(cause, symptoms)
        findings = [each for each in findings if each.code not in codes]
    findings = _with_results_of_separation(_with_one_of_logs(_with_one_of_members(findings)), view)
    return merge_findings(without_symptoms([*found, *findings], _SYMPTOMS_ON_ROBOT))


def _with_known_causes(
    absences: Sequence[Finding],
    findings: Sequence[Finding],
    absent: Collection[str],
    view: SwarmView,
) -> tuple[list[Finding], list[Finding]]:
    """Replace `robot-absent` with the findings that explain it; return those, and the rest."""
    found, rest = list(absences), list(findings)
    anyone = any(row.heard for row in view.robots)
    for code in _CAUSES_OF_ABSENCE:
        vague = {x for each in found if each.code == ROBOT_ABSENT.code for x in each.robots}
        explained: set[str] = set()
        for cause in [each for each in rest if each.code == code]:
            # The participant limit explains absent robots only if some robot is heard.
            affected = absent if code == TOO_MANY_NODES.code and anyone else cause.robots
            if robots := tuple(x for x in affected if x in vague):
                explained.update(robots)
                rest.remove(cause)
                severity = cause.severity if anyone else Severity.ERROR
                text = f'not heard; {cause.text}'
                found.append(replace(cause, text=text, severity=severity, robots=robots))
        found = list(_still_absent(found, explained))
    return found, rest


def _still_absent(findings: Sequence[Finding], explained: Collection[str]) -> Iterator[Finding]:
    """Yield the findings, with the explained robots removed from `robot-absent`."""
    for each in findings:
        if each.code != ROBOT_ABSENT.code or not each.robots:
            yield each
        elif robots := tuple(x for x in each.robots if x not in explained):
            yield replace(each, robots=robots)


def _with_result(cause: Finding, symptoms: Sequence[Finding]) -> Finding:
    """Add the first symptom to a cause; `merge_findings` puts the worst first, which is enough."""
    worst = symptoms[0]
    return replace(
        cause,
        text=f'{cause.text}; as a result, {worst.text}',
        severity=Severity.ERROR if worst.severity is Severity.ERROR else cause.severity,
    )


def _with_one_of_members(findings: Sequence[Finding]) -> Sequence[Finding]:
    """Join the reports of different lists of robots, which each side words differently."""
    members = [each for each in findings if each.code == MEMBERS_DIFFER.code]
    if not members:
        return findings
    files = [x for x in findings if x.code == SETTINGS_DIFFER.code and _ONLY_ROBOTS.search(x.text)]
    # Equal files come first, since they may make a change of the log unnecessary.
    parts = [*files, *members]
    robots = tuple(sorted({robot for each in parts for robot in each.robots}))
    joined = replace(members[0], text='; '.join(map(str, parts)), robots=robots)
    return [joined, *(each for each in findings if each not in parts)]


def _with_one_of_logs(findings: Sequence[Finding]) -> Sequence[Finding]:
    """Join the reports of different logs, in which each robot describes its own."""
    parts = [each for each in findings if each.code == LOGS_DIFFER.code and each.robots]
    if len(parts) < 2:
        return findings
    texts = [f'{", ".join(each.robots)}: {each.text}' for each in parts[:_LOGS_SHOWN_MAX]]
    robots = tuple(sorted({robot for each in parts for robot in each.robots}))
    joined = replace(parts[0], text='; '.join(texts), robots=robots)
    return [joined, *(each for each in findings if each.code != LOGS_DIFFER.code)]


def _with_results_of_separation(findings: Sequence[Finding], view: SwarmView) -> Sequence[Finding]:
    """Move the symptoms of robots that are kept out of the log into the finding that says why."""
    found = separating(findings, view)
    if not found:
        return findings
    cause, robots = found[0], {robot for each in found for robot in each.robots}
    codes = SYMPTOMS_OF_ABSENCE.union(_SYMPTOMS_IN_SWARM.get(cause.code, ()))
    symptoms = [
        each
        for each in findings
        if each.code in codes or (each.code == NO_PROGRESS.code and set(each.robots) <= robots)
    ]
    if not symptoms:
        return findings
    rest = (each for each in findings if each is not cause and each not in symptoms)
    return [_with_result(cause, merge_findings(symptoms)), *rest]


def _restates_absence(finding: Finding, absent: Collection[str]) -> bool:
    if finding.code == LINK_PROBLEM.code:
        return bool(absent and match_reason(LINK_SILENT, finding.text))
    return finding.code == NO_PROGRESS.code and set(finding.robots) <= set(absent)


def _unexplained(
    network: Sequence[Finding], absent: Collection[str], view: SwarmView
) -> Iterator[Finding]:
    """Yield the findings of the absent robots that no finding of the network explains."""
    if any(not each.robots and each.severity is Severity.ERROR for each in network):
        return
    explained = {robot for each in network for robot in each.robots}
    anyone = any(row.heard for row in view.robots)
    severity = Severity.WARNING if anyone else Severity.ERROR
    stopped, running, unknown = _split_absent([x for x in absent if x not in explained], view)
    if stopped:
        fix = (
            'it may be off, paused or cut off, so see its log; with use_sim_time, a robot makes no '
            'progress unless /clock is published'
        )
        yield ROBOT_ABSENT.finding('has stopped reporting', fix, severity, stopped)
    if running:
        text = 'not heard here, although other robots hear it; the cause is unknown'
        fix = 'check the network between it and this machine; on a busy machine, raise --timeout'
        yield ROBOT_ABSENT.finding(text, fix, severity, running)
    fix = 'on its machine, run `swarm up swarm.yaml`; if it runs, `swarm doctor swarm.yaml`'
    if not (anyone or explained or stopped):
        others = f'; these swarms are: {", ".join(view.other_swarms)}' if view.other_swarms else ''
        yield ROBOT_ABSENT.finding(f'no robot is heard{others}', fix, severity, unknown)
    elif unknown:
        yield ROBOT_ABSENT.finding('not heard', fix, severity, unknown)


class _AbsentRobots(NamedTuple):
    """
    Absent robots, by what is known of them.

    :param stopped: their status has arrived, but is old.
    :param running: no status has arrived, but other robots report them as alive.
    :param unknown: the rest.
    """

    stopped: tuple[str, ...]
    running: tuple[str, ...]
    unknown: tuple[str, ...]


def _split_absent(absent: Sequence[str], view: SwarmView) -> _AbsentRobots:
    # A robot that stands still delivers its latched status, and nothing after it.
    stale = {row.robot for row in view.robots if row.age_s >= 0 and not row.heard}
    alive = {row.robot for row in view.robots if row.state == 'alive'} - stale
    return _AbsentRobots(
        stopped=tuple(sorted(stale.intersection(absent))),
        running=tuple(robot for robot in absent if robot in alive),
        unknown=tuple(robot for robot in absent if robot not in stale | alive),
    )
