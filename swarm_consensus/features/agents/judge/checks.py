"""The section `judges` of swarm.yaml."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import partial
import math
from typing import Any

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.policy.settings import SubjectSettings, serving
from swarm_consensus.core.settings.draft import EntryDraft, SwarmDraft, plain_values, text, value_of
from swarm_consensus.core.settings.problems import Problem
from swarm_consensus.core.settings.schema import NodeList
from swarm_consensus.core.settings.value_check import format_number
from swarm_consensus.features.agents.judge.endpoint_settings import (
    chat_url,
    request_fields,
    variable_problem,
)
from swarm_consensus.features.agents.judge.settings import JUDGE_PARAMETERS, AgentNodeSettings
from swarm_consensus.features.agents.manifest import AGENT_NODE
from swarm_consensus.inference.checks import (
    DETECTIONS,
    INFERENCE,
    beliefs_have_subjects,
    subject_labels,
)


def _periods_s(given: Mapping[str, Any]) -> dict[str, float]:
    settings = AgentNodeSettings.from_values(given)
    return {settings.subject: settings.period}


JUDGE = NodeList(
    'judges',
    'Language models that judge a subject: one agent_node for each entry.',
    JUDGE_PARAMETERS,
    {'robot': 'robots', 'labels': 'subjects.<name>.labels'},
    AGENT_NODE,
    derived=subject_labels,
    belief_periods_s=_periods_s,
    rank=20,
)


def _problem(name: str, given: str) -> str:
    """Return why a parameter is invalid, without quoting it, since it may be an API key."""
    try:
        if name == 'endpoint':
            chat_url(given)
        if name == 'request':
            request_fields(given)
    except ValueError as error:
        return str(error)
    return variable_problem(given) if name == 'key_variable' else ''


def _endpoints_can_be_asked(draft: SwarmDraft) -> Iterator[Problem]:
    settings = {
        setting.path: (name, setting)
        for robot in (*draft.robots, draft.common)
        for node in robot.nodes[JUDGE.key]
        for name in ('endpoint', 'request', 'key_variable')
        if (setting := node.settings.get(name)) is not None
    }
    for name, setting in settings.values():
        if problem := _problem(name, text(setting)):
            yield Problem(setting.line, f'{setting.path} {problem}')


def _answers_last(draft: SwarmDraft) -> Iterator[Problem]:
    """Check that an answer does not expire before the next one arrives."""
    subjects = {text(subject.name): subject for subject in draft.subjects}
    reported = set()
    for robot in draft.robots:
        for node in robot.nodes[JUDGE.key]:
            named = node.settings.get('subject')
            subject = subjects.get(serving(subjects, '' if named is None else text(named)))
            if subject is None or node.path in reported:
                continue
            period_s = value_of(node.settings, JUDGE_PARAMETERS, 'period')
            limit, limit_s = _age_limit(subject)
            if 0.0 < limit_s <= period_s:
                reported.add(node.path)
                message = (
                    f'{subject.path}.{limit} is {format_number(limit_s)} s, but {node.path} '
                    f'judges every {format_number(period_s)} s; give it more than that and the '
                    'time for an answer'
                )
                yield Problem(subject.name.line, message)


def _age_limit(subject: EntryDraft) -> tuple[str, float]:
    """Return the setting that expires a subject's evidence, and its value in s (0 for never)."""
    policy = SubjectSettings.from_values(plain_values(subject.settings))
    limits = [
        ('evidence_age_max', policy.evidence_age_max_ns / SECOND),
        ('expires_after', policy.expires_after_ns / SECOND),
    ]
    return min(limits, key=lambda limit: limit[1] or math.inf)


def _follows_frames(node: EntryDraft) -> bool:
    """Return whether a node uses a separate subject for each object that it sees."""
    setting = node.settings.get('subject_from')
    return setting is not None and setting.value == 'frame_id'


def _one_model_a_subject(draft: SwarmDraft) -> Iterator[Problem]:
    """Check that a robot has one model per subject, since only its newest belief counts."""
    reported = set()
    for robot in draft.robots:
        taken = {
            text(node.settings['subject']): node.path
            for node in (*robot.nodes[INFERENCE.key], *robot.nodes[DETECTIONS.key])
            if 'subject' in node.settings and not _follows_frames(node)
        }
        for node in robot.nodes[JUDGE.key]:
            subject = node.settings.get('subject')
            if subject is None:
                continue
            other = taken.setdefault(text(subject), node.path)
            if other != node.path and subject.path not in reported:
                reported.add(subject.path)
                message = (
                    f'{subject.path}: {other} judges "{text(subject)}" at the same robot already, '
                    'and only the newest belief of a robot counts'
                )
                yield Problem(subject.line, message)


JUDGE_CHECKS = (
    partial(beliefs_have_subjects, key=JUDGE.key),
    _endpoints_can_be_asked,
    _answers_last,
    _one_model_a_subject,
)
