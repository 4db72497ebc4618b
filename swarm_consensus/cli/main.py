"""Entry point of the `swarm` command: finds the verb and runs it."""

from __future__ import annotations

import argparse
from collections.abc import Sequence
import importlib
import os
import sys

from swarm_consensus.cli._support.verbs import summaries, verb_list, verb_modules
from swarm_consensus.core.client.cli.arguments import Parser
from swarm_consensus.core.client.cli.printing import escape_unencodable, escaped_output
from swarm_consensus.core.ros.patches.catalog import UnknownPatchError, check_patch_names
from swarm_consensus.core.ros.processes.installation import warn_of_hidden_numpy


def verbs() -> dict[str, str]:
    """Return the help of each verb, without importing its module."""
    return {name: verb.text for name, verb in summaries().items()}


def main(arguments: Sequence[str] | None = None) -> int:
    """
    Run the command line.

    :param arguments: arguments without the program name; None uses `sys.argv`.
    :return: exit code.
    """
    escape_unencodable()
    with escaped_output():
        return _run(list(sys.argv[1:] if arguments is None else arguments))


def _run(given: list[str]) -> int:
    parser = Parser(
        prog='swarm',
        description='Run and use a swarm of robots that decide together.',
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument(
        '--version', action='store_true', help='show the versions of this package and of ROS'
    )
    if any('\0' in word for word in given):
        parser.error('an argument has a NUL, which neither ROS nor a file name can carry')
    if given[:1] == ['--version']:
        # Imported late, like the verbs, so that other commands start quickly.
        from swarm_consensus.cli._support.version import version_lines

        for line in version_lines():
            print(line, flush=True)
        return 0
    choices = parser.add_subparsers(
        dest='verb', metavar='<verb>', required=True, help='`swarm <verb> --help` shows its options'
    )
    modules = verb_modules()
    if not given or given[0] not in modules:
        for verb in modules:
            choices.add_parser(verb)
        parser.epilog = verb_list(summaries())
        parser.parse_args(given)
        parser.error('the verb comes first')
    warn_of_hidden_numpy()
    module = importlib.import_module(modules[given[0]])
    text = (module.__doc__ or '').strip().partition('\n')[0]
    module.add_arguments(choices.add_parser(given[0], help=text, description=text))
    parsed = parser.parse_args(given)
    if getattr(parsed, 'station', '') and parsed.swarm_file is None:
        parser.error('--as needs the swarm.yaml: give it with --swarm-file')
    try:
        check_patch_names()
        if getattr(parsed, 'swarm_file', None) is None:
            return int(module.run(parsed))
        from swarm_consensus.cli._support.swarm_file import run_with_file

        return run_with_file(module.run, parsed)
    except KeyboardInterrupt:
        return 130
    except UnknownPatchError as error:
        print(error, file=sys.stderr)
        return 2
    except BrokenPipeError:
        # The reader closed the pipe (`swarm params | head`). Redirect stdout so that the
        # interpreter's final flush does not fail as well.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        return 1


if __name__ == '__main__':
    sys.exit(main())
