"""Rewrites the errors of msgspec, which name a field by its positions, as in `$[1][3]`."""

from __future__ import annotations

from dataclasses import fields, is_dataclass
import re
from typing import Any, get_args, get_type_hints

from swarm_consensus.core.base.bounds import Kinds

_PATH = re.compile(r' - at (?:`key` in )?`\$((?:\[[\d.]+\])+)`')
# A message is an array of its kind and its fields.
_FIELDS_AT = 1


def readable(error: Exception, message: object = None) -> str:
    """Return the text of an error; it names the field if it is about encoding `message`."""
    text = str(error)
    if (match := _PATH.search(text)) is None:
        return text
    text = _PATH.sub('', text)
    positions = [int(each) for each in re.findall(r'\d+', match[1])]
    name = _field_name(message, positions[1:]) if positions[:1] == [_FIELDS_AT] else ''
    return f'{name.lstrip(".")}: {text}' if name else text


def _field_name(value: Any, positions: list[int]) -> str:
    if not positions:
        return ''
    position, *inner = positions
    if not is_dataclass(value) or position >= len(fields(value)):
        return ''
    name = fields(value)[position].name
    marks = get_args(get_type_hints(type(value), include_extras=True)[name])
    if inner and any(isinstance(each, Kinds) for each in marks):
        # The fields of a union's member follow its tag.
        inner[0] -= 1
    return f'.{name}{_field_name(getattr(value, name), inner)}'
