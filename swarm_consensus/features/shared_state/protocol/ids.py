"""
Replica names: `<robot>/<level>/<boot>/<nonce>`, which are never reused.

A robot keeps its name as long as its store has everything written under it. If the store is lost,
corrupted or restored, the robot takes a new name, so that no dot is created twice. A restore cannot
be detected locally, so after a boot the robot reuses its name only once every peer has confirmed
that it has no newer dots. If it must write before then, it takes a new name. The level is that of
the settled history (settlement.py) when the name was created.
"""

from __future__ import annotations

from functools import lru_cache
import re

# A robot's name has up to 100 characters, the numbers up to 15 decimal and 16 hexadecimal digits.
ID_CHARACTERS_MAX = 160
LEVEL_MAX = 10**14
BOOT_MAX = 10**15 - 1

_NUMBER = '(0|[1-9][0-9]{0,14})'
_ID = re.compile(f'([A-Za-z0-9][A-Za-z0-9_.-]{{0,99}})/{_NUMBER}/{_NUMBER}/([0-9a-f]{{1,16}})')


def replica_id(robot: str, level: int, boot: int, nonce: int) -> str:
    """
    Return the name of a replica.

    :param level: level of the robot's settled history.
    :param boot: incarnation of the robot.
    :param nonce: random number, for robots whose incarnation counter restarts.
    :raises ValueError: the resulting name could not be parsed.
    """
    name = f'{robot}/{level}/{boot}/{nonce:x}'
    if _ID.fullmatch(name) is None:
        raise ValueError(f'{name!r} is not a valid replica name')
    return name


def is_replica_id(name: str) -> bool:
    """Return whether a string from a peer is a valid replica name."""
    return _parts(name) is not None


def level_of(name: str) -> int:
    """Return the level at which a name was created."""
    parts = _parts(name)
    assert parts is not None, f'{name!r} passed the checks and is not a valid replica name'
    return parts[1]


def robot_of(name: str) -> str:
    """Return the robot that a replica name belongs to."""
    parts = _parts(name)
    assert parts is not None, f'{name!r} passed the checks and is not a valid replica name'
    return parts[0]


def boot_of(name: str) -> int:
    """Return the incarnation in which a name was created."""
    parts = _parts(name)
    assert parts is not None, f'{name!r} passed the checks and is not a valid replica name'
    return parts[2]


def age_of(name: str) -> tuple[int, int, str]:
    """Return a key that sorts names from the oldest to the newest."""
    return boot_of(name), level_of(name), name


@lru_cache(maxsize=8192)
def _parts(name: str) -> tuple[str, int, int] | None:
    match = _ID.fullmatch(name)
    if match is None:
        return None
    return match[1], int(match[2]), int(match[3])
