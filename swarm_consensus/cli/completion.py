"""Print a script that completes verbs, options and file names in bash or zsh."""

from __future__ import annotations

import argparse
import importlib
from pathlib import Path
import sys

import shtab

from swarm_consensus.cli._support.verbs import summaries, verb_modules
from swarm_consensus.core.client.cli.arguments import Parser, file_name

GROUP = 'set up'


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.epilog = 'bash: save the script, and source it. zsh: save it as _swarm in your $fpath.'
    parser.add_argument('shell', choices=('bash', 'zsh'), help='your shell')


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    parser = Parser(prog='swarm')
    parser.add_argument('--version', action='store_true', help='show the versions')
    verbs = parser.add_subparsers()
    modules = verb_modules()
    for name, summary in summaries().items():
        verb = verbs.add_parser(name, help=summary.text)
        try:
            importlib.import_module(modules[name]).add_arguments(verb)
        except ModuleNotFoundError as error:
            print(f'the options of `swarm {name}` are left out: {error}', file=sys.stderr)
    _mark_files(parser)
    print(shtab.complete(parser, arguments.shell))
    return 0


def _mark_files(parser: argparse.ArgumentParser) -> None:
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            for below in action.choices.values():
                _mark_files(below)
        elif action.type in (file_name, Path):
            vars(action)['complete'] = shtab.FILE
