"""Reads the YAML of a key file. Errors name the line, and never contain a secret."""

from __future__ import annotations

from pathlib import Path
import re

import yaml

from swarm_consensus.core.radio.wire.errors import KeysError

VERSION = '1'
HEX = re.compile(r'[0-9a-fA-F]+')


def damaged(path: Path, text: str, line: int = 0) -> KeysError:
    """Return the error for a file that is not as it was written."""
    advice = f'copy {path.name} again from where it was generated'
    return KeysError(path, f'{text}; the file is damaged or was changed: {advice}', line)


def parse_yaml(path: Path, text: str) -> yaml.Node:
    """Return the root node of a file."""
    try:
        node = yaml.compose(text, Loader=yaml.SafeLoader)
    except yaml.MarkedYAMLError as error:
        mark = error.problem_mark or error.context_mark
        line = mark.line + 1 if mark is not None else 0
        # Omit the source snippet, which may contain a secret.
        raise damaged(path, f'is not valid YAML ({error.problem})', line) from None
    except yaml.reader.ReaderError as error:
        line = text[: error.position].count('\n') + 1
        raise damaged(path, 'has a control character', line) from None
    except (yaml.YAMLError, RecursionError):
        raise damaged(path, 'is not valid YAML') from None
    if node is None:
        raise damaged(path, 'is empty')
    return node


class KeyFields:
    """
    A YAML mapping whose scalars are read as raw text.

    :param names: the exact set of required fields; None accepts any.
    :param optional: further fields that may be there.
    """

    def __init__(
        self,
        path: Path,
        node: yaml.Node,
        names: tuple[str, ...] | None,
        place: str = '',
        optional: tuple[str, ...] = (),
    ) -> None:
        self._path = path
        self._place = place
        if not isinstance(node, yaml.MappingNode):
            what = f'{place.removesuffix(".")} ' if place else ''
            raise damaged(path, f'{what}must be `name: value` lines', _line(node))
        self._nodes: dict[str, tuple[yaml.Node, int]] = {}
        for key, value in node.value:
            name = key.value if isinstance(key, yaml.ScalarNode) else ''
            if name in self._nodes:
                raise self._error(name, 'appears twice', _line(key))
            if names is not None and name not in (*names, *optional):
                raise self._error(name[:100], 'is not known', _line(key))
            self._nodes[name] = (value, _line(key))
        for name in names or ():
            if name not in self._nodes:
                raise self._error(name, 'is missing', _line(node))

    @property
    def names(self) -> tuple[str, ...]:
        """Return the field names in file order."""
        return tuple(self._nodes)

    def line(self, name: str) -> int:
        """Return the line number of a field."""
        return self._nodes[name][1]

    def text(self, name: str) -> tuple[str, int]:
        """Return the raw text of a field and its line number."""
        node, line = self._nodes[name]
        if not isinstance(node, yaml.ScalarNode):
            raise self._error(name, 'must be a single value', line)
        return node.value, line

    def expect(self, name: str, wanted: str, remedy: str) -> None:
        """Reject a file that is for another swarm or member."""
        found, line = self.text(name)
        if found != wanted:
            raise KeysError(self._path, f"is for {name} '{found}', not '{wanted}'; {remedy}", line)

    def check_version(self) -> None:
        """Reject files with another format version."""
        found, line = self.text('version')
        if found != VERSION:
            raise KeysError(
                self._path,
                f"version is '{found[:20]}', and this program knows {VERSION}; generate the keys "
                'with the version that the robots run',
                line,
            )

    def number(self, name: str) -> int:
        """Return a field as a non-negative integer."""
        found, line = self.text(name)
        if not (found.isascii() and found.isdigit()) or len(found) > 6:
            raise self._error(name, 'must be a whole number from 0', line)
        return int(found)

    def hex_bytes(self, name: str, size: int) -> bytes:
        """Decode a hexadecimal field of `size` bytes."""
        found, line = self.text(name)
        return self._hex(name, found, size, line)

    def hex_list(self, name: str, size: int) -> tuple[bytes, ...]:
        """Decode a list of hexadecimal values of `size` bytes each."""
        node, line = self._nodes[name]
        if not isinstance(node, yaml.SequenceNode):
            raise self._error(name, 'must be a list', line)
        found = []
        for item in node.value:
            if not isinstance(item, yaml.ScalarNode):
                raise self._error(name, 'must be a list of single values', _line(item))
            found.append(self._hex(name, item.value, size, _line(item)))
        return tuple(found)

    def fields(self, name: str, names: tuple[str, ...] | None = None) -> KeyFields:
        """Return a nested mapping."""
        return KeyFields(self._path, self._nodes[name][0], names, f'{self._place}{name}.')

    def _hex(self, name: str, text: str, size: int, line: int) -> bytes:
        if len(text) != 2 * size:
            raise self._error(
                name, f'has {len(text)} characters, and must have {2 * size} hex digits', line
            )
        if not HEX.fullmatch(text):
            raise self._error(name, f'must be {2 * size} hex digits (0-9, a-f)', line)
        return bytes.fromhex(text)

    def _error(self, name: str, text: str, line: int) -> KeysError:
        return damaged(self._path, f'{self._place}{name} {text}', line)


def _line(node: yaml.Node) -> int:
    mark = node.start_mark
    return 0 if mark is None else mark.line + 1
