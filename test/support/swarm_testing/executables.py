"""The installed programs, from the list that CMake and setup.py read."""

from __future__ import annotations

from pathlib import Path

_LINES = (Path(__file__).parents[3] / 'cmake' / 'executables.txt').read_text().splitlines()
# The module of each program, by its name.
EXECUTABLES = dict(line.split() for line in _LINES if line[:1].islower())
