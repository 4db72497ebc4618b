"""How a tool is called, as its JSON schema says, for a model that has called it wrongly."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from swarm_consensus.agents.texts import quoted
from swarm_consensus.composition.problems import did_you_mean


def unknown(arguments: Iterable[str], schema: Mapping[str, Any]) -> list[str]:
    """Return what is wrong with the names of arguments: a tool would pass over those it lacks."""
    known = schema.get('properties', {})
    return [
        f'there is no {quoted(name)}{did_you_mean(name, known).rstrip("?")}'
        for name in arguments
        if name not in known
    ]


def usage(tool: str, schema: Mapping[str, Any]) -> str:
    """Return a call with the types of its arguments: `recall(text?: string, minutes?: number)`."""
    required = schema.get('required', ())
    arguments = [
        f'{name}{"" if name in required else "?"}: {_type(each)}'
        for name, each in schema.get('properties', {}).items()
    ]
    return f'{tool}({", ".join(arguments)})'


def _type(schema: Mapping[str, Any]) -> str:
    choices = [_type(each) for each in schema.get('anyOf', ()) if each.get('type') != 'null']
    if choices:
        return ' or '.join(choices)
    kind = str(schema.get('type', 'any JSON'))
    return f'{_type(schema["items"])}[]' if kind == 'array' and 'items' in schema else kind
