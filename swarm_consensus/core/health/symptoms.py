"""Removes the findings that another one of the same robot explains, for views and doctor."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace

from swarm_consensus.core.health.finding import Finding

_WITHOUT_EVIDENCE = ('detector-failed', 'beliefs-unused')
# The symptoms that a cause has on the same robot.
_SYMPTOMS = {
    'disk-full': ('no-progress',),
    'disk-slow': ('no-progress',),
    'fleet-too-large': ('budget-exceeded',),
    'node-silent': _WITHOUT_EVIDENCE,
    'certificate-date': ('link-problem',),
    'recovery-unconfirmed': ('other-generation',),
}
# These are symptoms if their text names the topic of the cause.
_SYMPTOMS_OF_TOPIC = {
    'topic-no-publisher': _WITHOUT_EVIDENCE,
    'topic-silent': _WITHOUT_EVIDENCE,
    'topic-type': (*_WITHOUT_EVIDENCE, 'topic-silent'),
    'topic-qos': (*_WITHOUT_EVIDENCE, 'topic-silent'),
}
# Codes that quote a node's message, with the number of prefixes before it. The first is preferred.
_QUOTING = {'detector-failed': 1, 'beliefs-unused': 0, 'node-problem': 2}


def without_symptoms(findings: Sequence[Finding]) -> Iterator[Finding]:
    """Yield each finding with those of its robots on which no other finding explains it."""
    # Findings of the whole swarm have the key ''.
    by_robot: dict[str, list[Finding]] = defaultdict(list)
    for each in findings:
        for robot in each.robots or ('',):
            by_robot[robot].append(each)
    for each in findings:
        robots = tuple(
            robot
            for robot in each.robots
            if not any(_explains(cause, each) for cause in (*by_robot[robot], *by_robot['']))
        )
        if robots or not each.robots:
            yield replace(each, robots=robots)


def _explains(cause: Finding, other: Finding) -> bool:
    if other.code in _SYMPTOMS_OF_TOPIC.get(cause.code, ()):
        return cause.text.partition(': ')[0] in other.text.replace(':', ' ').split()
    if (cause.code, other.code) == ('settings-differ', 'task-problem'):
        return 'tasks_' in cause.text and 'by other settings' in other.text
    if (cause.code, other.code) == ('release-too-old', 'settings-not-compared'):
        return set(other.robots) <= set(cause.text.replace(',', ' ').split())
    if (cause.code, other.code) == ('worker-paused', 'node-problem'):
        return _same_refusal(other, cause)
    if (cause.code, other.code) == ('transform-missing', 'worker-paused'):
        return _same_refusal(cause, other)
    if cause.code == 'nav2-input-dead' and other.code in ('worker-paused', 'node-problem'):
        return cause.text in other.text
    if (cause.code, other.code) == ('worker-suspect', 'node-problem'):
        return 'takes no tasks: it leaves tasks to others' in other.text
    if cause.code in _QUOTING and other.code in _QUOTING:
        order = list(_QUOTING)
        one, two = (x.identity[1].split(': ', _QUOTING[x.code])[-1] for x in (cause, other))
        return order.index(cause.code) < order.index(other.code) and one == two
    return other.code in _SYMPTOMS.get(cause.code, ())


def _same_refusal(warning: Finding, pause: Finding) -> bool:
    _, refuses, reason = warning.identity[1].partition('takes no tasks: ')
    return bool(refuses) and pause.identity[1].endswith(reason)
