"""The tests that take too long for `make test`, as test/long_tests.txt lists them."""

from __future__ import annotations

from pathlib import Path
import re

LIST = Path(__file__).resolve().parents[2] / 'long_tests.txt'


def entries() -> list[str]:
    """Return the lines of the list that name tests."""
    return [line for line in LIST.read_text().splitlines() if line and not line.startswith('#')]


def pattern(listed: list[str]) -> re.Pattern[str]:
    """Return a regex that matches the start of each listed test's ID."""
    names = '|'.join(re.escape(entry).replace(r'\*', '.*') for entry in listed)
    return re.compile(rf'(?:{names})(?:$|::|\[)')
