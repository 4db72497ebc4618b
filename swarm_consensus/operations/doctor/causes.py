"""Reduces findings to their causes: one cause gives one finding."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace

from swarm_consensus.core.health.finding import Finding, Severity, merged
from swarm_consensus.operations.doctor.examination import Examination

# These follow from a robot that is absent.
SYMPTOMS_OF_ABSENCE = frozenset({'no-quorum', 'no-leader', 'thin-quorum'})


def causes(
    findings: Sequence[Finding], network: Examination, absent: Collection[str], anyone_heard: bool
) -> tuple[Finding, ...]:
    """
    Return the findings without those that only follow from another one.

    :param findings: the findings of all examinations except the network's.
    :param absent: the robots that are expected and not heard.
    """
    found = [*network.findings, *_unexplained(network.findings, absent, anyone_heard)]
    codes = network.symptoms | (SYMPTOMS_OF_ABSENCE if absent else frozenset())
    symptoms = merged(each for each in findings if found and each.code in codes)
    if symptoms:
        # The worst symptom says enough.
        worst = symptoms[0]
        cause = next((each for each in found if set(each.robots) & set(absent)), found[0])
        found[found.index(cause)] = replace(
            cause,
            text=f'{cause.text}; as a result, {worst.text}',
            severity=Severity.ERROR if worst.severity is Severity.ERROR else cause.severity,
        )
    return merged([*found, *(each for each in findings if not symptoms or each.code not in codes)])


def _unexplained(
    network: Sequence[Finding], absent: Collection[str], anyone_heard: bool
) -> list[Finding]:
    """Return a finding for the absent robots that no finding of the network explains."""
    if any(not each.robots and each.severity is Severity.ERROR for each in network):
        return []
    explained = {robot for each in network for robot in each.robots}
    robots = tuple(robot for robot in absent if robot not in explained)
    if not robots and (anyone_heard or explained):
        return []
    return [
        Finding(
            'robot-absent',
            'not heard' if anyone_heard or explained else 'no robot is heard',
            'start it with `swarm up`; if it runs, run `swarm doctor FILE` on its machine too',
            Severity.WARNING if anyone_heard else Severity.ERROR,
            robots,
        )
    ]
