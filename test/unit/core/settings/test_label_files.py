"""Tests that label files are equivalent to inline labels, and of their error messages."""

from __future__ import annotations

import json
from pathlib import Path

import numpy as np
import pytest
from swarm_testing.onnx_models import answering_model

from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm_file import parse_swarm

SWARM = """\
swarm: team
robots: 3
inference:
  - {subject: sign, model: m.onnx, labels_file: names.txt}
subjects:
  sign:
    level: fused
    labels_file: names.txt
"""


def read(folder: Path, labels: bytes | None, text: str = SWARM):
    (folder / 'm.onnx').touch()
    if labels is not None:
        (folder / 'names.txt').write_bytes(labels)
    return parse_swarm(text, folder / 'swarm.yaml')


def test_labels_file_tolerates_bom_crlf_and_blank_lines(tmp_path):
    swarm = read(tmp_path, '\ufefftraffic light\r\nno\r\nstöp \r\n\r\n'.encode())
    assert swarm.subjects['sign'] == {'level': 'fused', 'labels': ['traffic light', 'no', 'stöp']}


def test_invisible_characters_in_labels_file_are_dropped(tmp_path):
    swarm = read(tmp_path, 'no\r\n\u200bst\u00f6p\r\n'.encode())
    assert swarm.subjects['sign']['labels'] == ['no', 'st\u00f6p']


@pytest.mark.parametrize(
    ('labels', 'said'),
    [
        (None, 'subjects.sign.labels_file is "names.txt", but there is no file'),
        (b'', 'names.txt is empty; it must have one label a line'),
        (b'a\n\nb\n', 'names.txt has nothing in line 2'),
        ('no\nstöp'.encode('cp1252'), 'names.txt:2: not UTF-8 text; save the file as UTF-8'),
        ('no\nstop'.encode('utf-16-le'), 'names.txt:1: not UTF-8 text'),
    ],
)
def test_invalid_labels_file_error_names_swarm_yaml_line(tmp_path, labels, said):
    with pytest.raises(SwarmFileError) as caught:
        read(tmp_path, labels)
    lines = str(caught.value).splitlines()
    assert any('swarm.yaml:8: ' in line and said in line for line in lines), lines
    assert not any('missing' in line for line in lines), lines


def test_labels_and_labels_file_are_mutually_exclusive(tmp_path):
    text = SWARM.replace('level: fused', 'labels: [a, b]')
    with pytest.raises(SwarmFileError, match='has `labels` and `labels_file`; leave one'):
        read(tmp_path, b'a\nb\n', text)


@pytest.mark.parametrize('given', ['data.yaml', '[data.yaml]', '[names]', '[other, names.txt]'])
def test_the_name_of_a_file_is_not_a_label(tmp_path, given):
    (tmp_path / 'names').touch()
    text = SWARM.replace('    labels_file: names.txt', f'    labels: {given}')
    with pytest.raises(SwarmFileError) as caught:
        read(tmp_path, b'a\nb\n', text)
    (problem,) = caught.value.problems
    assert problem.line == 8 and 'which names a file; write `labels_file: ' in problem.message


def test_duplicate_labels_get_class_number_suffix(tmp_path):
    long = 'x' * 185
    swarm = read(tmp_path, f'crane\n{long}\ncrane\n'.encode())
    wanted = ['crane', long, 'crane (2)']
    assert swarm.subjects['sign']['labels'] == wanted
    nodes = [node for node in compose(swarm) if 'model' in node.parameters]
    assert [node.parameters['labels'] for node in nodes] == [wanted] * 3


@pytest.mark.parametrize(
    'content',
    [
        ['a', 'b'],
        {'1': ['n02', 'b'], '0': ['n01', 'a']},
        {'id2label': {'0': 'a', '1': 'b'}},
        {'label_names': ['a', 'b']},
    ],
)
def test_labels_come_from_a_json_file(tmp_path, content):
    text = SWARM.replace('names.txt', 'names.json')
    (tmp_path / 'names.json').write_text(json.dumps(content))
    assert read(tmp_path, None, text).subjects['sign']['labels'] == ['a', 'b']
    for invalid, said in (('{', 'is invalid JSON'), ('{"port": 80}', 'has no labels')):
        (tmp_path / 'names.json').write_text(invalid)
        with pytest.raises(SwarmFileError, match=said):
            read(tmp_path, None, text)


UNLABELLED = """\
swarm: team
robots: [a, b]
inference: [{subject: sign/left, model: m.onnx}]
subjects:
  sign:
"""


def classifier(path: Path, **properties: str) -> None:
    answering_model(path, [1, 3, 8, 8], {'y': np.zeros((1, 3), np.float32)}, properties)


@pytest.mark.parametrize(
    ('file', 'content'),
    [
        ('config.json', '{"id2label": {"0": "a", "1": "b", "2": "a"}}'),
        ('labels.txt', 'a\nb\na\n'),
        ('', "{0: 'a', 1: 'b', 2: 'a'}"),
    ],
)
def test_subject_without_labels_uses_classifier_labels(tmp_path, file, content):
    classifier(tmp_path / 'm.onnx', **({} if file else {'names': content}))
    if file:
        (tmp_path / file).write_text(content)
    swarm = parse_swarm(UNLABELLED, tmp_path / 'swarm.yaml')
    assert swarm.subjects['sign']['labels'] == ['a', 'b', 'a (2)']
    swarm = parse_swarm(UNLABELLED + '    labels: [x, y, z]\n', tmp_path / 'swarm.yaml')
    assert swarm.subjects['sign']['labels'] == ['x', 'y', 'z']


def test_missing_labels_error_explains_why_model_provides_none(tmp_path):
    def refused(said: str, text: str = UNLABELLED) -> None:
        with pytest.raises(SwarmFileError, match=f'subjects.sign.labels: missing.*{said}'):
            parse_swarm(text, tmp_path / 'swarm.yaml')

    (tmp_path / 'm.onnx').write_text('not a model')
    refused('is not an ONNX model')
    classifier(tmp_path / 'm.onnx')
    refused('gives beliefs about it')
    classifier(tmp_path / 'm.onnx', names=json.dumps(list(range(7000))))
    refused('the model has 7000 labels')
    classifier(tmp_path / 'n.onnx', names='["a", "b", "c"]')
    own = '[a, {name: b, inference: [{subject: sign, model: n.onnx}]}]'
    refused('have different labels', UNLABELLED.replace('[a, b]', own))
