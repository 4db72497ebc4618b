"""Each action of a verb has its own help and options, and some verbs have a default action."""

from __future__ import annotations

import pytest

from swarm_consensus.cli.main import main
from swarm_consensus.core.client.cli.arguments import Parser
from swarm_consensus.core.client.cli.asking import add_robot_actions
from swarm_consensus.features.fleet.routes import cli as routes


@pytest.mark.parametrize(
    ('command', 'shown', 'hidden'),
    [
        ('routes', 'reopen', '--radius'),
        ('routes list', '--robot', '--radius'),
        ('routes close', '--radius', '--yes'),
        ('routes clear', '--yes', '--radius'),
        ('models push', '--labels', '--original'),
        ('models rollback', '--original', '--labels'),
        ('robots charge', '--hand-back', '--why'),
        ('locations remove', '--force', '--heading'),
        ('schedules pause', '--timeout', '--cron'),
    ],
)
def test_help_shows_only_the_arguments_of_the_action(command, shown, hidden, capsys):
    with pytest.raises(SystemExit, match='0'):
        main([*command.split(), '--help'])
    text = capsys.readouterr().out
    assert text.startswith(f'usage: swarm {command} [-h]')
    assert shown in text
    assert hidden not in text


def test_an_error_shows_the_usage_of_the_action(capsys):
    with pytest.raises(SystemExit, match='2'):
        main(['routes', 'close', 'spill', '--radius', 'wide'])
    assert capsys.readouterr().err.startswith('usage: swarm routes close [-h]')


@pytest.mark.parametrize(
    ('line', 'expected'),
    [
        ('--robot close', {'action': 'list', 'robot': 'close'}),
        ('close --at door spill', {'action': 'close', 'name': 'spill', 'at': 'door'}),
        ('--timeout 2 --robot a reopen spill', {'timeout': 2.0, 'robot': 'a'}),
        ('reopen spill --robot a', {'timeout': 5.0, 'robot': 'a', 'swarm_file': None}),
    ],
)
def test_options_that_select_the_robot_may_precede_or_follow_the_action(line, expected):
    parser = Parser()
    routes.add_arguments(parser)
    assert expected.items() <= vars(parser.parse_args(line.split())).items()


@pytest.mark.parametrize(
    'command', ['routes reopen a --yes', 'models cancel --deadline 5', 'robots charge a --why b']
)
def test_option_of_another_action_is_an_error(command, capsys):
    with pytest.raises(SystemExit, match='2'):
        main(command.split())
    assert 'unrecognized arguments' in capsys.readouterr().err


def test_default_of_one_action_does_not_change_the_others():
    parser = Parser()
    add_action = add_robot_actions(parser, timeout=5.0)
    add_action('read', '')
    add_action('export', '').set_defaults(timeout=30.0)
    assert [parser.parse_args([name]).timeout for name in ('read', 'export')] == [5.0, 30.0]
