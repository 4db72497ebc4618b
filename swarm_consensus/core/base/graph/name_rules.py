"""Naming rules for swarms, robots, nodes, subjects and topics, with suggested fixes."""

from __future__ import annotations

from enum import Enum
import re

NAME_LENGTH_MAX = 64

_TOKEN = r'[A-Za-z_][A-Za-z0-9_]*'


class NameKind(Enum):
    """Kind of name; the value is (pattern, description of the rule)."""

    # Also used as a directory name, so it must not allow path traversal.
    SWARM = (
        r'[A-Za-z0-9][A-Za-z0-9_.-]*',
        'letters, digits, `_`, `-` and `.`, beginning with a letter or digit',
    )
    # A ROS name token; also used as a directory name.
    ROBOT = (_TOKEN, 'letters, digits and `_`, not beginning with a digit')
    # Namespaces, topics, services, actions.
    PATH = (
        rf'/?{_TOKEN}(/{_TOKEN})*',
        'words of letters, digits and `_`, none beginning with a digit, joined by `/`',
    )
    # No dots, since they separate the parts of `subject.<name>.<key>`.
    SUBJECT = (
        r'[A-Za-z0-9_-]+(/[A-Za-z0-9_-]+)*',
        'words of letters, digits, `_` and `-`, joined by `/`',
    )


def name_problem(kind: NameKind, name: str, path: str) -> str:
    """Return why a name is invalid, or '' if it is valid."""
    pattern, rule = kind.value
    if len(name) > NAME_LENGTH_MAX:
        return f'{path} has {len(name)} characters, but must have {NAME_LENGTH_MAX} at most'
    if re.fullmatch(pattern, name):
        return ''
    suggestion = _closest_valid_name(kind, name)
    hint = f'; "{suggestion}" would be valid' if suggestion else ''
    return f'{path} is "{name}", but must be {rule}{hint}'


def _closest_valid_name(kind: NameKind, name: str) -> str:
    """Return the closest valid name, or '' if there is none."""
    pattern, _ = kind.value
    joined = '/_' if kind in (NameKind.PATH, NameKind.SUBJECT) else '_'
    candidate = re.sub(rf'[^A-Za-z0-9{joined}]+', '_', name.strip())
    if kind is not NameKind.SUBJECT:
        candidate = re.sub(r'(^|/)(?=\d)', r'\1_', candidate)
    return candidate if candidate.strip('_/') and re.fullmatch(pattern, candidate) else ''
