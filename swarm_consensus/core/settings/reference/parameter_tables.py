"""Writes the tables of `swarm params` and docs/parameters.md from the declarations."""

from __future__ import annotations

from dataclasses import replace

from swarm_consensus.core.base.parameter import Parameter
from swarm_consensus.core.ros.processes.parameter_file import yaml_value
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

# Parameters of consensus_node that no guide tells a user to change.
PROTOCOL_CONSTANTS = (
    'trailing_entries', 'presence_period', 'member_keep', 'probe_period', 'probe_timeout',
    'sync_period', 'propose_patience', 'compress_min_bytes', 'tasks_renew_period',
    'tasks_rebid_period', 'tasks_compare_period', 'tasks_relay_window', 'tasks_relay_heard',
)  # fmt: skip
# Prefixes of the parameters of consensus_node that repeat a section with a table of its own.
_REPEATED = ('network.', 'storage_', 'keys_')


def parameter_tables() -> str:
    """Return the tables of all parameters, as Markdown."""
    return '\n'.join(map(_table, _tables()))


def manual_tables() -> str:
    """Return the tables without the derived parameters, and with the protocol constants last."""
    tables = _tables()
    constants = ParameterTable(
        'For experts: protocol constants (section `consensus`)',
        tuple(each for each in tables[0].parameters if each.name in PROTOCOL_CONSTANTS),
        'Change these only with a measurement that shows the need.',
    )
    return '\n'.join(map(_table, [*map(_shortened, tables), constants]))


def _shortened(table: ParameterTable) -> ParameterTable:
    omitted = {*table.derived, *PROTOCOL_CONSTANTS}
    return replace(table, parameters=tuple(x for x in table.parameters if x.name not in omitted))


def _tables() -> list[ParameterTable]:
    consensus = sections()['consensus']
    derived = (
        'members_commands',
        *(name for name in consensus.owned if name.startswith(_REPEATED)),
        *(name for each in schemas() for name in each.owned),
    )
    *owned, last = (name for name in consensus.owned if name not in derived)
    tables = (
        ParameterTable(
            '`consensus_node` (section `consensus`)',
            consensus.parameters,
            f'The launch files and `swarm up` set `{"`, `".join(owned)}` and `{last}`. They also '
            'pass the sections `network`, `storage`, `keys` and `site` as `network.<key>`, '
            '`storage_<key>`, `keys_<key>` and `site_<key>`, and derive those that name the '
            "robot's models and cameras.",
            rank=0,
            derived=derived,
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
