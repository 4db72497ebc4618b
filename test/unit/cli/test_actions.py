"""Each action of a verb has its own help, and options may stand anywhere."""

from __future__ import annotations

import pytest

from swarm_consensus.cli.main import main
from swarm_consensus.core.cli.arguments import Parser
from swarm_consensus.features.routes import cli as routes


@pytest.mark.parametrize(
    ('command', 'usage', 'shown', 'hidden'),
    [
        ('routes', 'routes [<action>]', 'reopen', '--radius'),
        ('routes list', 'routes list', '--robot', '--radius'),
        ('routes close', 'routes close NAME --at AT', '--radius', '--yes'),
        ('routes --robot close clear a', 'routes clear NAME', '--yes', '--radius'),
        ('models push', 'models push NAME FILE', '--labels', '--original'),
        ('models rollback', 'models rollback [NAME]', '--original', '--labels'),
        ('robots charge', 'robots charge ROBOT', '--hand-back', '--why'),
        ('locations remove', 'locations remove NAME', '--force', '--heading'),
        ('schedules pause', 'schedules pause NAME', '--timeout', '--cron'),
    ],
)
def test_help_shows_only_the_arguments_of_the_action(command, usage, shown, hidden, capsys):
    with pytest.raises(SystemExit, match='0'):
        main([*command.split(), '--help'])
    text = capsys.readouterr().out
    assert text.startswith(f'usage: swarm {usage} [options]\n')
    assert shown in text
    assert hidden not in text


def test_an_error_shows_the_usage_of_the_action(capsys):
    with pytest.raises(SystemExit, match='2'):
        main(['routes', 'close', 'spill', '--radius', 'wide'])
    assert capsys.readouterr().err.startswith('usage: swarm routes close NAME')


@pytest.mark.parametrize(
    ('line', 'expected'),
    [
        ('--robot close', {'action': 'list', 'robot': 'close'}),
        ('--at door close spill', {'action': 'close', 'name': 'spill', 'at': 'door'}),
        ('--timeout 2 reopen spill --yes', {'action': 'reopen', 'timeout': 2.0, 'yes': True}),
    ],
)
def test_released_command_lines_parse(line, expected):
    parser = Parser()
    routes.add_arguments(parser)
    assert expected.items() <= vars(parser.parse_args(line.split())).items()
