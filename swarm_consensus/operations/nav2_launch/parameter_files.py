"""Reads ROS parameter files as rcl does."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from pathlib import Path
import re
from typing import Any

import yaml

# Parameters by their dotted names.
FlatParameters = dict[str, Any]


class _Loader(yaml.SafeLoader):
    """Also reads the tuples that launch_ros writes, and numbers such as 1e-2."""


def _list(loader: _Loader, node: yaml.SequenceNode) -> list[Any]:
    return list(loader.construct_sequence(node))


_Loader.add_constructor('tag:yaml.org,2002:python/tuple', _list)
_Loader.add_implicit_resolver(
    'tag:yaml.org,2002:float', re.compile(r'[-+]?\d+\.?\d*[eE][-+]?\d+$'), list('-+0123456789')
)


def read_sections(file: str | Path) -> dict[str, FlatParameters]:
    """
    Return the parameters for each node name or pattern of a file.

    :raises ValueError: the file is unreadable, or is not YAML.
    """
    try:
        tree = yaml.load(Path(file).read_bytes(), _Loader)  # noqa: S506
    except (OSError, yaml.YAMLError) as error:
        raise ValueError(f'cannot read the parameter file {file}: {error}') from error
    return dict(_sections(tree, ''))


def read_value(text: str) -> Any:
    """Return the value of `-p name:=text`; a text that is not YAML is left for rcl to judge."""
    try:
        return yaml.load(text, _Loader)  # noqa: S506
    except yaml.YAMLError:
        return text


def parameters_for(node: str, sections: Mapping[str, FlatParameters]) -> FlatParameters:
    """Return the parameters of a node, given by its full name. A later section takes precedence."""
    parameters: FlatParameters = {}
    for pattern, section in sections.items():
        expression = re.escape(pattern).replace(r'/\*\*', r'(/\w+)*').replace(r'/\*', r'/\w+')
        if re.fullmatch(expression, node):
            parameters |= section
    return parameters


def _sections(tree: object, path: str) -> Iterator[tuple[str, FlatParameters]]:
    for key, child in tree.items() if isinstance(tree, dict) else ():
        if key == 'ros__parameters' and isinstance(child, dict):
            yield path, dict(_flattened(child, ''))
        else:
            yield from _sections(child, f'{path}/{str(key).strip("/")}'.rstrip('/'))


def _flattened(tree: Mapping[str, Any], prefix: str) -> Iterator[tuple[str, Any]]:
    for key, child in tree.items():
        if isinstance(child, dict):
            yield from _flattened(child, f'{prefix}{key}.')
        else:
            yield f'{prefix}{key}', child
