"""The section `measurements` of swarm.yaml."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from swarm_consensus.core.decide.policy.settings import serving
from swarm_consensus.core.settings.draft import EntryDraft, ReadingState, SwarmDraft, text, texts
from swarm_consensus.core.settings.problems import Problem
from swarm_consensus.core.settings.schema import NodeList, ParameterTable, YamlSchema
from swarm_consensus.core.settings.swarm import Swarm, Values
from swarm_consensus.features.measurements.manifest import MEASUREMENT_NODE
from swarm_consensus.features.measurements.settings import MEASUREMENT_PARAMETERS
from swarm_consensus.features.measurements.standard import ROTATION_AXES
from swarm_consensus.inference.checks import INFERENCE, rate_limit_periods_s, unknown_subject

_FROM_SUBJECT = ('numbers', 'angles', 'frame', 'labels')


def _subject_keys(swarm: Swarm, values: Values) -> Values:
    subject = swarm.subjects[serving(swarm.subjects, str(values['subject']))]
    return {key: subject[key] for key in _FROM_SUBJECT if subject.get(key)}


MEASUREMENTS = NodeList(
    'measurements',
    'Topics that give the numbers or the label of a subject: one measurement_node for each entry.',
    MEASUREMENT_PARAMETERS,
    {
        'robot': 'robots',
        'source': 'measurements.subject',
        **{key: f'subjects.<name>.{key}' for key in _FROM_SUBJECT},
    },
    MEASUREMENT_NODE,
    derived=_subject_keys,
    belief_periods_s=rate_limit_periods_s,
    rank=21,
)


def _entries(draft: SwarmDraft) -> Iterator[EntryDraft]:
    nodes = (node for robot in draft.robots for node in robot.nodes[MEASUREMENTS.key])
    return (node for node in nodes if 'subject' in node.settings)


def _with_standard_angles(draft: SwarmDraft, _state: ReadingState) -> SwarmDraft:
    """Return the draft in which the roll, pitch and yaw of a standard type wrap round."""
    names = {text(subject.name) for subject in draft.subjects}
    standard = (node for node in _entries(draft) if not texts(node.settings.get('fields')))
    measured = {serving(names, text(node.settings['subject'])) for node in standard}

    def completed(subject: EntryDraft) -> EntryDraft:
        angles = [name for name in texts(subject.settings.get('numbers')) if name in ROTATION_AXES]
        is_measured = text(subject.name) in measured
        return subject.with_defaults({'angles': angles} if angles and is_measured else {})

    return replace(draft, named={**draft.named, 'subjects': tuple(map(completed, draft.subjects))})


def _subjects_take_evidence(draft: SwarmDraft) -> Iterator[Problem]:
    known = {text(subject.name): subject for subject in draft.subjects}
    for node in _entries(draft):
        setting = node.settings['subject']
        subject = known.get(serving(known, text(setting)))
        if subject is None:
            yield unknown_subject(setting, known)
        elif not any(
            texts(subject.settings.get(key)) or f'{subject.path}.{key}' in draft.unread
            for key in ('numbers', 'labels')
        ):
            message = f'needs `numbers` or `labels`, since {node.path} gives evidence on it'
            yield Problem(subject.name.line, f'{subject.path} {message}')


def _one_source_of_numbers(draft: SwarmDraft) -> Iterator[Problem]:
    for robot in draft.robots:
        sources = {
            text(node.settings['subject']): node.path
            for node in robot.nodes[INFERENCE.key]
            if 'subject' in node.settings
        }
        for node in robot.nodes[MEASUREMENTS.key]:
            # The beliefs of several sources of labels are combined.
            setting = None if 'source' in node.settings else node.settings.get('subject')
            if setting and (other := sources.setdefault(text(setting), node.path)) != node.path:
                message = (
                    f'{setting.path}: {other} measures "{text(setting)}" at the same robot '
                    'already, and only the newest measurement of a robot counts'
                )
                yield Problem(setting.line, message)


SCHEMA = YamlSchema(
    sections=(MEASUREMENTS,),
    tables=(
        ParameterTable(
            '`measurement_node` (each entry of section `measurements`)',
            MEASUREMENTS,
            '[topics.md](topics.md) explains them.',
            rank=21,
        ),
    ),
    complete=_with_standard_angles,
    checks=(_subjects_take_evidence, _one_source_of_numbers),
)
