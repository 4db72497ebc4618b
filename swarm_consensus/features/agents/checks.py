"""The sections `agents` and `judges` of swarm.yaml."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from typing import Any

from swarm_consensus.core.radio.keys.rights import (
    DECLARED_RIGHTS,
    RESERVED_NAMES,
    RIGHTS,
    missing_right_warning,
    misspelling,
)
from swarm_consensus.core.settings.draft import SwarmDraft, texts
from swarm_consensus.core.settings.problems import Problem, did_you_mean, listed, similar
from swarm_consensus.core.settings.schema import ParameterTable, Section, YamlSchema
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.features.agents.judge.checks import JUDGE, JUDGE_CHECKS
from swarm_consensus.features.agents.settings import AGENT_PARAMETERS, CHANGES
from swarm_consensus.features.mapping.recall.checks import BUILT_IN_KINDS

AGENTS = Section(
    'agents', 'What language models may change through `swarm mcp`.', AGENT_PARAMETERS, rank=90
)

# The rights of the reserved names that a tool can change; `grants` may list them too.
_FURTHER_RIGHTS = {
    each.right.name
    for each in RESERVED_NAMES
    if each.right and any(DECLARED_RIGHTS[tool].changes is each.space for tool in CHANGES)
}


def _grants_are_tools(draft: SwarmDraft) -> Iterator[Problem]:
    for key, known in (('grants', {*CHANGES, *_FURTHER_RIGHTS}), ('confirm', {*CHANGES})):
        grants = draft.sections[AGENTS.key].get(key)
        if grants is None:
            continue
        for grant in texts(grants):
            tool, colon, _ = grant.partition(':')
            problem = ''
            if tool not in known:
                hint = did_you_mean(tool, CHANGES) or f'; there are {listed(CHANGES)}'
                problem = f'there is no tool "{tool}" to grant{hint}'
            elif colon and not RIGHTS[tool]:
                problem = f'{tool} takes no name; write `{tool}` alone'
            if problem:
                yield Problem(grants.line, f'{grants.path}: {problem}')


def _misspelt_rules(swarm: Swarm) -> Iterator[str]:
    for key in ('grants', 'confirm'):
        problems = map(misspelling, swarm.agents.get(key, ()))
        yield from (f'agents.{key}: {each}' for each in problems if each)


def _warnings(swarm: Swarm) -> Iterator[str]:
    """Find rules that probably match nothing. Programs may use any name, so they are valid."""
    for key in ('grants', 'confirm'):
        for rule in swarm.agents.get(key, ()):
            if misspelling(rule):
                continue
            if lack := missing_right_warning(rule, swarm.agents.get('grants', ()), RESERVED_NAMES):
                yield f'agents.{key}: {lack} under `grants`'
            elif doubt := _doubt(swarm, rule):
                yield f'agents.{key}: "{rule}" {doubt}'


def _doubt(swarm: Swarm, rule: str) -> str:
    """Return why a rule for assistants probably matches nothing, or ''."""
    tool, colon, name = rule.partition(':')
    robots: list[Mapping[str, Any]] = [robot.consensus for robot in swarm.robots]
    if tool == 'remember' and not any(robot.get('memory') for robot in robots):
        return 'has no effect without `consensus: {memory: true}`'
    if not colon:
        return ''
    tidy = '/'.join(filter(None, (part.strip() for part in name.split('/'))))
    if tidy != name or not name:
        meant = f'{tool}:{tidy}' if tidy else tool
        return f'has a space or an empty part, which is taken literally; did you mean "{meant}"?'
    if tool == 'begin_mission':
        known = sorted({_mission(entry) for each in robots for entry in each.get('missions', ())})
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
        meant = similar('/'.join(parts[:count]), known)
        if meant:
            whole = '/'.join((meant, *parts[count:]))
            return f'differs from a known name; did you mean "{tool}:{whole}"?'
    return ''


def _mission(entry: str) -> str:
    """Return the name of `name=module:function`, or of `module:function`."""
    name, mark, _ = entry.partition('=')
    return (name if mark else entry.replace(':', '.').rpartition('.')[2]).strip()


SCHEMA = YamlSchema(
    sections=(JUDGE, AGENTS),
    tables=(
        ParameterTable(
            '`agent_node` (each entry of section `judges`)',
            JUDGE,
            '[agents.md](agents.md) explains them.',
            rank=20,
        ),
        ParameterTable(
            'Assistants (section `agents`)',
            AGENTS,
            'Keys of `swarm.yaml` alone; [agents.md](agents.md) explains them.',
            rank=60,
        ),
    ),
    checks=(_grants_are_tools, *JUDGE_CHECKS),
    mistakes=_misspelt_rules,
    warnings=_warnings,
)
