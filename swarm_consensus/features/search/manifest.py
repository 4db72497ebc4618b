"""Manifest of searches and second looks."""

from typing import Any

from swarm_consensus.core import manifest

FORMAT, COMMAND = 23, 21


def _needed(core: Any) -> bool:
    table = core.state.of(core.state.types[COMMAND])
    return bool(core.config.features['search'].second_look or table.count)


MANIFEST = manifest.Manifest(
    name='search',
    requires=('objects', 'recall', 'site', 'tasks'),
    consensus_settings=manifest.NodeSettings('settings:SearchSettings'),
    commands=(manifest.LogCommandKind(COMMAND, 'protocol.table:SearchTable', format=FORMAT),),
    runtime=(
        manifest.RuntimePart(
            'runtime:SearchFeature', requests=('messages:SearchInput',), needed=_needed
        ),
    ),
    schema='checks:SCHEMA',
)
