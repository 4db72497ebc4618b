"""Sharing and retention rules for memories."""

from __future__ import annotations

from collections.abc import Set

from swarm_consensus.core.base.names import folded
from swarm_consensus.core.base.values import value

NOTE = 'note'


def stored_kind(given: str) -> str:
    """Return the kind to store. A blank kind becomes a note, so the rules for notes apply."""
    return given if folded(given) else NOTE


@value
class KindRules:
    """
    The rules for memories of one kind.

    :param shared: whether they may be shared with other robots.
    :param shared_with: robots that they may be shared with; () means all.
    :param private_area: area whose memories are never shared: x and y of two opposite corners, m.
    :param shared_after_ns: minimum age before a memory is shared.
    :param keep_ns: maximum age before a memory is deleted; 0 means no limit.
    """

    shared: bool = True
    shared_with: tuple[str, ...] = ()
    private_area: tuple[float, ...] = ()
    shared_after_ns: int = 0
    keep_ns: int = 0

    def allows(self, robots: Set[str]) -> bool:
        """Return whether memories of this kind may be shared with all of the given robots."""
        return self.shared and (not self.shared_with or robots <= set(self.shared_with))
