"""The section `memories` of swarm.yaml."""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.core.base.names import folded
from swarm_consensus.core.settings.draft import SwarmDraft, text, texts
from swarm_consensus.core.settings.problems import Problem, did_you_mean, listed, similar
from swarm_consensus.core.settings.schema import NamedSection, ParameterTable, YamlSchema
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.features.mapping.recall.settings import (
    MEMORY_KIND_PARAMETERS,
    memory_parameter_name,
)

# The memory kinds that a robot stores automatically, and the default kind.
BUILT_IN_KINDS = ('note', 'object', 'decision', 'task', 'mission')

MEMORY = NamedSection(
    'memories',
    'Sharing and retention rules for each kind of memory.',
    MEMORY_KIND_PARAMETERS,
    listed_in='memory_kinds',
    parameter_name=memory_parameter_name,
    example='note',
    placeholder='kind',
    rank=80,
)


def _memory_is_enabled(draft: SwarmDraft) -> Iterator[Problem]:
    """Report memory rules that have no effect because `memory` is not enabled."""
    settings = [setting for kind in draft.named[MEMORY.key] for setting in kind.settings.values()]
    if settings and not any('memory' in robot.consensus for robot in draft.robots):
        message = 'memories: have no effect without `consensus: {memory: true}`'
        yield Problem(min(setting.line for setting in settings), message)


def _recipients_are_robots(draft: SwarmDraft) -> Iterator[Problem]:
    """Check the names in `shared_with`, since a typo would withhold memories from a robot."""
    known = [text(robot.name) for robot in draft.robots]
    for kind in draft.named[MEMORY.key]:
        recipients = kind.settings.get('shared_with')
        if recipients is None:
            continue
        for name in texts(recipients):
            if name not in known:
                hint = did_you_mean(name, known) or f'; there are {listed(known)}'
                message = f'{recipients.path}: there is no robot "{name}"{hint}'
                yield Problem(recipients.line, message)


def _warnings(swarm: Swarm) -> Iterator[str]:
    """Find rules that probably match nothing. Programs may use any kind, so they are valid."""
    seen: dict[str, str] = {}
    for kind, rules in swarm.memories.items():
        path = f'memories.{kind}'
        first = seen.setdefault(folded(kind), kind)
        meant = similar(kind, BUILT_IN_KINDS)
        if first != kind:
            yield f'{path} is the same kind as "{first}", so the rules of both apply; merge them'
        elif meant and folded(meant) != folded(kind):
            yield f'{path} does not apply to memories of the kind "{meant}"; did you mean that?'
        if not rules:
            yield f'{path} has no rule, so these memories are shared; write `shared: false`'
        elif rules.get('shared_with') == [] and 'shared' not in rules:
            yield f'{path}.shared_with is empty, which means all; for none, write `shared: false`'
        area = rules.get('private_area', [])
        if len(area) == 4 and (area[0] == area[2] or area[1] == area[3]):
            yield f'{path}.private_area has no area; write two opposite corners: [x1, y1, x2, y2]'


def _summary(swarm: Swarm) -> Iterator[str]:
    """Name the kinds whose spelling cannot be verified."""
    if kinds := [kind for kind in swarm.memories if folded(kind) not in BUILT_IN_KINDS]:
        yield f'has rules that apply only if your programs use these kinds: {listed(kinds)}'


_TABLE = ParameterTable(
    'Memories (`memories.<kind>`; in the node `memory.<kind>.<key>`)',
    MEMORY,
    '[recall.md](recall.md) explains them.',
    rank=50,
)
SCHEMA = YamlSchema(
    sections=(MEMORY,),
    tables=(_TABLE,),
    checks=(_memory_is_enabled, _recipients_are_robots),
    warnings=_warnings,
    summary=_summary,
)
