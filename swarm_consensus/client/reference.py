"""
Writes the reference of the client from its docstrings:

    python -m swarm_consensus.client.reference > docs/client.md
"""

from __future__ import annotations

from collections.abc import Iterator
import dataclasses
from enum import Enum
import inspect
import re
import textwrap
from typing import Any

from swarm_consensus import client
from swarm_consensus.core.client.api.administration import AdministrationMethods
from swarm_consensus.core.client.api.decisions import DecisionMethods
from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.manifest import manifests

HEAD = (
    '[python.md](python.md) shows how to use the client. The methods are written here as in an '
    'asyncio program. In an rclpy node, `SwarmClient(node)` has the same methods: they return '
    'futures to await, and iterators for `async for`. The methods whose names begin with `on_` '
    'exist only there. Times are in seconds.'
)
CONSTRUCTORS = (
    ('SwarmClient.connect', client.SwarmClient.connect),
    ('AsyncioSwarmClient', client.AsyncioSwarmClient),
    ('SwarmClient', client.SwarmClient),
)
_FIELD = re.compile(r'^:(param|ivar|returns|raises) ?([\w]*): ?', re.MULTILINE)
_WIDTH = 116


def method_groups() -> Iterator[tuple[str, str, type]]:
    """Yield the title of each class with client methods, how a program names it, and the class."""
    yield 'Subjects and decisions', 'swarm', DecisionMethods
    yield 'Members', 'swarm', AdministrationMethods
    for manifest in manifests():
        if declared := manifest.client:
            owner = f'swarm.{declared.name}' if declared.name else 'swarm'
            yield declared.title, owner, manifest.load(declared.methods)
            for handle in declared.handles:
                yield handle.title, handle.variable, manifest.load(handle.methods)


def reference() -> str:
    """Return the reference page as Markdown."""
    parts = ['# Reference of the Python client\n', f'{_wrapped(HEAD)}\n', '## Connecting\n']
    for name, subject in CONSTRUCTORS:
        parts.append(f'### `{name}({_arguments(subject, skipped=0)})`\n')
        parts += _described(subject)
    for title, owner, group in method_groups():
        parts.append(f'## {title}\n')
        if not issubclass(group, ClientMethods):
            parts += _described(group)
        for name, method in vars(group).items():
            called = name == '__call__'
            if inspect.isfunction(method) and (called or not name.startswith('_')):
                place = owner if called else f'{owner}.{name}'
                parts.append(f'### `{place}({_arguments(method)})`\n')
                parts += _described(method)
    parts.append('## What comes back\n')
    for name in client.__all__:
        found = getattr(client, name)
        if dataclasses.is_dataclass(found):
            fields = ', '.join(f'`{field.name}`' for field in dataclasses.fields(found))
            parts.append(f'### `{name}`\n')
            parts += [*_described(found), f'{_wrapped(f"Fields: {fields}.")}\n']
        elif inspect.isclass(found) and issubclass(found, Exception | Enum):
            parts.append(f'### `{name}`\n')
            parts += _described(found)
            if issubclass(found, Enum):
                parts.append(f'{_wrapped(", ".join(f"`{each.name}`" for each in found))}\n')
    return '\n'.join(parts)


def _arguments(method: Any, skipped: int = 1) -> str:
    """Return the arguments after the first `skipped`, with defaults and without types."""
    shown = []
    starred = False
    for each in list(inspect.signature(method).parameters.values())[skipped:]:
        if each.kind is each.KEYWORD_ONLY and not starred:
            starred = True
            shown.append('*')
        default = '' if each.default is each.empty else f'={_value(each.default)}'
        stars = '**' if each.kind is each.VAR_KEYWORD else ''
        shown.append(f'{stars}{each.name}{default}')
    return ', '.join(shown)


def _value(default: object) -> str:
    return default.name if isinstance(default, Enum) else repr(default)


def _described(subject: Any) -> Iterator[str]:
    """Yield the paragraphs of a docstring, then its fields as a list."""
    text = inspect.getdoc(subject) or ''
    first = _FIELD.search(text)
    prose, fields = (text, '') if first is None else (text[: first.start()], text[first.start() :])
    for paragraph in filter(None, map(str.strip, prose.split('\n\n'))):
        yield f'{_wrapped(" ".join(paragraph.split()))}\n'
    places = [*_FIELD.finditer(fields)]
    ends = [place.start() for place in places[1:]] + [len(fields)]
    lines = []
    for place, end in zip(places, ends, strict=False):
        kind, name = place.groups()
        said = ' '.join(fields[place.end() : end].split())
        label = {'returns': 'returns', 'raises': f'raises `{name}`'}.get(kind, f'`{name}`')
        lines.append(_wrapped(f'- {label}: {said}', '  '))
    if lines:
        yield '\n'.join(lines) + '\n'


def _wrapped(text: str, indent: str = '') -> str:
    return textwrap.fill(
        text, _WIDTH, subsequent_indent=indent, break_long_words=False, break_on_hyphens=False
    )


if __name__ == '__main__':
    print(reference(), end='')
