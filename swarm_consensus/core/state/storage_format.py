"""
The storage format: the commands that a log may hold, and the rules by which they are applied.

A log states its format in a key, so each entry keeps the meaning that it had when it was written.
A leader whose log is at an older format begins its term with the entry that raises the key. Every
command of this release therefore follows that entry, and no feature has to ask for the format.
"""

from __future__ import annotations

# Raise it for a new command, a new field of one, or a new rule (docs/wire.md).
STORAGE_FORMAT = 35
# The format is 1 while this key is missing.
FORMAT_KEY = 'swarm_consensus/format'
_DIGITS_MAX = 9


def parse_format(value: bytes) -> int:
    """Return the format in a value of FORMAT_KEY. A log of format 1 may hold any value there."""
    return int(value) if value.isdigit() and len(value) <= _DIGITS_MAX else 1
