"""The three parts of `make test-all`, of which CI runs one at a time."""

from __future__ import annotations

from pathlib import Path

TESTS = Path(__file__).resolve().parents[2]
CORE, FEATURES, REST = PARTS = ('core', 'features', 'rest')


def part_of(file: Path) -> str:
    """Return the part of a test file: test/*/core, test/*/features, or the rest."""
    directory = file.relative_to(TESTS).parts[1]
    return directory if directory in (CORE, FEATURES) else REST
