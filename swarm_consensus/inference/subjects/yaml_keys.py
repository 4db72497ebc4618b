"""
Resolves the keys `detect`, `same_place`, `image_zone` and `select` of the subjects in swarm.yaml.

They become ordinary labels and policy keys of the subject, and parameters of its inference nodes
(questions.py). consensus_node never sees them.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from swarm_consensus.core.base.parameter import Value
from swarm_consensus.core.decide.beliefs.robot_cameras import CAMERA_MARK
from swarm_consensus.core.decide.policy.settings import QUESTION_PARAMETERS, serving
from swarm_consensus.core.decide.values.rule_names import ANY
from swarm_consensus.core.decide.values.zones import PRESENCE_LABELS
from swarm_consensus.core.settings.draft import (
    EntryDraft,
    ReadingState,
    RobotDraft,
    SwarmDraft,
    plain_values,
    text,
    texts,
)
from swarm_consensus.core.settings.problems import Problem
from swarm_consensus.core.settings.yaml_tree import Fields, Text, Tree, YamlField, YamlList
from swarm_consensus.inference.image_topics import PICTURES
from swarm_consensus.inference.subjects.questions import (
    REST_LABEL,
    answered_subjects,
    grouped,
    selected_labels,
)
from swarm_consensus.inference.zones.yaml_keys import (
    POLYGON_KEYS,
    flat_corners,
    polygon_parameters,
    polygon_problems,
    zone_policy,
)

_KEYS = tuple(parameter.name for parameter in QUESTION_PARAMETERS)
# The keys that each determine the answers of a subject.
_ANSWER_KEYS = ('detect', 'select', 'labels', 'numbers')

# The sections whose nodes can answer a subject with `detect`.
_DETECTORS = ('inference', 'detections')
# The section whose nodes answer the one subject that they name, from the fields of a topic.
TOPICS = 'measurements'
_SOURCES = (*_DETECTORS, TOPICS)

_Subjects = Mapping[str, EntryDraft]


def with_listed_groups(tree: Fields, state: ReadingState) -> Fields:
    """Return the tree of a file with flat lists for the groups of `select`, and for corners."""

    def rewritten(tree: Tree, keys: tuple[str, ...]) -> Tree:
        if len(keys) == 3 and keys[0] == 'subjects' and keys[2] in POLYGON_KEYS:
            return flat_corners(tree, '.'.join(keys), state)
        if not isinstance(tree, Fields) or keys[:1] not in ((), ('subjects',)):
            return tree
        if len(keys) < 3:
            fields = (replace(x, value=rewritten(x.value, (*keys, x.key))) for x in tree)
            return replace(tree, fields=tuple(fields))
        if keys[2] != 'select':
            return tree
        path = '.'.join(keys)
        items = (item for group in tree for item in _group_items(group, path, state))
        return YamlList(tuple(items), tree.line)

    result = rewritten(tree, ())
    assert isinstance(result, Fields)
    return result


def _group_items(group: YamlField, path: str, state: ReadingState) -> list[Text]:
    given = group.value.items if isinstance(group.value, YamlList) else (group.value,)
    labels = [item.text for item in given if isinstance(item, Text) and not item.empty]
    if '=' in group.key:
        state.note(group.line, f'{path}.{group.key}: the name of an answer cannot contain "="')
    elif not labels or len(labels) != len(given):
        state.note(
            group.line, f'{path}.{group.key} must be a label of the model, or a list of them'
        )
    return [Text(f'{group.key}={label}', True, False, group.line) for label in labels or ['']]


def with_questions(draft: SwarmDraft, state: ReadingState) -> SwarmDraft:
    """Return the draft without these keys, and with the settings that follow from them."""
    subjects = {text(subject.name): subject for subject in draft.subjects}
    robots = tuple(_robot_with_questions(robot, subjects) for robot in draft.robots)
    observers = Counter(name for robot in robots for name in set(_detected_subjects(robot)))
    resolved = []
    for name, subject in subjects.items():
        # Each instance, such as `intruder/front`, is decided by its own robots.
        counts = [count for x, count in observers.items() if serving(subjects, x) == name]
        state.problems += polygon_problems(subject, _cameras_of(robots, subjects, name))
        resolved.append(_resolved(subject, max(counts, default=0), len(robots), state))
    return replace(
        draft,
        robots=robots,
        common=_robot_with_questions(draft.common, subjects),
        named={**draft.named, 'subjects': tuple(resolved)},
    )


def _asked(subject: EntryDraft | None, key: str) -> tuple[str, ...]:
    return texts(subject.settings.get(key)) if subject else ()


def _word(entry: EntryDraft, key: str) -> str:
    return text(entry.settings[key]) if key in entry.settings else ''


def _robot_with_questions(robot: RobotDraft, subjects: _Subjects) -> RobotDraft:
    nodes = [node for key in _DETECTORS for node in robot.nodes[key]]
    named = {serving(subjects, _word(node, 'subject')) for node in nodes}
    unnamed = [name for name in subjects if name not in named]
    answered = {node.path: _subjects_to_detect(node, unnamed, subjects) for node in nodes}
    cameras = Counter(name for names in answered.values() for name in names)
    others = (x for key in robot.nodes for x in robot.nodes[key] if not answered.get(x.path))
    sources = cameras + Counter(_word(node, 'subject') for node in others)

    def source(name: str, node: EntryDraft) -> str:
        return f'{name}{CAMERA_MARK}{text(node.name)}' if sources[name] > 1 else name

    def of_topic(node: EntryDraft) -> EntryDraft:
        name = _word(node, 'subject')
        has_numbers = _asked(subjects.get(serving(subjects, name)), 'numbers')
        return node if has_numbers else node.with_defaults({'source': source(name, node)})

    def completed(node: EntryDraft, key: str) -> EntryDraft:
        detect = [
            f'{source(name, node)}={label}'
            for name in answered[node.path]
            for label in _asked(subjects[serving(subjects, name)], 'detect')
        ]
        if key == 'detections':
            return node.with_defaults({'detect': detect})
        if detect:
            asked = {
                source(name, node): subjects[serving(subjects, name)]
                for name in answered[node.path]
            }
            polygons = polygon_parameters(asked)
            return node.with_defaults({'task': 'detection', 'detect': detect, **polygons})
        select = _asked(subjects.get(serving(subjects, _word(node, 'subject'))), 'select')
        if 'window' in node.settings and node.settings['window'].value:
            node = node.with_defaults({'input': 'tensor'})
        return node.with_defaults({'select': list(select)} if select else {})

    lists = {key: tuple(completed(node, key) for node in robot.nodes[key]) for key in _DETECTORS}
    lists[TOPICS] = tuple(map(of_topic, robot.nodes[TOPICS]))
    return replace(robot, nodes={**robot.nodes, **lists})


def _subjects_to_detect(node: EntryDraft, unnamed: list[str], subjects: _Subjects) -> list[str]:
    own = _word(node, 'subject')
    if not own and _word(node, 'task') not in ('', 'detection'):
        return []
    names = [own] if own else unnamed
    return [name for name in names if _asked(subjects.get(serving(subjects, name)), 'detect')]


def _cameras_of(
    robots: Sequence[RobotDraft], subjects: _Subjects, name: str
) -> list[tuple[str, str]]:
    """Return the section of each node that answers a subject, and the instance that it answers."""
    return [
        (key, answered)
        for robot in robots
        for key in _SOURCES
        for node in robot.nodes[key]
        for answered in _subjects_of(node)
        if serving(subjects, answered) == name
    ]


def _detected_subjects(robot: RobotDraft) -> Iterator[str]:
    for node in (node for key in _SOURCES for node in robot.nodes[key]):
        yield from _subjects_of(node)


def _subjects_of(node: EntryDraft) -> tuple[str, ...]:
    is_source = _asked(node, 'detect') or _word(node, 'source')
    return answered_subjects(plain_values(node.settings)) if is_source else ()


def _resolved(subject: EntryDraft, observers: int, robots: int, state: ReadingState) -> EntryDraft:
    problems = list(_subject_problems(subject, observers, state))
    state.problems += problems
    if problems or any(f'{subject.path}.{key}' in state.unread for key in ('detect', 'select')):
        # The user did not write the labels, so their problems would only confuse.
        state.unread.add(f'{subject.path}.labels')
    defaults: dict[str, Value] = {}
    if _asked(subject, 'detect'):
        defaults = _presence_policy(subject, observers, robots) | zone_policy(subject)
    elif select := _asked(subject, 'select'):
        defaults = {'labels': list(selected_labels(select))}
    kept = {key: setting for key, setting in subject.settings.items() if key not in _KEYS}
    if 'quorum' in defaults and _word(subject, 'quorum') == 'majority':
        # With `fusion: any` alone, this word would mean all robots.
        del kept['quorum']
    return replace(subject, settings=kept).with_defaults(defaults)


def _is_same_place(subject: EntryDraft) -> bool:
    if 'same_place' in subject.settings:
        return bool(subject.settings['same_place'].value)
    return _word(subject, 'fusion') not in ('', ANY)


def _presence_policy(subject: EntryDraft, observers: int, robots: int) -> dict[str, Value]:
    if _is_same_place(subject):
        quorum = str((observers or robots) // 2 + 1)
    else:
        quorum = str(observers) if 0 < observers < robots else 'all'
    # A guess of `absent` would reach the programs that take any answer.
    return {
        'labels': list(PRESENCE_LABELS),
        'fusion': ANY,
        'quorum': quorum,
        'on_deadline': 'give_up',
    }


def _subject_problems(
    subject: EntryDraft, observers: int, state: ReadingState
) -> Iterator[Problem]:
    def problem(key: str, message: str) -> Problem:
        return Problem(subject.settings[key].line, f'{subject.path}.{key} {message}')

    given = [key for key in _ANSWER_KEYS if _asked(subject, key)]
    if len(given) > 1 and given[0] in _KEYS:
        hint = "; a model's own labels go under `inference`" if given[1] == 'labels' else ''
        yield problem(given[0], f'cannot be given together with `{given[1]}`{hint}')
    if REST_LABEL in grouped(_asked(subject, 'select')):
        yield problem('select', f'has "{REST_LABEL}", which is the answer for all other labels')
    if 'detect' not in given:
        is_set = 'same_place' in subject.settings and _is_same_place(subject)
        if is_set and f'{subject.path}.detect' not in state.unread:
            yield problem('same_place', 'has no effect without `detect`; leave it out')
        return
    if not observers:
        yield problem(
            'detect',
            'needs a detector under `inference` or `detections`, with this `subject` or none',
        )
    fusion = _word(subject, 'fusion')
    if _is_same_place(subject):
        return
    if fusion not in ('', ANY):
        yield problem('same_place', f'contradicts `fusion: {fusion}`; leave one of them out')
    elif _word(subject, 'level') == 'agreed' and 'zone' not in subject.settings:
        yield problem('level', 'is "agreed", which may omit robots; it needs `same_place`')


def cameras_are_distinct(draft: SwarmDraft) -> Iterator[Problem]:
    """Check that no topic gives a robot two sightings, which would add up."""
    for robot in draft.robots:
        first: dict[tuple[object, ...], str] = {}
        for key in _SOURCES:
            for node in robot.nodes[key]:
                if _subjects_of(node) and CAMERA_MARK in _word(node, 'subject'):
                    yield Problem(node.line, f'{node.path}.subject cannot contain "{CAMERA_MARK}"')
                topic = _word(node, 'topic') or PICTURES.get(_word(node, 'input') or 'image', '')
                topic = topic if topic.startswith('/') else f'{text(robot.namespace)}/{topic}'
                for name in _subjects_of(node):
                    view = (name, topic, _asked(node, 'crop'), _asked(node, 'fields'))
                    if (other := first.setdefault(view, node.path)) != node.path:
                        message = f'{other} reads the same topic already, so it would count twice'
                        yield Problem(node.line, f'{node.path}: {message} for "{name}"')
