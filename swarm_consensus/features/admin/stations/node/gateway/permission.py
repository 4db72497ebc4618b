"""Compares the rights that a call needs with the role of its station."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

from swarm_consensus.core.base.graph.access import Right

if TYPE_CHECKING:
    from swarm_consensus.core.radio.keys.keyring import Keyring

# A right, and the name for which it is needed.
Need = tuple[Right, str]


class CallRefusedError(Exception):
    """A call is not executed; the message tells its user why."""


def needs_of(rights: Iterable[Right], request: Any) -> tuple[Need, ...]:
    """Return what a request needs; that of a topic is None."""
    found = ((right, scope) for right in rights for scope in right.required_scopes(request))
    return tuple(dict.fromkeys(found))


def refusal(keyring: Keyring | None, station: str, needs: Iterable[Need]) -> str:
    """
    Return why a station may not make a call, or '' if it may.

    :param keyring: None if the swarm has no keys; then every station may do everything.
    :param needs: if empty, a valid key is enough.
    """
    if keyring is None:
        return ''
    asked = [(right.name, scope) for right, scope in needs] or [('', '')]
    return next(filter(None, (keyring.refusal(station, *each) for each in asked)), '')
