"""
Labels in JSON, YAML and Python literals.

Each ValueError has a clause whose subject is the file.
"""

from __future__ import annotations

import ast
from collections import Counter
from collections.abc import Mapping, Sequence
import json
from typing import Any

import yaml

from swarm_consensus.core.settings.yaml_tree import compose
from swarm_consensus.inference.labels import by_number, class_number, parse_labels

# The keys under which a document holds its labels, in the order of precedence.
KEYS = ('id2label', 'label_names', 'names', 'categories', 'labels', 'label2id')
# A syntax tree takes several hundred times the memory of its text.
_PYTHON_CHARACTERS_MAX = 1_000_000


def labels_in_document(content: Any) -> list[str]:
    """Return the labels in the content of a JSON, YAML or Python file; [] if there are none."""
    if not isinstance(content, dict):
        return list(parse_labels(content))
    # A string or a number under such a key belongs to a class of that name.
    key = next((key for key in KEYS if isinstance(content.get(key), list | tuple | dict)), None)
    if key is None:
        return _mapping_labels(content)
    names = content[key]
    if key == 'label2id' and isinstance(names, dict):
        return _inverted(names)
    labels = list(parse_labels(names))
    count = class_number(content.get('nc'))
    if labels and count not in (None, len(names), len(labels)):
        raise ValueError(f'has `nc: {count}`, but {len(names)} names: correct one of them')
    return labels


def _mapping_labels(mapping: Mapping[Any, Any]) -> list[str]:
    """Return the labels of a mapping from class numbers to names, or from names to numbers."""
    keys = [class_number(key) for key in mapping]
    values = [class_number(each) for each in mapping.values()]
    if None in keys:
        # A lone setting such as `version: 1` is not a class.
        are_classes = None not in values and (0 in values or (1 in values and len(values) > 1))
        return _inverted(mapping) if are_classes else []
    # torchvision's class_to_idx of directories that are named by numbers.
    all_numbers = set(range(len(mapping)))
    is_inverted = all(isinstance(k, str) and isinstance(v, int) for k, v in mapping.items())
    if is_inverted and set(values) == all_numbers:
        if set(keys) == all_numbers and keys != values:
            raise ValueError(
                'maps numbers to numbers, so either side could be the classes: put the mapping '
                'under the key `id2label` or `label2id`'
            )
        return _inverted(mapping)
    return list(parse_labels(mapping))


def _inverted(numbers: Mapping[Any, Any]) -> list[str]:
    return list(by_number((number, name) for name, number in numbers.items()))


def parse_literal(text: str) -> Any:
    """Parse JSON, or else a Python literal."""
    try:
        return json.loads(text, object_pairs_hook=_unique)
    except (json.JSONDecodeError, RecursionError) as error:
        invalid = f'is invalid JSON: {error}'
    if len(text) > _PYTHON_CHARACTERS_MAX:
        raise ValueError(invalid)
    try:
        tree = ast.parse(text.strip(), mode='eval').body
        content = ast.literal_eval(tree)
    except SyntaxError as error:
        raise ValueError(f'{invalid}; as Python: {error.msg} in line {error.lineno}') from None
    except (ValueError, TypeError, RecursionError, MemoryError):
        raise ValueError(invalid) from None
    for node in ast.walk(tree):
        if isinstance(node, ast.Dict):
            _unique([(key.value, None) for key in node.keys if isinstance(key, ast.Constant)])
    return content


def _unique(pairs: Sequence[tuple[Any, Any]]) -> dict[Any, Any]:
    """Return a dict of the pairs; the parsers would silently drop a class with a repeated key."""
    mapping = dict(pairs)
    if len(mapping) < len(pairs):
        ((key, _),) = Counter(key for key, _ in pairs).most_common(1)
        raise ValueError(f'has the key {key!r:.40} twice')
    return mapping


def parse_yaml(text: str) -> Any:
    """Parse YAML into lists, dicts and strings, so that `no` and `007` stay text."""
    # An alias shares the value of its anchor, so that aliases cannot multiply the work.
    known: dict[yaml.Node, Any] = {}

    def plain(node: yaml.Node) -> Any:
        if isinstance(node, yaml.ScalarNode):
            return node.value
        if node not in known:
            if isinstance(node, yaml.SequenceNode):
                known[node] = [plain(item) for item in node.value]
            elif all(isinstance(key, yaml.ScalarNode) for key, _ in node.value):
                known[node] = _unique([(key.value, plain(each)) for key, each in node.value])
            else:
                raise ValueError('has a list or a mapping as a key')
        return known[node]

    try:
        root = compose(text)
        return plain(root) if root else None
    except yaml.MarkedYAMLError as error:
        line = f' in line {error.problem_mark.line + 1}' if error.problem_mark else ''
        raise ValueError(f'is invalid YAML: {error.problem}{line}') from None
    except yaml.reader.ReaderError as error:
        raise ValueError(f'is invalid YAML: it has the character #x{error.character:04x}') from None
    except RecursionError:
        raise ValueError('is nested too deeply') from None
