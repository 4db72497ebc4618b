"""Sharing and retention rules for memories."""

from __future__ import annotations

from swarm_consensus.core.base.names import folded

NOTE = 'note'
# The kinds of the memories that a robot stores by itself.
AUTOMATIC_KINDS = ('decision', 'mission', 'object', 'task')


def stored_kind(given: str) -> str:
    """Return the kind to store. A blank kind becomes a note, so the rules for notes apply."""
    return given if folded(given) else NOTE
