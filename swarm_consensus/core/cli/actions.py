"""
The actions of a verb whose action may be omitted, as in `swarm routes [close NAME]`.

Each action has its own parser for its help and usage. The verb's parser reads the command line,
because argparse's subparsers would refuse released ones: options before the action, or options of
another action. A verb whose action is required uses `asking.add_robot_actions`.
"""

from __future__ import annotations

import argparse
from collections.abc import Collection, Mapping
from typing import Any

from swarm_consensus.core.cli.arguments import Parser
from swarm_consensus.core.cli.asking import add_robot_arguments

_OPTIONS = '[options]'


class _SelectAction(argparse.Action):
    """Stores the action, and selects its parser from `const` for a later --help or error."""

    def __call__(self, parser: Any, namespace: Any, values: Any, option_string: Any = None) -> None:
        namespace.action = values
        parser.help_parser = self.const[values]


class VerbActions:
    """
    Declares actions that address a robot; the chosen one is in `arguments.action`.

    :param actions: the help of each action. The first is the default.
    :param timeout: default of --timeout, s.
    """

    def __init__(self, parser: Parser, actions: Mapping[str, str], timeout: float) -> None:
        default = next(iter(actions))
        overview = Parser(
            prog=parser.prog,
            usage=f'%(prog)s [<action>] {_OPTIONS}',
            description=parser.description,
            epilog=f'The default is {default}. Each action has its own --help.',
        )
        subparsers = overview.add_subparsers(title='actions', metavar='<action>', prog=parser.prog)
        self._verb_parser = parser
        self._action_parsers = {
            name: subparsers.add_parser(
                name, help=text, description=text, usage=f'%(prog)s {_OPTIONS}'
            )
            for name, text in actions.items()
        }
        parser.help_parser = overview
        parser.add_argument(
            'action',
            action=_SelectAction,
            const=self._action_parsers,
            nargs='?',
            default=default,
            choices=tuple(actions),
        )
        for target in (parser, overview, *self._action_parsers.values()):
            add_robot_arguments(target, timeout)

    def add_argument(
        self,
        name: str,
        *,
        required_by: Collection[str] = (),
        used_by: Collection[str] = (),
        **options: Any,
    ) -> None:
        """
        Add an argument to the verb, and to the help of some actions.

        :param required_by: the actions that need it. The verb's `run` must check that it is given.
        :param used_by: the actions for which it is optional.
        :param options: those of `ArgumentParser.add_argument`.
        """
        is_positional = not name.startswith('-')
        if is_positional:
            options = {'nargs': '?', 'metavar': name.upper(), **options}
        argument = self._verb_parser.add_argument(name, **options)
        placeholder = argument.metavar or argument.dest.upper()
        usage = placeholder if is_positional else f'{name} {placeholder}'
        for action in (*required_by, *used_by):
            parser = self._action_parsers[action]
            parser.add_argument(name, **options)
            # argparse's own usage puts options between the action and its positional arguments,
            # which Python 3.11 cannot parse.
            if action in required_by or is_positional:
                words = usage if action in required_by else f'[{usage}]'
                parser.usage = str(parser.usage).replace(_OPTIONS, f'{words} {_OPTIONS}')
