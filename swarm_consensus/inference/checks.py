"""The sections `inference` and `detections` of swarm.yaml, and labels from a file or a model."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
import contextlib
from dataclasses import replace
from pathlib import Path
from typing import Any, cast

from swarm_consensus.core.decide.beliefs.robot_cameras import CAMERA_MARK
from swarm_consensus.core.decide.policy.policy import labels_max
from swarm_consensus.core.decide.policy.settings import EVIDENCE_AGE_MAX_S, serving
from swarm_consensus.core.decide.values.rule_names import ANY
from swarm_consensus.core.settings.draft import (
    EntryDraft,
    ReadingState,
    Setting,
    SwarmDraft,
    text,
    texts,
    value_of,
)
from swarm_consensus.core.settings.problems import Problem, did_you_mean, listed
from swarm_consensus.core.settings.schema import NodeList, ParameterTable, YamlSchema, sections
from swarm_consensus.core.settings.swarm import Robot, Swarm, Values
from swarm_consensus.core.settings.swarm_paths import missing, resolve
from swarm_consensus.core.settings.yaml_tree import Fields, Text, Tree, YamlField, YamlList
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.label_files import file_among, read_label_file
from swarm_consensus.inference.labels import distinct
from swarm_consensus.inference.manifest import DETECTIONS_NODE, INFERENCE_NODE
from swarm_consensus.inference.model_files import read_graph_file
from swarm_consensus.inference.settings import (
    DETECTIONS_PARAMETERS,
    INFERENCE_PARAMETERS,
    InferenceSettings,
)
from swarm_consensus.inference.subjects.questions import (
    answered_subjects,
    grouped,
    has_subject_labels,
)
from swarm_consensus.inference.subjects.shared_sensors import shared_sensors
from swarm_consensus.inference.subjects.yaml_keys import (
    cameras_are_distinct,
    with_listed_groups,
    with_questions,
)
from swarm_consensus.inference.zones.yaml_keys import POLYGON_KEYS

KEY = 'labels_file'
# The parameters that only the subject of a node can set.
_FROM_SUBJECT = ('detect', 'select', 'numbers')
# Sections of swarm.yaml that can contain labels.
_SECTIONS = ('subjects', 'inference', 'detections', 'robots')


def detects(node: EntryDraft) -> bool:
    """Return whether a node is a detector, which needs no subject."""
    return 'task' in node.settings and node.settings['task'].value == 'detection'


def with_file_labels(tree: Fields, state: ReadingState) -> Fields:
    """Return the tree of a file with `labels` in place of each `labels_file`."""
    fields = (
        replace(field, value=_walk(state, field.value, field.key))
        if field.key in _SECTIONS
        else field
        for field in tree
    )
    return replace(tree, fields=tuple(fields))


def with_model_labels(draft: SwarmDraft, state: ReadingState) -> SwarmDraft:
    """Return the draft with missing subject labels taken from the subjects' classifiers."""
    subjects = tuple(_from_models(state, draft, subject) for subject in draft.subjects)
    return replace(draft, named={**draft.named, 'subjects': subjects})


def _from_models(state: ReadingState, draft: SwarmDraft, subject: EntryDraft) -> EntryDraft:
    path = f'{subject.path}.labels'
    line = subject.name.line
    if subject.settings.keys() & {'labels', 'numbers'} or path in draft.unread:
        return subject
    try:
        labels = _recorded_labels(_classifiers(state, draft, subject), draft)
    except ModelError as error:
        state.note(line, f'{path}: missing, and {error}', path)
        return subject
    if not labels:
        return subject
    setting = Setting(distinct(labels), line, path)
    return replace(subject, settings={**subject.settings, 'labels': setting})


def _classifiers(state: ReadingState, draft: SwarmDraft, subject: EntryDraft) -> list[Path]:
    """Return the model files of a subject that are on this computer."""
    names = {text(each.name) for each in draft.subjects}
    files = []
    for node in (node for robot in draft.robots for node in robot.nodes['inference']):
        about = node.settings.get('subject')
        model = node.settings.get('model')
        if detects(node) or about is None or model is None:
            continue
        if serving(names, text(about)) == text(subject.name):
            # An unresolvable path is reported by the general file check.
            with contextlib.suppress(ValueError):
                files.append(resolve(text(model), state.folder))
    return [file for file in dict.fromkeys(files) if not missing(file)]


def _walk(state: ReadingState, tree: Tree, path: str) -> Tree:
    if isinstance(tree, YamlList):
        items = (_walk(state, item, f'{path}[{n}]') for n, item in enumerate(tree.items))
        return replace(tree, items=tuple(items))
    if isinstance(tree, Text):
        return tree
    fields: list[YamlField] = []
    for field in tree:
        if field.key == 'labels' and (file := file_among(_words(field.value), state.folder)):
            message = f'{path}.labels has "{file}", which names a file; write `{KEY}: {file}`'
            state.note(field.line, message, f'{path}.labels')
        elif field.key != KEY or not isinstance(field.value, Text):
            fields.append(replace(field, value=_walk(state, field.value, f'{path}.{field.key}')))
        elif not field.value.text:
            continue  # empty is the default and means no file
        elif tree.get('labels') is not None:
            message = f'{path} has `labels` and `{KEY}`; leave one of them out'
            state.note(field.line, message)
        else:
            fields += _labels(state, field, field.value.text, path)
    return replace(tree, fields=tuple(fields))


def _words(tree: Tree) -> list[str]:
    items = tree.items if isinstance(tree, YamlList) else (tree,)
    return [item.text for item in items if isinstance(item, Text)]


def _labels(state: ReadingState, field: YamlField, name: str, path: str) -> list[YamlField]:
    try:
        labels = read_label_file(resolve(name, state.folder))
    except ValueError as error:
        state.note(field.line, f'{path}.{KEY} is "{name}", but {error}', f'{path}.labels')
        return []
    if path.startswith('subjects.'):
        labels = distinct(labels)
    items = tuple(Text(label, True, False, field.line) for label in labels)
    return [YamlField('labels', YamlList(items, field.line), field.line)]


def _recorded_labels(models: list[Path], draft: SwarmDraft) -> tuple[str, ...]:
    """
    Return the labels stored in a subject's classifier models, or () if there are none.

    :raises ModelError: they are invalid, differ between the models, or are too many.
    """
    if not models:
        return ()
    # Imported late, since most swarm files never need the model readers.
    from swarm_consensus.inference.exported import classifier_labels

    found = {labels: model for model in models if (labels := classifier_labels(model))}
    if len(found) > 1:
        files = ' and '.join(map(str, found.values()))
        raise ModelError(f'{files} have different labels; the models of a subject need the same')
    labels = next(iter(found), ())
    declared = sections()['consensus'].parameters
    frame_bytes_max = value_of(draft.common.consensus, declared, 'frame_bytes_max')
    if len(labels) > labels_max(frame_bytes_max):
        raise ModelError(
            f'the model has {len(labels)} labels; evidence on at most '
            f'{labels_max(frame_bytes_max)} fits into consensus.frame_bytes_max ({frame_bytes_max})'
        )
    return labels


# Maximum number of unknown model labels to report, since each needs a similarity search.
UNKNOWN_SHOWN_MAX = 10


def subject_labels(swarm: Swarm, values: Values) -> Values:
    """Return the labels or numbers of a node's subject, which the file defines only there."""
    is_regression = values.get('task') == 'regression'
    if not is_regression and not has_subject_labels(values):
        return {}
    key = 'numbers' if is_regression else 'labels'
    return {key: swarm.subjects[serving(swarm.subjects, str(values['subject']))][key]}


# A shorter lifetime would give a `rate_min` beyond its range.
_LIFETIME_S_MIN = 0.001


def _renewal(swarm: Swarm, values: Values) -> Values:
    """Return a `rate_min` for subjects whose evidence or answer lasts less than by default."""
    names = (serving(swarm.subjects, name) for name in answered_subjects(values))
    lifetimes_s = (
        cast('float', swarm.subjects[name].get(key, 0.0))
        for name in names
        if name in swarm.subjects
        for key in ('evidence_age_max', 'expires_after')
    )
    shortest_s = min(filter(None, lifetimes_s), default=EVIDENCE_AGE_MAX_S)
    if 'rate_min' in values or shortest_s >= EVIDENCE_AGE_MAX_S:
        return {}
    usual_hz = InferenceSettings().rate_min
    return {'rate_min': usual_hz * EVIDENCE_AGE_MAX_S / max(shortest_s, _LIFETIME_S_MIN)}


def rate_limit_periods_s(given: Mapping[str, Any]) -> dict[str, float]:
    """Return the time between two beliefs on each subject of a node, if it has a `rate_max`."""
    rate_max_hz = given.get('rate_max')
    return dict.fromkeys(answered_subjects(given), 1.0 / rate_max_hz) if rate_max_hz else {}


INFERENCE = NodeList(
    'inference',
    'One inference_node for each entry.',
    INFERENCE_PARAMETERS,
    {
        'robot': 'robots',
        **{key: f'subjects.<name>.{key}' for key in _FROM_SUBJECT},
        **{name: f'subjects.<name>.{key}' for key, name in POLYGON_KEYS.items()},
    },
    INFERENCE_NODE,
    derived=lambda swarm, values: {**subject_labels(swarm, values), **_renewal(swarm, values)},
    override='{rate_max: 5 Hz}',
    belief_periods_s=rate_limit_periods_s,
    rank=10,
)
DETECTIONS = NodeList(
    'detections',
    'Topics of your own detectors that answer subjects with `detect`: one detections_node each.',
    DETECTIONS_PARAMETERS,
    {'robot': 'robots', 'detect': 'subjects.<name>.detect'},
    DETECTIONS_NODE,
    belief_periods_s=rate_limit_periods_s,
    rank=11,
)


def _detections_have_subjects(draft: SwarmDraft) -> Iterator[Problem]:
    known = {text(subject.name) for subject in draft.subjects}
    for node in (node for robot in draft.robots for node in robot.nodes[DETECTIONS.key]):
        setting = node.settings.get('subject')
        if texts(node.settings.get('detect')):
            continue
        if setting is None or not text(setting):
            message = 'answers no subject; it needs one with `detect` that no other entry names'
            yield Problem(node.line, f'{node.path} {message}')
        elif serving(known, text(setting)):
            yield Problem(
                setting.line, f'{setting.path} is "{text(setting)}", which has no `detect`'
            )
        else:
            yield unknown_subject(setting, known)


def _unconfirmed_labels(swarm: Swarm) -> list[str]:
    """Return a warning for each topic of detections whose classes the file does not list."""
    nodes = (node for robot in swarm.robots for node in robot.detections)
    topics = {node.parameters['topic'] for node in nodes if not node.parameters.get('labels')}
    return [
        f'detections on {topic}: without `labels` or `labels_file`, there is no `absent` until '
        'each label of `detect` has been detected since the start'
        for topic in sorted(topics)
    ]


def _classifiers_have_subjects(draft: SwarmDraft) -> Iterator[Problem]:
    for node in (node for robot in draft.robots for node in robot.nodes[INFERENCE.key]):
        path = f'{node.path}.subject'
        if detects(node):
            setting = node.settings.get('subject')
            if setting is not None and text(setting) and 'detect' not in node.settings:
                message = 'has no effect with `task: detection`; leave it out, or give it `detect`'
                yield Problem(setting.line, f'{setting.path} {message}')
        elif 'subject' not in node.settings and path not in draft.unread:
            message = 'missing. The subject on which the model gives evidence.'
            yield Problem(node.line, f'{path}: {message}')


def unknown_subject(setting: Setting, known: Collection[str]) -> Problem:
    """Return the problem of a node's `subject` that no entry of `subjects` serves."""
    name = text(setting)
    hint = did_you_mean(name, known) or f'; there are {listed(known) or "none"}'
    return Problem(setting.line, f'{setting.path} is "{name}", which is not under `subjects`{hint}')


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
            yield unknown_subject(setting, known)
            continue
        if key == INFERENCE.key and (problem := _task_problem(node, subject)):
            yield Problem(setting.line, f'{setting.path} is "{name}", which {problem}')
            continue
        if _task(node) == 'regression' or 'select' in node.settings:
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


def _task(node: EntryDraft) -> str:
    return text(node.settings['task']) if 'task' in node.settings else 'classification'


def _task_problem(node: EntryDraft, subject: EntryDraft) -> str:
    """Return why a node that is no detector cannot answer its subject, or ''."""
    has_numbers = bool(texts(subject.settings.get('numbers')))
    if 'detect' in node.settings:
        return 'has `detect`, and so needs a detector; leave out `task`, or use `select`'
    if _task(node) == 'regression':
        return '' if has_numbers else 'has no `numbers`; a regression needs them'
    if has_numbers:
        return (
            'has `numbers`, but a classifier gives labels; if the model gives these numbers, set '
            '`task: regression`'
        )
    return ''


def _model_entries(swarm: Swarm, robot: Robot) -> Values:
    """
    Return the names under which robots compare their models.

    Two robots have the same model if the file gives both the same path or the same entry. The
    second finds a path that was changed in the files of only some robots. Each weight file has
    names of its own, so that the hash of the graph does not depend on them.
    """
    drafts = (each for each in swarm.source.robots if text(each.name) == robot.name)
    nodes = next(drafts, swarm.source.common).nodes[INFERENCE.key]
    written = {text(node.name): node.settings.get('model') for node in nodes}
    files = {}
    for node in robot.inference:
        if (setting := written.get(node.name)) is not None:
            model = str(node.parameters['model'])
            entries = [text(setting)]
            if not setting.path.startswith('robots['):
                entries.append(setting.path)
            weight_files = _weight_files(Path(model))
            for entry in entries:
                files[entry] = model
                files |= {f'{entry} ({x})': str(Path(model).parent / x) for x in weight_files}
    if not files:
        return {}
    return {'model_entries': list(files), 'model_entry_files': list(files.values())}


def _observers(swarm: Swarm) -> Values:
    """Return the parameter `observers`, without the subjects that all robots answer."""
    robots: dict[str, set[str]] = {}
    for robot in swarm.robots:
        for node in (*robot.inference, *robot.detections, *robot.measurements):
            for subject in answered_subjects(node.parameters):
                robots.setdefault(subject, set()).add(robot.name)
    entries = [
        f'{subject}={name}'
        for subject, names in robots.items()
        if swarm.subjects.get(serving(swarm.subjects, subject), {}).get('fusion') == ANY
        and len(names) < len(swarm.robots)
        for name in sorted(names)
    ]
    return {'observers': entries} if entries else {}


def _keys_without_effect(swarm: Swarm) -> Iterator[str]:
    """Warn of the keys of a classifier that are set on a detector."""
    detectors = (
        node.parameters
        for robot in swarm.robots
        for node in robot.inference
        if node.parameters.get('detect')
    )
    given = {key for parameters in detectors for key in parameters}
    for key in ('temperature', 'prior'):
        if key in given:
            yield (
                f'`{key}` has no effect on a detector with `detect`; remove it. Its keys are '
                f'`sighting_score` and `absent_after`: `swarm calibrate {swarm.file.name} VIDEO '
                '--truth TIMES.csv` fits them'
            )


def _cameras(robot: Robot) -> Values:
    """Return the parameter `cameras`."""
    nodes = (*robot.inference, *robot.detections)
    names = (name for node in nodes for name in grouped(node.parameters.get('detect', ())))
    sources = (node.parameters.get('source', '') for node in robot.measurements)
    entries = [name for name in (*names, *sources) if CAMERA_MARK in name]
    return {'cameras': entries} if entries else {}


def _weight_files(model: Path) -> tuple[str, ...]:
    try:
        return read_graph_file(model).weight_files
    except ModelError:
        # The file is on another computer, or its node reports the problem.
        return ()


_TABLE = ParameterTable('`inference_node` (each entry of section `inference`)', INFERENCE, rank=10)
_DETECTIONS_TABLE = ParameterTable(
    '`detections_node` (each entry of section `detections`)',
    DETECTIONS,
    'In swarm.yaml, `labels_file` can replace `labels`.',
    rank=11,
)
SCHEMA = YamlSchema(
    sections=(INFERENCE, DETECTIONS),
    tables=(_TABLE, _DETECTIONS_TABLE),
    prepare=lambda tree, state: with_listed_groups(with_file_labels(tree, state), state),
    complete=lambda draft, state: with_model_labels(with_questions(draft, state), state),
    checks=(
        _classifiers_have_subjects,
        beliefs_have_subjects,
        _detections_have_subjects,
        cameras_are_distinct,
    ),
    mistakes=lambda swarm: shared_sensors(swarm, of_detectors=True),
    warnings=lambda swarm: (
        *_keys_without_effect(swarm),
        *_unconfirmed_labels(swarm),
        *shared_sensors(swarm, of_detectors=False),
    ),
    consensus=lambda swarm, robot: {
        **_model_entries(swarm, robot),
        **_observers(swarm),
        **_cameras(robot),
    },
    owned={
        'model_entries': 'inference.model',
        'model_entry_files': 'inference.model',
        'observers': 'inference.subject',
        'cameras': 'inference.subject',
    },
)
