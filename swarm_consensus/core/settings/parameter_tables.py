"""Writes the tables of docs/parameters.md from the declarations."""

from __future__ import annotations

from collections.abc import Iterable

from swarm_consensus.core.processes.parameter_file import yaml_value
from swarm_consensus.core.settings.parameter import Parameter
from swarm_consensus.core.settings.schema import (
    AGENTS,
    CONSENSUS,
    GATE,
    INFERENCE,
    JUDGE,
    KEYS,
    MEMORY,
    NETWORK,
    SIMULATION,
    STORAGE,
    STREAM,
    SUBJECT,
    TOPIC,
    WORKER,
)
from swarm_consensus.core.settings.value_check import describe_range
from swarm_consensus.views.settings import VIEW_PARAMETERS

BEGIN = '<!-- parameters:begin -->'
END = '<!-- parameters:end -->'


def parameter_tables() -> str:
    """Return all tables, as Markdown."""
    tables = (
        _table(
            '`consensus_node` (section `consensus`)',
            CONSENSUS.parameters,
            'The launch files and `swarm up` set `swarm`, `robot`, `robots`, `members_commands`, '
            '`weights`, `storage_...`, `keys_folder`, `models`, `model_files` and `model_trials`.',
        ),
        _table(
            '`inference_node` (each entry of section `inference`)',
            INFERENCE.parameters,
            'The launch files and `swarm up` set `robot`, and take `labels` from the subject.',
        ),
        _table(
            '`agent_node` (each entry of section `judges`)',
            JUDGE.parameters,
            'The launch files and `swarm up` set `robot` and `labels`. '
            '[agent-node.md](agent-node.md) explains them.',
        ),
        _table(
            'Subjects (`subjects.<name>`; in the node `subject.<name>.<key>`)',
            SUBJECT.parameters,
            'The policy of `sign` also applies to `sign/object_17`.',
        ),
        _table(
            'Streams (`streams.<name>`; in the node `stream.<name>.<key>`)',
            STREAM.parameters,
            '[event-log.md](event-log.md) explains them.',
        ),
        _table(
            'Memories (`memories.<kind>`; in the node `memory.<kind>.<key>`)',
            MEMORY.parameters,
            '[recall.md](recall.md) explains them.',
        ),
        _table(
            'Assistants (section `agents`)',
            AGENTS.parameters,
            'Keys of `swarm.yaml` alone; [agents.md](agents.md) explains them.',
        ),
        _table(
            '`nav_worker` (section `worker`)',
            WORKER.parameters,
            'The launch files and `swarm up` set `robot`. `type` is a key of `swarm.yaml` alone.',
        ),
        _table(
            '`velocity_gate` (section `velocity_gate`)',
            GATE.parameters,
            '`enabled` is a key of `swarm.yaml` alone.',
        ),
        _table(
            '`sim_node` (section `simulation`)',
            SIMULATION.parameters,
            'It needs the extra `sim`. The launch files and `swarm sim` set `robots` and '
            '`namespaces`.',
        ),
        _table(
            '`view_node` (by itself, or with `view:=true` and `swarm up --view`)', VIEW_PARAMETERS
        ),
        _table('Section `network`', NETWORK.parameters),
        _table('Section `storage`', STORAGE.parameters),
        _table('Section `keys`', KEYS.parameters),
        _table('Section `topics`, for each name', TOPIC.parameters),
    )
    return '\n'.join(tables)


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


def _table(title: str, parameters: Iterable[Parameter], note: str = '') -> str:
    lines = [f'#### {title}', '']
    if note:
        lines += [note, '']
    lines += [
        '| parameter | default | unit | allowed | live | meaning |',
        '| --- | --- | --- | --- | --- | --- |',
    ]
    lines += [_row(parameter) for parameter in parameters]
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
