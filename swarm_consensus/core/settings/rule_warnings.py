"""
Finds rules about grants, confirmation and privacy that probably match nothing.

They are warnings, not errors: programs may use subjects and kinds that the file does not name.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from difflib import get_close_matches
from typing import Any

from swarm_consensus.core.base.names import folded
from swarm_consensus.core.settings.parameter import Value
from swarm_consensus.core.settings.problems import did_you_mean, listed
from swarm_consensus.core.settings.swarm import Swarm

# The memory kinds that a robot stores automatically, and the default kind.
BUILT_IN_KINDS = ('note', 'object', 'decision', 'task', 'mission')
# Similarity of a four-letter name with two letters swapped.
_SIMILARITY_MIN = 0.75


def rule_warnings(swarm: Swarm) -> list[str]:
    """Return a warning for each suspicious rule, with its likely meaning."""
    found = [*_memory_warnings(swarm), *_agent_warnings(swarm)]
    return [f'{swarm.file.name}: warning: {each}' for each in found]


def custom_kinds(swarm: Swarm) -> list[str]:
    """Return the kinds of memories that have rules, and whose spelling cannot be verified."""
    return [kind for kind in swarm.memories if folded(kind) not in BUILT_IN_KINDS]


def _memory_warnings(swarm: Swarm) -> Iterator[str]:
    seen: dict[str, str] = {}
    for kind, rules in swarm.memories.items():
        path = f'memories.{kind}'
        first = seen.setdefault(folded(kind), kind)
        meant = _similar(kind, BUILT_IN_KINDS)
        if first != kind:
            yield f'{path} is the same kind as "{first}", so the rules of both apply; merge them'
        elif meant and folded(meant) != folded(kind):
            yield f'{path} does not apply to memories of the kind "{meant}"; did you mean that?'
        if not rules:
            yield f'{path} has no rule, so these memories are shared; write `shared: false`'
        elif rules.get('shared_with') == [] and 'shared' not in rules:
            yield f'{path}.shared_with is empty, which means all; for none, write `shared: false`'
        area = _list(rules, 'private_area')
        if area and (area[0] == area[2] or area[1] == area[3]):
            yield f'{path}.private_area has no area; write two opposite corners: [x1, y1, x2, y2]'


def _agent_warnings(swarm: Swarm) -> Iterator[str]:
    for key in ('grants', 'confirm'):
        for rule in _list(swarm.agents, key):
            doubt = _doubt(swarm, rule)
            if doubt:
                yield f'agents.{key}: "{rule}" {doubt}'


def _doubt(swarm: Swarm, rule: str) -> str:
    """Return why a rule for assistants probably matches nothing, or ''."""
    tool, colon, name = rule.partition(':')
    robots = [robot.consensus for robot in swarm.robots]
    if tool == 'remember' and not any(robot.get('memory') for robot in robots):
        return 'has no effect without `consensus: {memory: true}`'
    if not colon:
        return ''
    # Rules support no wildcards or lists; a rule already covers the names below it.
    if ',' in name:
        return 'is read as one name; write one rule for each name'
    tidy = '/'.join(filter(None, (part.strip(' \t*') for part in name.split('/'))))
    if tidy != name or not name:
        meant = f'{tool}:{tidy}' if tidy else tool
        return f'has a space, `*` or empty part, which is taken literally; did you mean "{meant}"?'
    if tool == 'begin_mission':
        known = sorted({_mission(entry) for each in robots for entry in _list(each, 'missions')})
        if name in known:
            return ''
        hint = did_you_mean(name, known) or f'; there are {listed(known) or "none"}'
        return f'names no code under `consensus.missions`{hint}'
    if tool == 'propose':
        return _misspelt(tool, name, swarm.subjects)
    if tool == 'remember':
        return _misspelt(tool, name, (*BUILT_IN_KINDS, *swarm.memories))
    return ''


def _misspelt(tool: str, name: str, known: Collection[str]) -> str:
    """Return a hint if a name resembles a known one but is not its parent or child."""
    if any(f'{name}/'.startswith(f'{each}/') or each.startswith(f'{name}/') for each in known):
        return ''
    parts = name.split('/')
    for count in range(len(parts), 0, -1):
        meant = _similar('/'.join(parts[:count]), known)
        if meant:
            whole = '/'.join((meant, *parts[count:]))
            return f'differs from a known name; did you mean "{tool}:{whole}"?'
    return ''


def _similar(name: str, known: Collection[str]) -> str:
    by_folded = {folded(each): each for each in known}
    near = get_close_matches(folded(name), by_folded, 1, _SIMILARITY_MIN)
    return by_folded[near[0]] if near else ''


def _mission(entry: str) -> str:
    """Return the name of `name=module:function`, or of `module:function`."""
    name, mark, _ = entry.partition('=')
    return (name if mark else entry.replace(':', '.').rpartition('.')[2]).strip()


def _list(values: Mapping[str, Value], key: str) -> list[Any]:
    found = values.get(key, [])
    assert isinstance(found, list)
    return found
