"""
Takes from each robot what only the doctor shows of its checks of Nav2's parameters and inputs.

A parameter that only costs speed leaves the diagnostic status OK, so the views do not have it.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace

from swarm_consensus.core.decide.beliefs.belief_health import listed
from swarm_consensus.core.health.finding import Finding, findings_from_text
from swarm_consensus.features.fleet.driving.inputs.report import INPUTS_SUBJECT, UNCHECKED_KEY
from swarm_consensus.features.fleet.routes.manifest import ROUTE_DRIVER
from swarm_consensus.features.fleet.routes.nav2_check.report import ADVICE, SUBJECT, UNEXAMINED
from swarm_consensus.features.fleet.tasks.manifest import NAV_WORKER
from swarm_consensus.operations.doctor.examination import Examination
from swarm_consensus.operations.doctor.statuses import NodeStatus

_NO_REPORT = "Nav2's parameters: route_driver does not report them"
_NO_CHECK = "Nav2's inputs: no report has arrived"
# route_driver may be discovered later than nav_worker, which reports twice a second.
_REPORTS_MAX = 16


def examine_nav2(statuses: Mapping[str, Sequence[NodeStatus]]) -> Examination:
    """
    Return the parameters that cost speed, and what could not be checked.

    :param statuses: the diagnostic statuses of each robot that is heard.
    """
    findings: list[Finding] = []
    robots_by_gap: dict[str, list[str]] = defaultdict(list)
    for robot, found in statuses.items():
        for status in found:
            if status.name.endswith(f'/{ROUTE_DRIVER}: {SUBJECT}'):
                report = _report(status)
                findings += [replace(each, robots=(robot,)) for each in report.findings]
                for gap in report.unexamined:
                    robots_by_gap[gap].append(robot)
        for gap in _unchecked_inputs(found):
            robots_by_gap[gap].append(robot)
    unexamined = (f'on {listed(robots)}, {gap}' for gap, robots in robots_by_gap.items())
    return Examination(tuple(findings), tuple(unexamined))


def awaits_inputs(statuses: Sequence[NodeStatus]) -> bool:
    """Return whether the report about one robot's inputs is missing, and may still arrive."""
    driving = _driving_statuses(statuses)
    return bool(driving) and all(
        status.subject != INPUTS_SUBJECT and status.count < _REPORTS_MAX for status in driving
    )


def _driving_statuses(statuses: Sequence[NodeStatus]) -> list[NodeStatus]:
    nodes = f'/{ROUTE_DRIVER}', f'/{NAV_WORKER}'
    return [status for status in statuses if status.name.partition(': ')[0].endswith(nodes)]


def _unchecked_inputs(statuses: Sequence[NodeStatus]) -> list[str]:
    driving = _driving_statuses(statuses)
    for status in driving:
        if status.subject == INPUTS_SUBJECT:
            return status.values.get(UNCHECKED_KEY, _NO_CHECK).splitlines()
    return [_NO_CHECK] if driving else []


def _report(status: NodeStatus) -> Examination:
    try:
        advice = findings_from_text(status.values[ADVICE])
        gaps = status.values[UNEXAMINED].splitlines()
    except (KeyError, ValueError):
        return Examination(unexamined=(_NO_REPORT,))
    return Examination(advice, tuple(gaps))
