"""The installed programs, from the list in setup.py."""

from __future__ import annotations

from pathlib import Path
import re

_SETUP = (Path(__file__).parents[3] / 'setup.py').read_text()
# The module of each program, by its name.
EXECUTABLES = dict(re.findall(r"'(\w+) = ([\w.]+):main'", _SETUP))
