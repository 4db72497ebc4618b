"""Message definitions in MCAP format: a .msg file followed by its dependencies."""

from __future__ import annotations

import importlib
import os
from pathlib import Path
import re
import sys

_SEPARATOR = '=' * 80
_FIELD = re.compile(r'^(?P<type>[A-Za-z][\w/]*)(?:<=\d+)?(?:\[[^\]]*\])?\s+[a-z]\w*', re.MULTILINE)
_PRIMITIVES = frozenset(
    {
        'bool',
        'byte',
        'char',
        'float32',
        'float64',
        'string',
        'wstring',
        *(f'{sign}int{bits}' for sign in ('', 'u') for bits in (8, 16, 32, 64)),
    }
)


def _definition_text(kind: str) -> str:
    package, _, name = kind.replace('/msg/', '/').partition('/')
    # A sourced ROS sets AMENT_PREFIX_PATH; wheels install into this Python environment.
    prefixes = [*filter(None, os.environ.get('AMENT_PREFIX_PATH', '').split(':')), sys.prefix]
    for prefix in prefixes:
        path = Path(prefix) / 'share' / package / 'msg' / f'{name}.msg'
        if path.exists():
            return path.read_text(encoding='utf-8')
    raise FileNotFoundError(f'{kind}: no definition below {", ".join(prefixes)}')


def _dependencies(kind: str, text: str) -> list[str]:
    """Return the types that a definition depends on, as package/Name."""
    package = kind.partition('/')[0]
    found = [match['type'] for match in _FIELD.finditer(text)]
    return [
        each if '/' in each else f'{package}/{each}' for each in found if each not in _PRIMITIVES
    ]


def definition(kind: str) -> str:
    """
    Return the definition of a type as an MCAP `ros2msg` schema.

    :param kind: type name, such as swarm_consensus/msg/Belief.
    :raises OSError: the type or one of its dependencies is not installed.
    """
    texts = {kind: _definition_text(kind)}
    edge = _dependencies(kind, texts[kind])
    while edge:
        part = edge.pop(0).replace('/msg/', '/')
        if part not in texts:
            texts[part] = _definition_text(part)
            edge += _dependencies(part, texts[part])
    first, *others = texts.items()
    return '\n'.join([first[1], *(f'{_SEPARATOR}\nMSG: {name}\n{text}' for name, text in others)])


def message_type(kind: str) -> type:
    """
    Return the Python class of a message type.

    :param kind: type name, such as swarm_consensus/msg/Belief.
    :raises ValueError: the type is not installed.
    """
    package, _, name = kind.partition('/msg/')
    try:
        found = getattr(importlib.import_module(f'{package}.msg'), name, None)
    except (ImportError, TypeError):  # TypeError if the name starts with a dot
        found = None
    if not isinstance(found, type) or not hasattr(found, 'get_fields_and_field_types'):
        raise ValueError(f"the message type '{kind}' is not installed here")
    return found


def type_name(kind: type) -> str:
    """Return the name of a message type in the ROS graph."""
    return f'{kind.__module__.partition(".")[0]}/msg/{kind.__name__}'
