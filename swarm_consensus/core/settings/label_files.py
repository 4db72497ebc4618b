"""Loads labels that are not listed in swarm.yaml from a `labels_file` or from the model."""

from __future__ import annotations

import contextlib
from dataclasses import replace
from pathlib import Path

from swarm_consensus.core.decisions.policy import labels_max
from swarm_consensus.core.decisions.settings import serving
from swarm_consensus.core.settings.draft import Setting, SubjectDraft, SwarmDraft, text
from swarm_consensus.core.settings.problems import Problem
from swarm_consensus.core.settings.schema import CONSENSUS
from swarm_consensus.core.settings.swarm_paths import missing, resolve
from swarm_consensus.core.settings.yaml_tree import Fields, Text, Tree, YamlField, YamlList
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.labels import distinct, read_label_file

KEY = 'labels_file'
# Sections of swarm.yaml that can contain labels.
_SECTIONS = ('subjects', 'inference', 'robots')


def read_labels(path: Path) -> list[str]:
    """
    Return the labels in a file, in order, ignoring trailing empty lines.

    :raises ValueError: the file is missing or invalid.
    """
    problem = missing(path)
    if problem:
        raise ValueError(problem)
    return read_label_file(path)


class LabelFiles:
    """
    Inserts labels from files into the swarm.yaml tree, so they are validated like inline ones.

    :param folder: the directory of swarm.yaml.
    :ivar unread: paths of the labels that could not be read.
    """

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self.problems: list[Problem] = []
        self.unread: set[str] = set()

    def filled_in(self, tree: Fields) -> Fields:
        """Return the tree of a file with `labels` in place of each `labels_file`."""
        fields = (
            replace(field, value=self._walk(field.value, field.key))
            if field.key in _SECTIONS
            else field
            for field in tree
        )
        return replace(tree, fields=tuple(fields))

    def with_model_labels(self, draft: SwarmDraft) -> SwarmDraft:
        """Return the draft with missing subject labels taken from the subjects' classifiers."""
        subjects = tuple(self._from_models(draft, subject) for subject in draft.subjects)
        return replace(draft, subjects=subjects, unread=draft.unread | self.unread)

    def _from_models(self, draft: SwarmDraft, subject: SubjectDraft) -> SubjectDraft:
        path, line = f'{subject.name.path}.labels', subject.name.line
        if 'labels' in subject.settings or path in draft.unread:
            return subject
        try:
            labels = _recorded_labels(self._classifiers(draft, subject), draft)
        except ModelError as error:
            self.problems.append(Problem(line, f'{path}: missing, and {error}'))
            self.unread.add(path)
            return subject
        if not labels:
            return subject
        setting = Setting(distinct(labels), line, path)
        return replace(subject, settings={**subject.settings, 'labels': setting})

    def _classifiers(self, draft: SwarmDraft, subject: SubjectDraft) -> list[Path]:
        """Return the model files of a subject that are on this computer."""
        names = {text(each.name) for each in draft.subjects}
        files = []
        for node in (node for robot in draft.robots for node in robot.inference):
            about, model = node.settings.get('subject'), node.settings.get('model')
            if node.detects or about is None or model is None:
                continue
            if serving(names, text(about)) == text(subject.name):
                # An unresolvable path is reported by the general file check.
                with contextlib.suppress(ValueError):
                    files.append(resolve(text(model), self._folder))
        return [file for file in dict.fromkeys(files) if not missing(file)]

    def _walk(self, tree: Tree, path: str) -> Tree:
        if isinstance(tree, YamlList):
            items = (self._walk(item, f'{path}[{n}]') for n, item in enumerate(tree.items))
            return replace(tree, items=tuple(items))
        if isinstance(tree, Text):
            return tree
        fields: list[YamlField] = []
        for field in tree:
            if field.key != KEY or not isinstance(field.value, Text):
                fields.append(replace(field, value=self._walk(field.value, f'{path}.{field.key}')))
            elif not field.value.text:
                continue  # empty is the default and means no file
            elif tree.get('labels') is not None:
                message = f'{path} has `labels` and `{KEY}`; leave one of them out'
                self.problems.append(Problem(field.line, message))
            else:
                fields += self._labels(field, field.value.text, path)
        return replace(tree, fields=tuple(fields))

    def _labels(self, field: YamlField, name: str, path: str) -> list[YamlField]:
        try:
            labels = read_labels(resolve(name, self._folder))
        except ValueError as error:
            self.problems.append(Problem(field.line, f'{path}.{KEY} is "{name}", but {error}'))
            self.unread.add(f'{path}.labels')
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
    given = draft.common.consensus.get('frame_bytes_max')
    default = next(p.default for p in CONSENSUS.parameters if p.name == 'frame_bytes_max')
    frame_bytes_max = default if given is None else given.value
    assert isinstance(frame_bytes_max, int)
    if len(labels) > labels_max(frame_bytes_max):
        raise ModelError(
            f'the model has {len(labels)} labels; evidence on at most '
            f'{labels_max(frame_bytes_max)} fits into consensus.frame_bytes_max ({frame_bytes_max})'
        )
    return labels
