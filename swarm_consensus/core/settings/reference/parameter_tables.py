"""Writes the tables of `swarm params` and docs/parameters.md from the declarations."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Literal

from swarm_consensus.core.base.parameter import Parameter, Tier
from swarm_consensus.core.ros.processes.parameter_file import yaml_value
from swarm_consensus.core.settings.schema import (
    KEYS,
    NETWORK,
    PROCESSES,
    ROBOTS,
    STORAGE,
    SUBJECT,
    SWARM,
    TOPIC,
    ParameterTable,
    Section,
    schemas,
    sections,
)
from swarm_consensus.core.settings.value_check import describe_range

BEGIN = '<!-- parameters:begin -->'
END = '<!-- parameters:end -->'


def parameter_tables() -> str:
    """Return the tables of all parameters as Markdown, ending with those that launch files set."""
    main = _selected('main', 'Main keys: ')
    return _markdown([*main, *_further_tables(), *_selected('owned', 'Set by the launch files: ')])


def manual_tables() -> str:
    """Return the tables of the keys of swarm.yaml, beginning with one table of all main keys."""
    main = tuple(
        replace(parameter, name=_key(table.section, parameter))
        for table in _selected('main')
        for parameter in table.section.parameters
    )
    return _markdown([ParameterTable('Main keys', Section('', '', main)), *_further_tables()])


def _further_tables() -> list[ParameterTable]:
    return [*_selected('normal'), *_selected('expert', 'Protocol constants, for experts: ')]


def _selected(tier: Tier | Literal['owned'], prefix: str = '') -> Iterator[ParameterTable]:
    """Yield the part of each table that has one tier, or that the launch files set."""
    for table in _tables():
        section = table.section
        rows = [x for x in section.writable() if x.tier == tier]
        note = ''
        if tier == 'owned':
            rows = [x for x in section.parameters if x.name in section.owned]
        elif tier == 'normal':
            main = ', '.join(f'`{x.name}`' for x in section.writable() if x.tier == 'main')
            note = f'The main keys above include {main}. {table.note}' if main else table.note
        if rows:
            part = replace(section, parameters=tuple(rows))
            yield ParameterTable(prefix + table.title, part, note.strip())


def _tables() -> list[ParameterTable]:
    tables = (
        ParameterTable(
            'Subjects (`subjects.<name>`; in the node `subject.<name>.<key>`)',
            SUBJECT,
            'The policy of `sign` also applies to `sign/object_17`.',
            rank=30,
        ),
        ParameterTable('Top level', Section('', '', (SWARM, ROBOTS)), rank=31),
        ParameterTable('`consensus_node` (section `consensus`)', sections()['consensus'], rank=32),
        *(table for schema in schemas() for table in schema.tables),
        *(ParameterTable(f'Section `{s.key}`', s) for s in (NETWORK, STORAGE, KEYS, PROCESSES)),
        ParameterTable('Section `topics`, for each name', TOPIC),
    )
    return sorted(tables, key=lambda table: table.rank)


def replace_tables(text: str) -> str:
    """
    Return a Markdown text with the tables between its markers regenerated.

    :raises ValueError: the markers do not each occur exactly once, in order.
    """
    if text.count(BEGIN) != 1 or text.count(END) != 1 or text.index(BEGIN) > text.index(END):
        raise ValueError(f'the text must hold {BEGIN} and, after it, {END}, once each')
    head, _, rest = text.partition(BEGIN)
    tail = rest.partition(END)[2]
    # Change the heading level only here, since programs may parse the printed tables.
    tables = manual_tables().replace('#### ', '## ')
    return f'{head}{BEGIN}\n\n{tables}\n{END}{tail}'


def _key(section: Section, parameter: Parameter) -> str:
    return f'{section.where}.{parameter.name}'.removeprefix('.')


def _markdown(tables: Iterable[ParameterTable]) -> str:
    """Format tables. A parameter that several nodes have is described once."""
    lines = []
    described_at: dict[str, str] = {}
    for table in tables:
        lines += [f'#### {table.title}', '']
        if table.note:
            lines += [table.note, '']
        lines += [
            '| parameter | default | unit | allowed | live | meaning |',
            '| --- | --- | --- | --- | --- | --- |',
        ]
        for parameter in table.section.parameters:
            key = _key(table.section, parameter)
            first = described_at.setdefault(parameter.description, key)
            meaning = parameter.description if first == key else f'See `{first}`.'
            lines.append(_row(parameter, meaning))
        lines.append('')
    return '\n'.join(lines)


def _row(parameter: Parameter, meaning: str) -> str:
    default = 'required' if parameter.required else f'`{yaml_value(parameter.default)}`'
    allowed = ', '.join(f'`{choice}`' for choice in parameter.choices)
    if not allowed:
        allowed = describe_range(parameter).removesuffix(f' {parameter.unit}')
    cells = (
        f'`{parameter.name}`',
        default,
        parameter.unit,
        allowed,
        'yes' if parameter.tunable else '',
        meaning,
    )
    return '| ' + ' | '.join(cell.replace('|', '\\|') for cell in cells) + ' |'
