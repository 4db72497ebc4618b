"""The commands of `swarm` with valid arguments, for the tests that replace one by any text."""

from __future__ import annotations

import argparse
from collections.abc import Iterator
import importlib

from swarm_consensus.cli._support.verbs import verb_modules
from swarm_consensus.cli.main import verbs
from swarm_testing.unicode_robot import ROBOT, STREAM

# Valid arguments by their `dest`. NEW becomes a name that no earlier command has used.
# An entry is optional. A command without one gets only invalid text, since it might run for ever.
NEW = 'NEW'
COMMANDS: dict[str, dict[str, str]] = {
    'acknowledge': {'code': 'tasks-failed'},
    'approve': {},
    'backup': {'archive': NEW, 'robot': ROBOT},
    'calibrate': {'file': 'swarm.yaml', 'data': 'missing.npz'},
    'check': {'file': 'swarm.yaml'},
    'completion': {'shell': 'bash'},
    'dashboard': {'certificate': 'missing.pem', 'key': 'missing.pem'},
    'decide': {'subject': 'animal'},
    'demo': {},
    'doctor': {'swarm_file': 'missing.yaml'},
    'echo': {},
    'feed': {'source': 'missing.mp4'},
    'foxglove': {'file': 'swarm.yaml'},
    'init': {'path': NEW},
    'keys': {'file': 'swarm.yaml', 'out': NEW},
    'kv delete': {'key': NEW},
    'kv get': {'key': 'known'},
    'kv list': {},
    'kv put': {'key': NEW, 'value': 'v'},
    'kv watch': {},
    'locations add': {'name': NEW, 'at': '1,1'},
    'log append': {'stream': STREAM, 'text': 't', 'key': ''},
    'log export': {'stream': STREAM, 'target': NEW},
    'log list': {},
    'log play': {'stream': STREAM, 'topic': 'played'},
    'log read': {'stream': STREAM},
    'log tail': {'stream': STREAM, 'last': '1', 'count': '1'},
    'mcp': {},
    'members': {},
    'missions begin': {'mission': NEW, 'name': 'echo'},
    'missions cancel': {'mission': 'ended'},
    'missions forget': {'mission': NEW},
    'missions list': {},
    'missions query': {'mission': 'listening', 'name': 'echo'},
    'missions show': {'mission': 'ended'},
    'missions signal': {'mission': 'listening', 'name': 'other'},
    'missions wait': {'mission': 'ended'},
    'monitoring': {'file': 'swarm.yaml', 'output': NEW},
    'objects': {},
    'params': {},
    'park': {},
    'models list': {},
    'propose': {'subject': NEW, 'choice': 'c'},
    'questions': {'name': 'question_1'},
    'recall': {},
    'record': {'output': NEW, 'seconds': '0.01'},
    'recover': {'file': 'missing.yaml'},
    'remember': {'text': NEW},
    'replay': {'file': 'missing.mcap'},
    'report': {'swarm_file': 'missing.yaml', 'output': NEW},
    'restore': {'archive': 'missing.tar', 'file': 'swarm.yaml'},
    'robots go': {'name': ROBOT, 'place': '1,1'},
    'routes close': {'name': NEW, 'at': 'door'},
    'schedules create': {'name': NEW},
    'search': {'label': 'box'},
    'service install': {'file': 'swarm.yaml', 'output': NEW},
    'sim': {'file': 'missing.yaml'},
    'simulate': {},
    'site': {'file': 'missing.yaml'},
    'state add': {'key': NEW, 'element': 'e'},
    'state get': {'key': NEW},
    'state increment': {'key': NEW},
    'state list': {},
    'state put': {'key': NEW, 'value': 'v'},
    'state remove': {'key': NEW},
    'state watch': {},
    'station': {'file': 'missing.yaml'},
    'stop': {},
    'tasks add': {'task': NEW, 'x': '1', 'y': '1'},
    'tasks cancel': {'task': NEW},
    'tasks confirm': {'task': NEW},
    'tasks list': {},
    'tasks resolve': {'task': NEW, 'load': 'delivered'},
    'top': {},
    'transfer': {},
    'tune': {'swarm_file': 'missing.yaml'},
    'up': {'file': 'swarm.yaml'},
}


def valid_arguments(command: str, actions: list[argparse.Action]) -> dict[str, str]:
    """Return the command's entry, or else a value for each required argument."""
    if command in COMMANDS:
        return COMMANDS[command]
    return {
        action.dest: str(next(iter(action.choices or '1'))) for action in actions if action.required
    }


def parsers(parser: argparse.ArgumentParser, name: str) -> Iterator[tuple[str, list]]:
    """Yield each subcommand of a parser, with its arguments that take a value."""
    below = [each for each in parser._actions if isinstance(each, argparse._SubParsersAction)]
    if not below:
        yield name, [each for each in parser._actions if each.nargs != 0]
    for each in below:
        for action, subparser in each.choices.items():
            yield from parsers(subparser, f'{name} {action}')


def arguments_by_command() -> dict[str, list[argparse.Action]]:
    """Return the arguments that take a value, for each command of the real parsers."""
    found = {}
    for verb in verbs():
        parser = argparse.ArgumentParser()
        importlib.import_module(verb_modules()[verb]).add_arguments(parser)
        found |= parsers(parser, verb)
    return found
