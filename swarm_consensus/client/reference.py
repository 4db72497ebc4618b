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
from swarm_consensus.core.client.administration import AdministrationMethods
from swarm_consensus.core.client.decisions import DecisionMethods
from swarm_consensus.features.access.client import KeyMethods
from swarm_consensus.features.controls.client import ControlMethods
from swarm_consensus.features.dispatch.client import DispatchMethods
from swarm_consensus.features.event_log.client.methods import EventLog
from swarm_consensus.features.event_log.client.shared_log import SharedLog
from swarm_consensus.features.findings.client import FindingMethods
from swarm_consensus.features.keyvalue.client.locks import Election, Lock
from swarm_consensus.features.keyvalue.client.methods import KeyValueMethods
from swarm_consensus.features.missions.client.methods import MissionMethods
from swarm_consensus.features.models.client import ModelMethods
from swarm_consensus.features.objects.client import Objects
from swarm_consensus.features.recall.client import Memories
from swarm_consensus.features.rollout.client import RolloutMethods
from swarm_consensus.features.routes.client import RouteMethods
from swarm_consensus.features.schedules.client import ScheduleMethods
from swarm_consensus.features.search.client import SearchMethods
from swarm_consensus.features.shared_state.client.methods import SharedState
from swarm_consensus.features.site.client import SiteMethods
from swarm_consensus.features.stop.client import Fleet
from swarm_consensus.features.tasks.client.methods import Tasks
from swarm_consensus.features.tuning.client import PolicyMethods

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
GROUPS: tuple[tuple[str, str, type], ...] = (
    ('Subjects and decisions', 'swarm', DecisionMethods),
    ('Key-value store', 'swarm', KeyValueMethods),
    ('Locks', 'lock', Lock),
    ('Elections', 'election', Election),
    ('Shared state', 'swarm.shared', SharedState),
    ('Tasks', 'swarm.tasks', Tasks),
    ('Site', 'swarm.site', SiteMethods),
    ('Right of way', 'swarm.routes', RouteMethods),
    ('Schedules', 'swarm.schedules', ScheduleMethods),
    ('Controls', 'swarm.controls', ControlMethods),
    ('Dispatch', 'swarm.dispatch', DispatchMethods),
    ('Rollout', 'swarm.rollout', RolloutMethods),
    ('Policies', 'swarm.policies', PolicyMethods),
    ('Stops', 'swarm.fleet', Fleet),
    ('Map of objects', 'swarm.objects', Objects),
    ('Searches and questions', 'swarm.search', SearchMethods),
    ('Event log', 'swarm.log', EventLog),
    ('Shared streams', 'shared', SharedLog),
    ('Memories', 'swarm.memory', Memories),
    ('Missions', 'swarm', MissionMethods),
    ('Findings', 'swarm', FindingMethods),
    ('Members', 'swarm', AdministrationMethods),
    ('Keys', 'swarm.keys', KeyMethods),
    ('Shared models', 'swarm', ModelMethods),
)
_FIELD = re.compile(r'^:(param|ivar|returns|raises) ?([\w]*): ?', re.MULTILINE)
_WIDTH = 116


def reference() -> str:
    """Return the reference page as Markdown."""
    parts = ['# Reference of the Python client\n', f'{_wrapped(HEAD)}\n', '## Connecting\n']
    for name, subject in CONSTRUCTORS:
        parts.append(f'### `{name}({_arguments(subject, skipped=0)})`\n')
        parts += _described(subject)
    for title, owner, group in GROUPS:
        parts.append(f'## {title}\n')
        if group in (Lock, Election, SharedLog):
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
