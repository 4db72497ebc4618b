"""
YAML parser that preserves line numbers and the original text of scalars.

A scalar remains a string until a declaration gives its type. So `labels: [yes, no]` is two strings
rather than two booleans, `discovery: off` is a choice, and every error has a line number. Tags
never construct objects. Anchors, aliases and merge keys (`<<`) are supported, within limits.
"""

from __future__ import annotations

from collections.abc import Iterator
import contextlib
from pathlib import Path

import yaml

from swarm_consensus.core.base.typed_text import NOT_UTF8, NotUtf8Error, decode_text, normalize_text
from swarm_consensus.core.base.values import value
from swarm_consensus.core.settings.problems import Problem, SwarmFileError
from swarm_consensus.core.settings.typing_slips import mistyped, slip, straight

FILE_BYTES_MAX = 1_000_000
# Nested aliases can expand without bound, so limit the tree size.
NODES_MAX = 100_000
DEPTH_MAX = 20

_PLAIN_TAGS = tuple(
    f'tag:yaml.org,2002:{name}'
    for name in ('str', 'int', 'float', 'bool', 'null', 'timestamp', 'map', 'seq', 'merge', 'value')
)
_NULL = 'tag:yaml.org,2002:null'
# Parser error messages that indicate wrong indentation.
_INDENTATION = (
    'mapping values are not allowed here',
    "expected <block end>, but found '<block mapping start>'",
)


@value
class Text:
    """
    A scalar.

    :param quoted: whether the scalar was quoted or written as a block.
    :param empty: whether the value was missing, `null` or `~`.
    """

    text: str
    quoted: bool
    empty: bool
    line: int


@value
class YamlList:
    """A list."""

    items: tuple[Tree, ...]
    line: int


@value
class YamlField:
    """One `key: value` pair of a mapping; `line` is the line of the key."""

    key: str
    value: Tree
    line: int


@value
class Fields:
    """A mapping with unique keys."""

    fields: tuple[YamlField, ...]
    line: int

    def __iter__(self) -> Iterator[YamlField]:
        return iter(self.fields)

    def get(self, key: str) -> YamlField | None:
        """Return the field with the given key."""
        return next((field for field in self.fields if field.key == key), None)


Tree = Text | YamlList | Fields


def read_text(path: Path, shown: str, kind: str = 'swarm.yaml') -> str:
    """
    Return the text of a file.

    :param shown: file name as the user typed it, for error messages.
    :param kind: expected kind of file.
    :raises SwarmFileError: the file is missing, unreadable, too large or not UTF-8.
    """
    try:
        with path.open('rb') as file:
            data = file.read(FILE_BYTES_MAX + 1)
    except FileNotFoundError:
        raise SwarmFileError(shown, [Problem(0, 'no such file')]) from None
    except IsADirectoryError:
        message = f'is a directory; name the {kind} in it'
        raise SwarmFileError(shown, [Problem(0, message)]) from None
    except OSError as error:
        raise SwarmFileError(shown, [Problem(0, f'cannot be read: {error.strerror}')]) from None
    if len(data) > FILE_BYTES_MAX:
        message = f'larger than {FILE_BYTES_MAX} bytes; this is not a {kind}'
        raise SwarmFileError(shown, [Problem(0, message)])
    try:
        return decode_text(data, shown)
    except NotUtf8Error as error:
        raise SwarmFileError(shown, [Problem(error.line, NOT_UTF8)]) from None


def parse(text: str, shown: str, kind: str = 'swarm.yaml') -> tuple[Tree | None, list[Problem]]:
    """
    Parse one YAML document.

    :param shown: file name as the user typed it, for error messages.
    :param kind: expected kind of file.
    :returns: the tree (None if the document is empty) and the non-fatal problems.
    :raises SwarmFileError: the text is invalid YAML or exceeds the limits.
    """
    # Unusual spaces and invisible characters must be escaped, as in "\\_" or "\\u200b".
    text = normalize_text(text)
    try:
        node = compose(text)
    except yaml.MarkedYAMLError as error:
        raise SwarmFileError(shown, [_syntax_problem(error, text, kind)]) from None
    except yaml.reader.ReaderError as error:
        # Raised for control characters; `position` is a character offset.
        line = text[: error.position].count('\n') + 1
        message = (
            f'character #x{error.character:04x} is not allowed in YAML; delete it, or save the '
            'file as plain text'
        )
        raise SwarmFileError(shown, [Problem(line, message)]) from None
    except RecursionError:
        raise SwarmFileError(shown, [Problem(0, 'nested too deeply')]) from None
    if node is None:
        return None, []
    walk = _TreeBuilder(shown)
    return walk.tree(node, 0), walk.problems


def compose(text: str) -> yaml.Node | None:
    """Return the root node, using the much faster libyaml if available."""
    if yaml.__with_libyaml__:
        # On failure, fall back to the Python parser, whose errors are more familiar.
        with contextlib.suppress(yaml.YAMLError):
            # libyaml is recursive, and a stack overflow crashes the process without an exception.
            if _depth(text) <= DEPTH_MAX:
                return yaml.compose(text, Loader=yaml.CSafeLoader)
    loader = yaml.SafeLoader(text)
    try:
        return loader.get_single_node()
    except (ValueError, OverflowError):
        # PyYAML does not check the range of an escape such as "\UFFFFFFFF", or of a version.
        problem = 'a number is out of range'
        mark = loader.get_mark()
        raise yaml.MarkedYAMLError(problem=problem, problem_mark=mark) from None


def _depth(text: str) -> int:
    """Return the nesting depth of a text, stopping once it exceeds the limit."""
    depth = 0
    deepest = 0
    for event in yaml.parse(text, Loader=yaml.CSafeLoader):
        if isinstance(event, yaml.CollectionStartEvent):
            depth += 1
            deepest = max(deepest, depth)
            if deepest > DEPTH_MAX:
                break
        elif isinstance(event, yaml.CollectionEndEvent):
            depth -= 1
    return deepest


def _syntax_problem(error: yaml.MarkedYAMLError, text: str, kind: str) -> Problem:
    if text.startswith('{\\rtf'):
        return Problem(1, 'a document of a word processor (RTF); save it as plain text')
    mark = error.problem_mark or error.context_mark
    line = mark.line + 1 if mark is not None else 0
    lines = text.splitlines()
    for number in (line, line - 1):
        if 0 < number <= len(lines):
            stripped = lines[number - 1].lstrip(' ')
            if stripped.startswith('\t'):
                return Problem(number, 'indented with a tab; YAML requires spaces')
    if (error.context or '').startswith('expected a single document'):
        return Problem(line, f'a second document (`---`); a {kind} has one')
    if error.context == 'while scanning an alias':
        return Problem(line, "a value that begins with * needs quotes, as in '*/5 * * * *'")
    if "character '@'" in (error.problem or ''):
        return Problem(line, "a value that begins with @ needs quotes, as in '@daily'")
    # Indentation does not matter inside brackets.
    if 'flow' not in (error.context or '') and (slipped := slip(lines, line)):
        return slipped
    problem = (error.problem or error.context or 'cannot be parsed').strip()
    if problem in _INDENTATION:
        problem += '; is it indented as the lines around it?'
    context = ''
    if error.context and error.problem and error.context_mark is not None:
        context = f' ({error.context}, line {error.context_mark.line + 1})'
    return Problem(line, f'not YAML: {problem}{context}')


class _TreeBuilder:
    """Tree builder that detects duplicate keys, unknown tags and recursive aliases."""

    def __init__(self, shown: str) -> None:
        self.problems: list[Problem] = []
        self._shown = shown
        self._count = 0

    def tree(self, node: yaml.Node, depth: int, listed: bool = False) -> Tree:
        """
        Return the tree below a node.

        :param listed: whether the node is an item of a bracketed list.
        """
        line = node.start_mark.line + 1
        self._count += 1
        if depth > DEPTH_MAX or self._count > NODES_MAX:
            message = 'nested too deeply or aliased too often'
            raise SwarmFileError(self._shown, [Problem(line, message)])
        if node.tag not in _PLAIN_TAGS:
            self.problems.append(Problem(line, f'tag {_short_tag(node.tag)} has no meaning here'))
        if isinstance(node, yaml.MappingNode):
            return self._build_mapping(node, line, depth)
        if isinstance(node, yaml.SequenceNode):
            brackets = bool(node.flow_style)
            return YamlList(
                tuple(self.tree(item, depth + 1, brackets) for item in node.value), line
            )
        assert isinstance(node, yaml.ScalarNode)
        if any('\ud800' <= character <= '\udfff' for character in node.value):
            self.problems.append(Problem(line, 'an unpaired surrogate is not a valid character'))
        quoted = bool(node.style)
        return Text(self._scalar_text(node, listed), quoted, node.tag == _NULL and not quoted, line)

    def _scalar_text(self, node: yaml.ScalarNode, listed: bool = False) -> str:
        """Return the text of a scalar and report likely typos that YAML accepts."""
        words = str(node.value)
        if node.style or not (message := mistyped(words, listed)):
            return words
        self.problems.append(Problem(node.start_mark.line + 1, message))
        return straight(words)

    def _build_mapping(self, node: yaml.MappingNode, line: int, depth: int) -> Fields:
        fields: dict[str, YamlField] = {}
        merged: dict[str, YamlField] = {}
        for key_node, value_node in node.value:
            key_line = key_node.start_mark.line + 1
            if not isinstance(key_node, yaml.ScalarNode):
                message = 'a key must be a word, not a list or a mapping'
                self.problems.append(Problem(key_line, message))
                continue
            key = self._scalar_text(key_node)
            value = self.tree(value_node, depth + 1)
            if key_node.tag == 'tag:yaml.org,2002:merge':
                for field in self._merged_fields(value, key_line):
                    merged.setdefault(field.key, field)
            elif key in fields:
                first = fields[key].line
                message = f'duplicate key "{key}"; first used in line {first}'
                self.problems.append(Problem(key_line, message))
            else:
                fields[key] = YamlField(key, value, key_line)
        return Fields(tuple({**merged, **fields}.values()), line)

    def _merged_fields(self, value: Tree, line: int) -> Iterator[YamlField]:
        sources = value.items if isinstance(value, YamlList) else (value,)
        for source in sources:
            if isinstance(source, Fields):
                yield from source
            else:
                self.problems.append(
                    Problem(line, '`<<` merges mappings, but this is not a mapping')
                )


def _short_tag(tag: str) -> str:
    core = 'tag:yaml.org,2002:'
    return '!!' + tag.removeprefix(core) if tag.startswith(core) else tag
