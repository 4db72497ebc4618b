"""Label files are read as they are published, or refused; a label never moves to another class."""

from __future__ import annotations

import json
from pathlib import Path
import random

import pytest
import yaml

from swarm_consensus.inference.hub_files import with_files_beside
from swarm_consensus.inference.label_files import file_among, label_file_text, read_label_file
from swarm_consensus.inference.labels import UNUSED, labels_of
from swarm_consensus.inference.metadata import Metadata
from swarm_consensus.inference.node.validation import validate_inference
from swarm_consensus.inference.spec import ModelTask

SEEDS = range(20)
WORDS = (
    *(
        'person',
        'no',
        'on',
        'null',
        '007',
        '1e3',
        'traffic light',
        'stöp',
        '信号',
        "potter's wheel",
    ),
    *('tench, Tinca tinca', 'a: b', '#', '[UNK]', '30 km/h', 'item', 'names', 'Class 1', '{'),
)
LABEL_MAP = r"""
# A comment with item { in it.
item {
  name: "/m/01g317"
  id: 1
  display_name: "person"
  keypoints { id: 0 label: "nose" }
}
item: { id: 3, name: 'st\303\266p #}' }
"""


def read(directory: Path, name: str, text: str) -> list[str]:
    (directory / name).write_text(text, newline='')
    return read_label_file(directory / name)


@pytest.mark.parametrize(
    ('name', 'text', 'expected'),
    [
        ('LABELS.JSON', '["stop", "go"]', 'stop|go'),
        ('a.yaml', 'nc: 4\nnames: [no, on, 007, null] # four', 'no|on|007|null'),
        ('a.yml', 'path: x\nnames:\n  1: off\n  0: 1.50\ndownload: |\n  names = 1', '1.50|off'),
        ('a.txt', 'train: x\nnames:\n- a\n- b', 'a|b'),
        ('a.txt', '0  person\n1  bicycle\n3  n/a\n4  n/a', 'person|bicycle|N/A|n/a|n/a'),
        ('a.txt', '0 Class 1\n1 Class 2\n', 'Class 1|Class 2'),
        ('a.txt', '1: b\n\n0: a', 'a|b'),
        ('a.csv', '"0","a, b"\n1,c,', 'a, b|c'),
        ('a.txt', '1 cat\n2 dog', 'N/A|cat|dog'),
        ('a.txt', "0: 'tench, Tinca',\n1: 'goldfish'", 'tench, Tinca|goldfish'),
        ('a.txt', 'background\nn01440764 tench, Tinca tinca', 'background|tench, Tinca tinca'),
        ('a.txt', "CLASSES = ('a', 'b')", 'a|b'),
        ('a.json', '{"categories": [{"id": 2, "name": "b"}], "images": []}', 'N/A|N/A|b'),
        ('a.json', '{"label2id": {"x": 0}, "id2label": {"0": "a"}}', 'a'),
        ('a.json', '{"label2id": {"1": 0, "0": "1"}}', '1|0'),
        ('a.json', '{"30": 0, "50": 1}', '30|50'),
        ('a.json', '{"0": 30, "1": 50}', '30|50'),
        ('a.json', '[[0, "a"], [2, "b"]]', 'a|N/A|b'),
        ('a.pbtxt', LABEL_MAP, 'N/A|person|N/A|stöp #}'),
    ],
)
def test_published_file_is_read(tmp_path, name, text, expected):
    assert read(tmp_path, name, text) == expected.split('|')


@pytest.mark.parametrize(
    'labels',
    [
        '30 km/h|50 km/h',
        '0 km/h|30 km/h',
        '0|1|2',
        '1 star|2 stars|3 stars',
        'empty|1 person|2 people',
        '0 to 10|10 to 20',
        '0-10|10-20',
        '1" pipe|2" valve',
        '1,5 m|10:30|1.5 m',
        '[0, 10)|[10, 20)',
        '[UNK]|item',
        'n01440764|n01443537',
    ],
)
def test_plain_labels_stay_text(tmp_path, labels):
    assert read(tmp_path, 'a.txt', labels.replace('|', '\n')) == labels.split('|')


ALIASES = 'a0: &a0 [x]\n' + ''.join(f'a{n + 1}: &a{n + 1} [*a{n}, *a{n}]\n' for n in range(60))


@pytest.mark.parametrize(
    ('name', 'text', 'said'),
    [
        ('a.txt', '0 stop\n30 slow', 'out of order or far apart.*`0: person`.*JSON list'),
        ('a.txt', '0 a\n2 b\n1 c', 'out of order or far apart'),
        ('a.txt', '30: slow\n50: fast', 'no class 0 or 1'),
        ('a.csv', 'id,name\n0,a\n1,b', 'line 1 is not a number and a name'),
        ('a.txt', '0: a\n0: b', 'class 0 twice'),
        ('a.txt', '0: a\n100000: b', 'must be from 0 to 99999'),
        ('a.txt', '{"0": "a", "0": "b"}', "the key '0' twice"),
        ('a.txt', "{0: 'a', 0: 'b'}", 'the key 0 twice'),
        ('a.txt', "{0: 'a',", 'invalid JSON.*as Python'),
        ('a.json', '{"0": 1, "1": 0}', 'either side could be the classes'),
        ('a.json', '{"a": 0, "b": 0}', 'class 0 twice'),
        ('a.json', '{"version": 1}', 'has no labels'),
        ('a.json', '[{"name": "a"}]', 'a dict as the name of class 0'),
        ('a.json', '["\\ud800"]', 'unpaired surrogate'),
        ('a.json', '[' * 5000, 'invalid JSON'),
        ('a.yaml', 'nc: 3\nnames: [a, b]', '`nc: 3`, but 2 names'),
        ('a.yaml', 'names: {-1: a}', "'-1' as a class number"),
        ('a.yaml', 'names: coco.names', 'has no labels'),
        ('a.yaml', 'names: [a', 'invalid YAML.*line'),
        ('a.yaml', 'names: &a [*a]', 'nested too deeply'),
        ('a.yaml', ALIASES + 'names: *a60', 'a list as the name of class 0'),
        ('a.pbtxt', 'item { name: "a" }', 'lacks the `id`'),
        ('a.pbtxt', 'item { id: 1 name: "a"', 'is truncated'),
        ('a.pbtxt', 'item { id: 1 name: "a }', 'unexpected " in line 1'),
        ('a.pbtxt', 'node { name: "input" }', 'has no labels'),
        ('a.txt', 'a\n' * 500_001, 'more than 1000000 bytes'),
    ],
    ids=lambda each: each[:20],
)
def test_invalid_or_ambiguous_file_is_refused(tmp_path, name, text, said):
    with pytest.raises(ValueError, match=f'{name} .*{said}'):
        read(tmp_path, name, text)


def published(names: dict[int, str]) -> list[tuple[str, str]]:
    """Return the name and the text of a file in each format that has class numbers."""
    items = names.items()
    quoted = {number: json.dumps(name, ensure_ascii=False) for number, name in items}
    return [
        *(('a.txt', '\n'.join(f'{n}{gap}{x}' for n, x in items)) for gap in ('  ', ': ', '\t')),
        ('a.yaml', yaml.safe_dump({'nc': len(names), 'names': names})),
        ('a.txt', json.dumps(names, indent=1)),
        ('a.txt', repr(names)),
        ('a.json', json.dumps({'label2id': {name: number for number, name in items}})),
        ('a.json', json.dumps({'categories': [{'id': n, 'name': x} for n, x in items]})),
        ('a.pbtxt', ''.join(f'item {{\n id: {n}\n name: {x}\n}}\n' for n, x in quoted.items())),
    ]


@pytest.mark.parametrize('seed', SEEDS)
def test_each_label_keeps_its_class_number_in_every_format(tmp_path, seed):
    rng = random.Random(seed)
    numbers = [rng.randrange(2), *rng.sample(range(2, 16), rng.randrange(10))]
    rng.shuffle(numbers)
    names = dict(zip(numbers, rng.sample(WORDS, len(numbers)), strict=True))
    expected = [names.get(number, UNUSED) for number in range(max(numbers) + 1)]
    assert list(labels_of(names)) == expected
    for name, text in published(names):
        saved = rng.choice(('', '\ufeff')) + text.replace('\n', rng.choice(('\n', '\r\n')))
        assert read(tmp_path, name, saved) == expected, text
        # A damaged file may be read or refused, but raises no other error.
        cut = rng.randrange(len(text))
        try:
            assert read(tmp_path, name, text[:cut] + rng.choice('{}[]"\':,\n') + text[cut + 2 :])
        except ValueError as error:
            assert name in str(error)


@pytest.mark.parametrize('seed', SEEDS)
def test_written_labels_are_read_back_unchanged(tmp_path, seed):
    rng = random.Random(seed)
    prefix = rng.choice(('', '{} ', '{}: ', 'n0144076{} ', 'names: {} '))
    labels = [prefix.format(n) + word for n, word in enumerate(rng.sample(WORDS, 5))]
    assert read(tmp_path, 'a.txt', label_file_text(labels)) == labels


def test_node_refuses_the_name_of_a_file_as_its_label():
    with pytest.raises(ValueError, match='names a file: use labels_file'):
        validate_inference({'labels': ['data.yaml'], 'labels_file': ''})


def test_config_that_counts_from_1_does_not_fix_the_number_of_classes(tmp_path):
    (tmp_path / 'config.json').write_text('{"id2label": {"1": "a", "2": "b"}}')
    found = with_files_beside(Metadata(), tmp_path / 'm.onnx', ModelTask.CLASSIFICATION)
    assert (found.labels, found.class_count) == ((UNUSED, 'a', 'b'), 0)


def test_a_file_is_told_from_a_label(tmp_path):
    (tmp_path / 'stop').touch()
    (tmp_path / 'a.txt').touch()
    (tmp_path / 'person').mkdir()
    for word in ('stop', 'absent.YAML', './absent', '/data/absent', 'package://p/absent'):
        assert file_among([word], tmp_path) == word
    assert file_among(['go', 'a.txt'], tmp_path) == 'a.txt'
    for words in (['person'], ['km/h'], ['/m/01g317'], ['stop', 'go'], ['x' * 5000], ['\0']):
        assert file_among(words, tmp_path) == ''
