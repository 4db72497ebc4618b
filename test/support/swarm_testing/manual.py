"""The examples of README and docs, for the tests that read and run them."""

from __future__ import annotations

from pathlib import Path
import re
import textwrap

FENCE = re.compile(r'^( *)```(\w*)\n(.*?)^ *```$', re.MULTILINE | re.DOTALL)


def examples(page: Path, language: str) -> list[str]:
    """Return a page's fenced code blocks in the given language, in order."""
    return [
        textwrap.dedent(text)
        for _, name, text in FENCE.findall(page.read_text())
        if name == language
    ]
