"""Tests of the file of examples used to calibrate a model."""

from __future__ import annotations

import pytest

from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.features.agents.judge.examples import read_examples

LABELS = ['yes', 'no', '7']


def test_examples_file_parses_notes_image_and_answer(tmp_path) -> None:
    (tmp_path / 'door.png').write_bytes(b'x')
    file = tmp_path / 'examples.yaml'
    file.write_text(
        '- {notes: the gap has 40 cm, answer: yes}\n'
        '- notes: [one, two]\n  picture: door.png\n  answer: no\n'
        '- {notes: [], answer: 7}\n'
    )
    first, second, third = read_examples(file, LABELS)
    assert (first.notes, first.picture, first.answer) == (('the gap has 40 cm',), None, 'yes')
    assert (second.notes, second.picture) == (('one', 'two'), tmp_path / 'door.png')
    assert (second.answer, third.answer) == ('no', '7')


def test_examples_file_errors_are_reported_with_line_numbers(tmp_path) -> None:
    file = tmp_path / 'examples.yaml'
    file.write_text(
        '- {notes: x, answer: yess}\n- {picture: gone.png, answer: no}\n- {answer: no}\n'
        '- {note: x, picture: [1], answer: no}\n- {notes: {a: b}}\n- text\n'
    )
    with pytest.raises(SwarmFileError) as error:
        read_examples(file, LABELS)
    said = str(error.value).replace(f'{file}:', '').splitlines()
    for line, what in (
        (1, 'there is no label "yess"; did you mean "yes"?'),
        (2, 'there is no file'),
        (3, 'needs `notes` or `picture`'),
        (4, 'note: unknown key; did you mean "notes"?'),
        (4, 'picture: must be text'),
        (5, 'notes: must be text'),
        (5, 'answer: missing'),
        (6, 'must be a mapping'),
    ):
        assert any(each.startswith(f'{line}: {what}') for each in said), (line, what, said)


@pytest.mark.parametrize('text', ['', '{}', 'a: b', '[]', '['])
def test_invalid_examples_file_is_rejected(tmp_path, text: str) -> None:
    file = tmp_path / 'examples.yaml'
    file.write_text(text)
    with pytest.raises(SwarmFileError):
        read_examples(file, LABELS)
