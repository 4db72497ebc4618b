"""Reader for YAML files of labelled examples that calibrate a language model."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from swarm_consensus.core.base.values import value
from swarm_consensus.core.settings.problems import Problem, SwarmFileError, did_you_mean, listed
from swarm_consensus.core.settings.swarm_paths import missing
from swarm_consensus.core.settings.yaml_tree import Fields, Text, Tree, YamlList, parse, read_text

KIND = 'list of examples'
KEYS = ('notes', 'picture', 'answer')


@value
class Example:
    """
    A case with its known answer.

    :param picture: path of a JPEG or PNG file, or None.
    """

    notes: tuple[str, ...]
    picture: Path | None
    answer: str


def read_examples(path: Path, labels: Sequence[str]) -> tuple[Example, ...]:
    """
    Read a file of examples.

    :param labels: the valid answers.
    :raises SwarmFileError: the file is invalid; lists all problems.
    """
    shown = str(path)
    tree, problems = parse(read_text(path, shown, KIND), shown, KIND)
    if not isinstance(tree, YamlList) or not tree.items:
        message = 'must be a list of examples: `- {notes: [...], picture: FILE, answer: LABEL}`'
        raise SwarmFileError(shown, [*problems, Problem(0, message)])
    reader = _Reader(path.parent, labels, problems)
    examples = tuple(reader.example(item) for item in tree.items)
    if problems:
        raise SwarmFileError(shown, problems)
    return examples


class _Reader:
    def __init__(self, folder: Path, labels: Sequence[str], problems: list[Problem]) -> None:
        self._folder = folder
        self._labels = labels
        self._problems = problems

    def example(self, tree: Tree) -> Example:
        """Parse one example and record its problems."""
        if not isinstance(tree, Fields):
            self._note(tree, f'must be a mapping with {listed(KEYS)}')
            return Example((), None, '')
        given = {field.key: field.value for field in tree}
        for field in tree:
            if field.key not in KEYS:
                hint = did_you_mean(field.key, KEYS) or f'; known here: {listed(KEYS)}'
                self._problems.append(Problem(field.line, f'{field.key}: unknown key{hint}'))
        if not ('notes' in given or 'picture' in given):
            self._note(tree, 'needs `notes` or `picture`')
        return Example(self._notes(given), self._picture(given), self._answer(tree, given))

    def _notes(self, given: dict[str, Tree]) -> tuple[str, ...]:
        tree = given.get('notes')
        items = tree.items if isinstance(tree, YamlList) else () if tree is None else (tree,)
        return tuple(self._text(item, 'notes') for item in items)

    def _picture(self, given: dict[str, Tree]) -> Path | None:
        if 'picture' not in given:
            return None
        path = self._folder / Path(self._text(given['picture'], 'picture')).expanduser()
        if problem := missing(path):
            self._note(given['picture'], problem)
        return path

    def _answer(self, tree: Tree, given: dict[str, Tree]) -> str:
        if 'answer' not in given:
            self._note(tree, 'answer: missing')
            return ''
        answer = self._text(given['answer'], 'answer')
        if answer and answer not in self._labels:
            hint = did_you_mean(answer, self._labels) or f'; there are {listed(self._labels)}'
            self._note(given['answer'], f'there is no label "{answer}"{hint}')
        return answer

    def _text(self, tree: Tree, key: str) -> str:
        if isinstance(tree, Text) and not tree.empty:
            return tree.text
        self._note(tree, f'{key}: must be text')
        return ''

    def _note(self, tree: Tree, message: str) -> None:
        self._problems.append(Problem(tree.line, message))
