"""The label maps of TensorFlow's Object Detection API: `item { id: 1 name: 'cat' }` in a .pbtxt."""

from __future__ import annotations

from collections.abc import Iterator
import re

from swarm_consensus.inference.labels import by_number

# Protobuf's text format. Separators are optional in it, and so are skipped like comments.
_TOKEN = re.compile(
    r"""
    (?P<skipped>[\s:,;]+ | \#.*)
    | \[[^][{}]*\]
    | "(?:[^"\\\n]|\\.)*" | '(?:[^'\\\n]|\\.)*' | [\w.+-]+ | [{}]
    | (?P<invalid>.)
    """,
    re.VERBOSE,
)


def labels_in_map(text: str) -> list[str]:
    """
    Return the labels by their `id`; `display_name` takes precedence over `name`.

    :raises ValueError: with a clause whose subject is the file.
    """
    entries = []
    for position, item in enumerate(_items(text), 1):
        name = _unquoted(item.get('display_name', '')) or _unquoted(item.get('name', ''))
        if not name or 'id' not in item:
            raise ValueError(f'lacks the `id` or the quoted `name` of item {position}')
        entries.append((item['id'], name))
    return list(by_number(entries))


def _items(text: str) -> Iterator[dict[str, str]]:
    """Yield the scalar fields of each `item`, without those of nested messages (keypoints)."""
    tokens = _tokens(text)
    # The name and the fields of each open message.
    opened: list[tuple[str, dict[str, str]]] = []
    for key in tokens:
        if key == '}' and opened:
            name, fields = opened.pop()
            if name == 'item' and not opened:
                yield fields
            continue
        content = next(tokens, '}')
        if not key.isidentifier() or content == '}':
            raise ValueError(f'is not a label map: expected a field and its value at {key[:40]}')
        if content == '{':
            opened.append((key, {}))
        elif opened:
            fields = opened[-1][1]
            if key in fields and key in ('id', 'name', 'display_name'):
                raise ValueError(f'has an item with more than one `{key}`')
            fields[key] = content
    if opened:
        raise ValueError('is truncated: a `}` is missing')


def _tokens(text: str) -> Iterator[str]:
    for found in _TOKEN.finditer(text):
        if found['invalid']:
            line = text.count('\n', 0, found.start()) + 1
            raise ValueError(f'is not a label map: unexpected {found[0]} in line {line}')
        if not found['skipped']:
            yield found[0]


def _unquoted(token: str) -> str:
    """Return the content of a string, or '' for another token."""
    if not token.startswith(('"', "'")):
        return ''
    try:
        # Protobuf escapes the bytes of UTF-8, not the characters.
        return token[1:-1].encode().decode('unicode_escape').encode('latin-1').decode()
    except UnicodeError:
        raise ValueError(f'has an invalid escape in {token[:40]}') from None
