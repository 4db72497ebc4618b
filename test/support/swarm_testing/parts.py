"""The three parts of `make test-all`, of which CI runs one at a time."""

from __future__ import annotations

from pathlib import Path

TESTS = Path(__file__).resolve().parents[2]
CORE, FEATURES, REST = PARTS = ('core', 'features', 'rest')
# The slow tests of stations check the core's links. With them, the parts take about equally long.
WITH_CORE = (FEATURES, 'stations')


def part_of(file: Path) -> str:
    """Return the part of a test file: test/*/core, test/*/features, or the rest."""
    path = file.relative_to(TESTS).parts[1:]
    if path[:2] == WITH_CORE:
        return CORE
    directory = path[0]
    return directory if directory in (CORE, FEATURES) else REST
