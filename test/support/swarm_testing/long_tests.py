"""The tests that take too long for `make test`, as test/long_tests.txt lists them."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
import re

LIST = Path(__file__).resolve().parents[2] / 'long_tests.txt'
# A slice takes about 5 minutes on two cores, or more if it has a Gazebo scenario.
SLICES = 24


def entries() -> list[str]:
    """Return the lines of the list that name tests."""
    return [line for line in LIST.read_text().splitlines() if line and not line.startswith('#')]


def pattern(listed: list[str]) -> re.Pattern[str]:
    """Return a regex that matches the start of each listed test's ID."""
    names = '|'.join(re.escape(entry).replace(r'\*', '.*') for entry in listed)
    return re.compile(rf'(?:{names or "(?!)"})(?:$|::|\[)')


def is_long(listed: list[str], slice_number: int | None = None) -> Callable[[str], bool]:
    """
    Return a function that says whether a test ID is left to the long run.

    :param slice_number: any number; it selects a slice of the list that counts as not long.
    """
    long = [entry for entry in listed if not entry.startswith('!')]
    always = [entry[1:] for entry in listed if entry.startswith('!')]
    if slice_number is not None:
        always += long[slice_number % SLICES :: SLICES]
    is_listed, is_excepted = pattern(long).match, pattern(always).match
    return lambda test: bool(is_listed(test)) and not is_excepted(test)
