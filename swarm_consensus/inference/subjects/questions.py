"""
The parameters `detect` and `select`, which relate the labels of a model to those of a subject.

Both are lists of `<name>=<label>`, since a ROS parameter cannot be a mapping. The name is a subject
in `detect` (`<subject>@<node>` if several nodes of the robot answer it), and an answer of the
subject in `select`.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from swarm_consensus.core.decide.beliefs.robot_cameras import CAMERA_MARK
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.labels import background_classes, why_not_a_label

# The last label of a subject with `select`.
REST_LABEL = 'other'


def grouped(entries: Iterable[str]) -> dict[str, list[str]]:
    """Return the labels of each name; an entry without `=` is both."""
    groups: dict[str, list[str]] = {}
    for entry in entries:
        name, mark, label = entry.partition('=')
        groups.setdefault(name, []).append(label if mark else name)
    return groups


def without_camera(name: str) -> str:
    """Return the subject of a name in `detect`."""
    return name.partition(CAMERA_MARK)[0]


def answered_subjects(values: Mapping[str, Any]) -> tuple[str, ...]:
    """Return the subjects on which a node with these parameters gives evidence."""
    if values.get('task') == 'detection' or values.get('detect'):
        return tuple(map(without_camera, grouped(values.get('detect', ()))))
    return (values['subject'],) if values.get('subject') else ()


def has_subject_labels(values: Mapping[str, Any]) -> bool:
    """Return whether the labels of a node's model are also those of its subject."""
    return values.get('task', 'classification') == 'classification' and not values.get('select')


def selected_labels(select: Iterable[str]) -> tuple[str, ...]:
    """Return the labels of a subject with `select`."""
    return (*grouped(select), REST_LABEL)


def selected_answers(labels: Sequence[str], select: Sequence[str]) -> list[int]:
    """
    Return the index in `selected_labels` for each label of a classifier.

    :raises ModelError: `select` has a name that is no label, or has a label twice.
    """
    groups = grouped(select)
    rest = len(groups)
    answers = [rest] * len(labels)
    for answer, names in enumerate(groups.values()):
        for name in names:
            number = _class_of(name, labels)
            if answers[number] != rest:
                raise ModelError(f'select has {labels[number]!r} twice: give it to one answer')
            answers[number] = answer
    return answers


def _class_of(name: str, labels: Sequence[str]) -> int:
    if name in labels:
        return labels.index(name)
    # ImageNet's labels list synonyms: "tabby, tabby cat".
    matches = [number for number, label in enumerate(labels) if label.partition(',')[0] == name]
    if len(matches) > 1:
        meanings = ' or '.join(repr(labels[number]) for number in matches)
        raise ModelError(f'select has {name!r}, which can mean {meanings}: write the whole label')
    if not matches:
        reason = why_not_a_label(name, labels, dict(enumerate(labels)))
        raise ModelError(f'select has {name!r}, {reason}')
    return matches[0]


def detected_classes(labels: Sequence[str], detect: Iterable[str]) -> dict[str, list[int]]:
    """
    Return the classes of a detector that each subject asks for.

    :raises ModelError: a name is not the label of an object class.
    """
    background = background_classes(labels)
    objects = {number: label for number, label in enumerate(labels) if number not in background}
    classes = {}
    for subject, names in grouped(detect).items():
        for name in names:
            if name not in objects.values():
                reason = why_not_a_label(name, labels, objects)
                raise ModelError(f'detect of the subject {subject!r} has {name!r}, {reason}')
        classes[subject] = [number for number, label in objects.items() if label in names]
    return classes
