"""Writes the tables of docs/parameters.md from the declarations."""

from __future__ import annotations

from swarm_consensus.core.base.parameter import Parameter
from swarm_consensus.core.processes.parameter_file import yaml_value
from swarm_consensus.core.settings.schema import (
    KEYS,
    NETWORK,
    PROCESSES,
    STORAGE,
    SUBJECT,
    TOPIC,
    ParameterTable,
    schemas,
    sections,
)
from swarm_consensus.core.settings.value_check import describe_range

BEGIN = '<!-- parameters:begin -->'
END = '<!-- parameters:end -->'


def parameter_tables() -> str:
    """Return all tables, as Markdown."""
    owned = ['swarm', 'robot', 'robots', 'members_commands', 'weights', 'storage_...']
    owned += ['keys_folder', *(name for each in schemas() for name in each.owned)]
    last = owned.pop()
    tables = (
        ParameterTable(
            '`consensus_node` (section `consensus`)',
            sections()['consensus'].parameters,
            f'The launch files and `swarm up` set `{"`, `".join(owned)}` and `{last}`.',
            rank=0,
        ),
        ParameterTable(
            'Subjects (`subjects.<name>`; in the node `subject.<name>.<key>`)',
            SUBJECT.parameters,
            'The policy of `sign` also applies to `sign/object_17`.',
            rank=30,
        ),
        *(table for schema in schemas() for table in schema.tables),
        *(
            ParameterTable(f'Section `{s.key}`', s.parameters)
            for s in (NETWORK, STORAGE, KEYS, PROCESSES)
        ),
        ParameterTable('Section `topics`, for each name', TOPIC.parameters),
    )
    return '\n'.join(map(_table, sorted(tables, key=lambda table: table.rank)))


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
    tables = parameter_tables().replace('#### ', '## ')
    return f'{head}{BEGIN}\n\n{tables}\n{END}{tail}'


def _table(table: ParameterTable) -> str:
    lines = [f'#### {table.title}', '']
    if table.note:
        lines += [table.note, '']
    lines += [
        '| parameter | default | unit | allowed | live | meaning |',
        '| --- | --- | --- | --- | --- | --- |',
    ]
    lines += [_row(parameter) for parameter in table.parameters]
    return '\n'.join(lines) + '\n'


def _row(parameter: Parameter) -> str:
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
        parameter.description,
    )
    return '| ' + ' | '.join(cell.replace('|', '\\|') for cell in cells) + ' |'
