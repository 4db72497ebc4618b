"""The section `inference` of swarm.yaml."""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.core.decisions.settings import serving
from swarm_consensus.core.settings.draft import SwarmDraft, text, texts
from swarm_consensus.core.settings.problems import Problem, did_you_mean, listed
from swarm_consensus.core.settings.schema import NodeList, ParameterTable, YamlSchema
from swarm_consensus.core.settings.swarm import Swarm, Values
from swarm_consensus.inference.label_files import detects, with_file_labels, with_model_labels
from swarm_consensus.inference.labels import distinct
from swarm_consensus.inference.manifest import INFERENCE_NODE
from swarm_consensus.inference.settings import INFERENCE_PARAMETERS

# Maximum number of unknown model labels to report, since each needs a similarity search.
UNKNOWN_SHOWN_MAX = 10


def subject_labels(swarm: Swarm, values: Values) -> Values:
    """Return the labels of a node's subject, which the file defines once, under the subject."""
    if values.get('task') == 'detection':
        return {}
    return {'labels': swarm.subjects[serving(swarm.subjects, str(values['subject']))]['labels']}


INFERENCE = NodeList(
    'inference',
    'One inference_node for each entry.',
    INFERENCE_PARAMETERS,
    {'robot': 'robots'},
    INFERENCE_NODE,
    derived=subject_labels,
    override='{rate_max: 5 Hz}',
    rank=10,
)


def _classifiers_have_subjects(draft: SwarmDraft) -> Iterator[Problem]:
    for node in (node for robot in draft.robots for node in robot.nodes[INFERENCE.key]):
        path = f'{node.path}.subject'
        if detects(node):
            setting = node.settings.get('subject')
            if setting is not None and text(setting):
                message = 'has no effect with `task: detection`; leave it out'
                yield Problem(setting.line, f'{setting.path} {message}')
        elif 'subject' not in node.settings and path not in draft.unread:
            message = 'missing. The subject on which the model gives evidence.'
            yield Problem(node.line, f'{path}: {message}')


def beliefs_have_subjects(draft: SwarmDraft, key: str = INFERENCE.key) -> Iterator[Problem]:
    """Check the subject and the labels of each node in the section `key`."""
    known = {text(subject.name): subject for subject in draft.subjects}
    for node in (node for robot in draft.robots for node in robot.nodes[key]):
        setting = node.settings.get('subject')
        if setting is None or detects(node):
            continue
        name = text(setting)
        subject = known.get(serving(known, name))
        if subject is None:
            hint = did_you_mean(name, known) or f'; there are {listed(known) or "none"}'
            message = f'{setting.path} is "{name}", which is not under `subjects`{hint}'
            yield Problem(setting.line, message)
            continue
        labels = texts(subject.settings.get('labels'))
        if f'{subject.path}.labels' in draft.unread:
            continue
        if not labels:
            message = f'missing; {node.path} gives beliefs about it, over labels in this order'
            yield Problem(subject.name.line, f'{subject.path}.labels: {message}')
            continue
        own = node.settings.get('labels')
        if own is None:
            continue
        known_labels = frozenset(labels)
        unknown = [label for label in texts(own) if label not in known_labels]
        for label in unknown[:UNKNOWN_SHOWN_MAX]:
            hint = did_you_mean(label, labels) or f'; there are {listed(labels)}'
            message = f'{subject.path} has no label "{label}"{hint}'
            yield Problem(own.line, f'{own.path}: {message}')
        if not unknown and tuple(distinct(texts(own))) not in ((), labels):
            # Evidence can be fused only if the labels and their order are identical.
            message = f'must be {subject.path}.labels in their order; leave it out'
            yield Problem(own.line, f'{own.path} {message}')


_TABLE = ParameterTable(
    '`inference_node` (each entry of section `inference`)',
    INFERENCE.parameters,
    'The launch files and `swarm up` set `robot`, and take `labels` from the subject.',
    rank=10,
)
SCHEMA = YamlSchema(
    sections=(INFERENCE,),
    tables=(_TABLE,),
    prepare=with_file_labels,
    complete=with_model_labels,
    checks=(_classifiers_have_subjects, beliefs_have_subjects),
)
