"""The section `measurements` of swarm.yaml."""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.core.decide.policy.settings import serving
from swarm_consensus.core.settings.draft import SwarmDraft, text, texts
from swarm_consensus.core.settings.problems import Problem
from swarm_consensus.core.settings.schema import NodeList, ParameterTable, YamlSchema
from swarm_consensus.core.settings.swarm import Swarm, Values
from swarm_consensus.features.measurements.manifest import MEASUREMENT_NODE
from swarm_consensus.features.measurements.settings import MEASUREMENT_PARAMETERS
from swarm_consensus.inference.checks import INFERENCE, rate_limit_periods_s, unknown_subject


def _subject_numbers(swarm: Swarm, values: Values) -> Values:
    subject = swarm.subjects[serving(swarm.subjects, str(values['subject']))]
    return {key: subject[key] for key in ('numbers', 'angles') if subject.get(key)}


MEASUREMENTS = NodeList(
    'measurements',
    'Topics whose fields measure a subject of numbers: one measurement_node for each entry.',
    MEASUREMENT_PARAMETERS,
    {'robot': 'robots', 'numbers': 'subjects.<name>.numbers', 'angles': 'subjects.<name>.angles'},
    MEASUREMENT_NODE,
    derived=_subject_numbers,
    belief_periods_s=rate_limit_periods_s,
    rank=21,
)


def _subjects_have_numbers(draft: SwarmDraft) -> Iterator[Problem]:
    known = {text(subject.name): subject for subject in draft.subjects}
    for node in (node for robot in draft.robots for node in robot.nodes[MEASUREMENTS.key]):
        setting = node.settings.get('subject')
        if setting is None:
            continue
        name = text(setting)
        subject = known.get(serving(known, name))
        if subject is None:
            yield unknown_subject(setting, known)
        elif not texts(subject.settings.get('numbers')):
            path = f'{subject.path}.numbers'
            if path not in draft.unread:
                yield Problem(subject.name.line, f'{path}: missing; {node.path} measures them')


def _one_source_per_subject(draft: SwarmDraft) -> Iterator[Problem]:
    for robot in draft.robots:
        sources = {
            text(node.settings['subject']): node.path
            for node in robot.nodes[INFERENCE.key]
            if 'subject' in node.settings
        }
        for node in robot.nodes[MEASUREMENTS.key]:
            setting = node.settings.get('subject')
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
            '[numbers.md](numbers.md) explains them.',
            rank=21,
        ),
    ),
    checks=(_subjects_have_numbers, _one_source_per_subject),
)
