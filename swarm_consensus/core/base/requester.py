"""The name that a caller gives for its orders, controls and stops (docs/history.md)."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
import os
import pwd

CHARACTERS_MAX = 64

# Overrides the name of each client, for a server whose clients act for several callers.
REQUESTER: ContextVar[str] = ContextVar('requester', default='')


def checked_requester(name: str) -> str:
    """Return a name; raise ValueError if it is invalid."""
    if not (0 < len(name) <= CHARACTERS_MAX and name.isprintable()):
        raise ValueError(
            f'the name of a requester must have 1 to {CHARACTERS_MAX} printable characters'
        )
    return name


def as_requester(text: str) -> str:
    """Return any text as a valid name."""
    return ''.join(each if each.isprintable() else '?' for each in text[:CHARACTERS_MAX]) or '?'


def user_at_host() -> str:
    """Return the name that the verbs give."""
    try:
        user = pwd.getpwuid(os.getuid()).pw_name
    except KeyError:
        # A container may have no entry for its user.
        user = str(os.getuid())
    return as_requester(f'{user}@{os.uname().nodename}')


@contextmanager
def requested_by(name: str) -> Iterator[None]:
    """Give this name for the changes that the present task starts in the block."""
    token = REQUESTER.set(as_requester(name))
    try:
        yield
    finally:
        REQUESTER.reset(token)
