"""A file with a setting that no longer exists gets an error that says so."""

import pytest

from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm_file import parse_swarm


@pytest.mark.parametrize(
    ('section', 'key'),
    [('consensus', 'tasks_busy_bids'), ('consensus', 'format_max'), ('worker', 'charge_fully')],
)
def test_removed_setting_is_named_and_not_taken_for_a_typo(section, key):
    with pytest.raises(SwarmFileError) as raised:
        parse_swarm(f'swarm: a\nrobots: 2\n{section}: {{{key}: true}}', 'swarm.yaml')
    message = str(raised.value)
    assert message.startswith(f'swarm.yaml:3: {section}.{key}: this setting was removed, and ')
    assert message.endswith('; delete it')
