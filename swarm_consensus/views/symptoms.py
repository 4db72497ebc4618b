"""Removes the findings that another one of the same robot explains, for views and doctor."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from swarm_consensus.core.base.reasons import (
    LEAVES_TASKS,
    OTHER_TASK_SETTINGS,
    TAKES_NO_TASKS,
    match_reason,
    quoted_reason,
)
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.health.finding_kinds import (
    BELIEFS_UNUSED,
    DETECTOR_FAILED,
    DISK_FULL,
    DISK_SLOW,
    NO_PROGRESS,
    NODE_PROBLEM,
    NODE_SILENT,
    OTHER_GENERATION,
    RECOVERY_UNCONFIRMED,
    ROBOT_PAUSED,
    SETTINGS_DIFFER,
    TASK_PROBLEM,
    TOPIC_NO_PUBLISHER,
    TOPIC_QOS,
    TOPIC_SILENT,
    TOPIC_TYPE,
    TRANSFORM_MISSING,
)
from swarm_consensus.features.fleet.driving.finding_kinds import NAV2_INPUT_DEAD
from swarm_consensus.features.fleet.tasks.finding_kinds import WORKER_PAUSED, WORKER_SUSPECT

_WITHOUT_EVIDENCE = (DETECTOR_FAILED.code, BELIEFS_UNUSED.code)
# The symptoms that a cause has on the same robot.
SYMPTOMS = {
    DISK_FULL.code: (NO_PROGRESS.code,),
    DISK_SLOW.code: (NO_PROGRESS.code,),
    ROBOT_PAUSED.code: (NO_PROGRESS.code,),
    NODE_SILENT.code: _WITHOUT_EVIDENCE,
    RECOVERY_UNCONFIRMED.code: (OTHER_GENERATION.code,),
}
# These are symptoms if their text names the topic of the cause.
_SYMPTOMS_OF_TOPIC = {
    TOPIC_NO_PUBLISHER.code: _WITHOUT_EVIDENCE,
    TOPIC_SILENT.code: _WITHOUT_EVIDENCE,
    TOPIC_TYPE.code: (*_WITHOUT_EVIDENCE, TOPIC_SILENT.code),
    TOPIC_QOS.code: (*_WITHOUT_EVIDENCE, TOPIC_SILENT.code),
}
# Codes that quote a node's message, with the number of prefixes before it. The first is preferred.
_QUOTING = {DETECTOR_FAILED.code: 1, BELIEFS_UNUSED.code: 0, NODE_PROBLEM.code: 2}


def without_symptoms(
    findings: Sequence[Finding], symptoms: Mapping[str, Sequence[str]] = SYMPTOMS
) -> Iterator[Finding]:
    """Yield each finding with those of its robots on which no other finding explains it."""
    # Findings of the whole swarm have the key ''.
    by_robot: dict[str, list[Finding]] = defaultdict(list)
    for finding in findings:
        for robot in finding.robots or ('',):
            by_robot[robot].append(finding)
    for finding in findings:
        robots = tuple(
            robot
            for robot in finding.robots
            if not any(
                _explains(cause, finding, symptoms) for cause in (*by_robot[robot], *by_robot[''])
            )
        )
        if robots or not finding.robots:
            yield replace(finding, robots=robots)


def _explains(cause: Finding, other: Finding, symptoms: Mapping[str, Sequence[str]]) -> bool:
    if other.code in _SYMPTOMS_OF_TOPIC.get(cause.code, ()):
        return cause.text.partition(': ')[0] in other.text.replace(':', ' ').split()
    if (cause.code, other.code) == (SETTINGS_DIFFER.code, TASK_PROBLEM.code):
        return 'tasks_' in cause.text and bool(match_reason(OTHER_TASK_SETTINGS, other.text))
    if (cause.code, other.code) == (WORKER_PAUSED.code, NODE_PROBLEM.code):
        return _is_same_refusal(other, cause)
    if (cause.code, other.code) == (TRANSFORM_MISSING.code, WORKER_PAUSED.code):
        return _is_same_refusal(cause, other)
    if cause.code == NAV2_INPUT_DEAD.code and other.code in (WORKER_PAUSED.code, NODE_PROBLEM.code):
        return cause.text in other.text
    if (cause.code, other.code) == (WORKER_SUSPECT.code, NODE_PROBLEM.code):
        return bool(
            match_reason(LEAVES_TASKS, quoted_reason(TAKES_NO_TASKS, _quoted_message(other)))
        )
    if cause.code in _QUOTING and other.code in _QUOTING:
        order = list(_QUOTING)
        is_preferred = order.index(cause.code) < order.index(other.code)
        return is_preferred and _quoted_message(cause) == _quoted_message(other)
    return other.code in symptoms.get(cause.code, ())


def _quoted_message(finding: Finding) -> str:
    return finding.identity[1].split(': ', _QUOTING.get(finding.code, 0))[-1]


def _is_same_refusal(warning: Finding, pause: Finding) -> bool:
    refusal = match_reason(TAKES_NO_TASKS, _quoted_message(warning))
    return refusal is not None and pause.identity[1].endswith(refusal['reason'])
