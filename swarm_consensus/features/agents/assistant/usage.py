"""Usage hints, derived from a tool's JSON schema, for a model that made an invalid call."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from swarm_consensus.core.settings.problems import did_you_mean
from swarm_consensus.features.agents.texts import quoted


def unknown(arguments: Iterable[str], schema: Mapping[str, Any]) -> list[str]:
    """Return an error for each unknown argument name, which the tool would silently ignore."""
    known = schema.get('properties', {})
    return [
        f'there is no {quoted(name)}{did_you_mean(name, known).rstrip("?")}'
        for name in arguments
        if name not in known
    ]


def usage(tool: str, schema: Mapping[str, Any]) -> str:
    """Return a tool's signature, such as `recall(text?: string, minutes?: number)`."""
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
