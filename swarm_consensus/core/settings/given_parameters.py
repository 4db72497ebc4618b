"""
Inspects the ROS 2 parameter files on a command line to help users find errors in them.

ROS reads the files itself, but it does not report where a value is defined and often not why it
rejects one. It also silently includes some stray characters and typos in a value.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from pathlib import Path
import re

import yaml

from swarm_consensus.core.base.typed_text import INVISIBLE, SPACES, normalize_text
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.typing_slips import mistyped
from swarm_consensus.core.settings.yaml_tree import compose, parse, read_text

_PARAMETERS = 'ros__parameters'
_ODD = re.compile(f'[{INVISIBLE}{SPACES}]')
# Matches "Couldn't parse params file: '--params-file FILE'. Error: REASON at line 3, at SOURCE"
_SAID = re.compile(r"'--params-file (.+?)'\. Error: (.+?)(?: (?:at|near) line (\d+))?(?:, at /|$)")
_CURES = {
    'No value': '; write one, or delete the line',
    'Cannot have a value before': '; parameters belong under `ros__parameters:`',
}
# Integers that ROS parses as octal.
_OCTAL = re.compile(r'[-+]?0[0-7]+')


def named_files(arguments: Sequence[str]) -> list[str]:
    """Return the parameter files that a command line names, in order."""
    pairs = zip(arguments, arguments[1:], strict=False)
    return [file for option, file in pairs if option == '--params-file']


def why_unreadable(said: str) -> str:
    """
    Return why ROS cannot read a parameter file, with file and line.

    :param said: the error message from ROS.
    """
    found = _SAID.search(said)
    if found is None:
        return said
    file, reason, number = found.groups()
    try:
        text = read_text(Path(file), file, 'parameter file')
        for line, words in enumerate(text.splitlines(), 1):
            if odd := _ODD.search(words.partition('#')[0]):
                return f'{file}:{line}: has {_character_name(odd[0])}; type the line again'
        parse(text, file, 'parameter file')
    except SwarmFileError as error:
        return str(error)
    cure = next((cure for start, cure in _CURES.items() if reason.startswith(start)), '')
    return f'{file}{f":{number}" if number else ""}: ROS cannot read it: {reason}{cure}'


class GivenParameters:
    """
    Locations of one node's parameters in the files named on a command line.

    :param full_name: name of the node, including its namespace.
    :param arguments: the command line; its own parameters override those in files.
    """

    def __init__(self, full_name: str, arguments: Sequence[str]) -> None:
        self._found: dict[str, tuple[str, yaml.Node]] = {}
        self._files_without_node = []
        for file in named_files(arguments):
            found = {name: (file, node) for name, node in _parameters(file, full_name)}
            if not found:
                self._files_without_node.append(file)
            self._found.update(found)
        for option, argument in zip(arguments, arguments[1:], strict=False):
            if option in ('-p', '--param'):
                # The parameter name may be prefixed with the node name.
                self._found.pop(argument.partition(':=')[0].rpartition(':')[2], None)

    def location_of(self, name: str) -> str:
        """Return a parameter's location as `file:line: `, or '' if it is not in a file."""
        if name not in self._found:
            return ''
        file, node = self._found[name]
        return f'{file}:{node.start_mark.line + 1}: '

    def describe_misread_value(self, name: str, value: object) -> str:
        """Describe how ROS misread a value in a file, or return '' if it did not."""
        if name not in self._found:
            return ''
        _, node = self._found[name]
        nodes = node.value if isinstance(node, yaml.SequenceNode) else [node]
        values = value if isinstance(value, (list, tuple)) else [value]
        for one, read in zip(nodes, values, strict=False):
            if not isinstance(one, yaml.ScalarNode):
                continue
            odd = _ODD.search(read) if isinstance(read, str) and read != one.value else None
            # A space inside quotes may be intentional.
            if odd and (not one.style or odd[0] in INVISIBLE):
                return f'{name} has {_character_name(odd[0])}; type the line again'
            if not one.style and (slip := mistyped(one.value, one is not node)):
                return f'{name}: {slip}'
            octal = not one.style and _OCTAL.fullmatch(one.value)
            if octal and type(read) is int and read != int(one.value):
                return f'{name} is {one.value}, which ROS reads as {read}; write {int(one.value)}'
        return ''

    def missing_hint(self) -> str:
        """Return a hint for a missing parameter, naming the files that have none for this node."""
        if not self._files_without_node:
            return ''
        return f' ({", ".join(self._files_without_node)} has nothing for this node)'


def _character_name(character: str) -> str:
    what = 'an invisible character'
    if character in SPACES:
        what = 'a Unicode space that YAML does not treat as whitespace'
    return f'{what} (U+{ord(character):04X})'


def _parameters(file: str, full_name: str) -> Iterator[tuple[str, yaml.Node]]:
    """Yield a node's parameters in a file, named as `a.b.c`; later ones take precedence."""
    try:
        root = compose(normalize_text(read_text(Path(file), file)))
    except (SwarmFileError, yaml.YAMLError, RecursionError):
        return  # ROS has parsed the file by its own rules
    for path, node in _leaves(root, ()):
        if _PARAMETERS in path:
            at = path.index(_PARAMETERS)
            if _pattern(path[:at]).fullmatch(full_name):
                yield '.'.join(path[at + 1 :]), node


def _leaves(
    node: yaml.Node | None, path: tuple[str, ...]
) -> Iterator[tuple[tuple[str, ...], yaml.Node]]:
    if not isinstance(node, yaml.MappingNode):
        if node is not None:
            yield path, node
        return
    for key, value in node.value:
        if isinstance(key, yaml.ScalarNode):
            yield from _leaves(value, (*path, str(key.value)))


def _pattern(names: Sequence[str]) -> re.Pattern[str]:
    """Return a regex for a section's nodes: `/**` matches any number of names, `*` one."""
    parts = [part for name in names for part in name.split('/') if part]
    any_of = {'**': '(/[^/]+)*', '*': '/[^/]+'}
    return re.compile(''.join(any_of.get(part, '/' + re.escape(part)) for part in parts))
