"""The text and examples of README and docs, for the tests that read and run them."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import cache
from pathlib import Path
import re
import textwrap

import pytest

ROOT = Path(__file__).resolve().parents[3]
README = ROOT / 'README.md'
MANUAL = sorted((ROOT / 'docs').glob('*.md'))
PAGES = [README, *MANUAL, *sorted((ROOT / 'models').glob('*.md'))]

FENCE = re.compile(r'^( *)```(\w*)\n(.*?)^ *```$', re.MULTILINE | re.DOTALL)
SPAN = re.compile(r'`([^`\n]+)`')
COMMENT = re.compile(r'(^|\s)#.*')
# A command in a block that also shows its output.
PROMPT = re.compile(r'^\$ (.+)', re.MULTILINE)


def name_of(path: Path) -> str:
    """Return a path relative to the repository."""
    return str(path.relative_to(ROOT))


def examples(page: Path, language: str) -> list[str]:
    """Return a page's fenced code blocks in the given language, in order."""
    return [
        textwrap.dedent(text)
        for _, name, text in FENCE.findall(page.read_text())
        if name == language
    ]


def prose(page: Path) -> str:
    """Return a page without its fenced code blocks."""
    return FENCE.sub('', page.read_text())


@cache
def spans(page: Path) -> list[str]:
    """Return the inline code spans in sentences and tables."""
    return [text.replace('\\|', '|') for text in SPAN.findall(prose(page))]


@cache
def shell_lines(page: Path) -> list[str]:
    """Return the lines of `sh` blocks and those after a prompt, with continuation lines joined."""
    lines = []
    for _, language, block in FENCE.findall(page.read_text()):
        text = re.sub(r'\s*\\\n\s*', ' ', textwrap.dedent(block))
        lines += text.splitlines() if language == 'sh' else PROMPT.findall(text)
    return [line.strip() for line in lines]


def shell_commands(page: Path) -> list[str]:
    """Return the shell lines of a page without comments, split at `&&`, `||` and `;`."""
    return [
        command.strip()
        for line in shell_lines(page)
        for command in re.split(r' && | \|\| |; ', COMMENT.sub('', line))
        if command.strip()
    ]


def cases(extract: Callable[[Path], Iterable[str]]) -> list[object]:
    """
    Return a pytest parameter for each distinct text that `extract` finds in the pages.

    :raises LookupError: it finds nothing, so that the test would check nothing.
    """
    found = {}
    for page in PAGES:
        for number, text in enumerate(extract(page), start=1):
            label = f'block {number}' if '\n' in text else text
            found.setdefault(text, pytest.param(text, id=f'{name_of(page)}: {label}'))
    if not found:
        raise LookupError(f'{extract.__name__} finds nothing in the manual')
    return list(found.values())
