"""An entry under `streams` overrides only the keys that it has."""

from __future__ import annotations

from dataclasses import replace

import pytest

from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.consensus_parameters import with_defaults
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.event_log.settings import StreamSettings, stream_settings


def streams(text: str) -> dict[str, StreamSettings]:
    swarm = parse_swarm(f'swarm: team\nrobots: 3\n{text}', '/somewhere/swarm.yaml')
    return stream_settings(with_defaults(compose(swarm)[0].parameters))


@pytest.mark.parametrize('name', ['decisions', 'evidence', 'work_record'])
@pytest.mark.parametrize('given', [{'copies': 2}, {'bytes_max': StreamSettings().bytes_max}])
def test_entry_of_a_built_in_stream_keeps_its_other_settings(name, given) -> None:
    expected = streams('')
    expected[name] = replace(expected[name], **given)
    assert streams(f'streams: {{{name}: {given}}}') == expected


def test_own_stream_has_the_general_defaults() -> None:
    assert streams('streams: {orders: {copies: 2}}')['orders'] == StreamSettings(copies=2)
