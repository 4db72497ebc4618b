"""What may leave a robot, to whom, and when it is forgotten."""

from __future__ import annotations

from collections.abc import Set

from swarm_consensus.protocols.names import folded
from swarm_consensus.protocols.values import value

NOTE = 'note'


def stored_kind(given: str) -> str:
    """Return the kind that a memory gets. A blank one is a note, so the rules for notes apply."""
    return given if folded(given) else NOTE


@value
class KindRules:
    """
    The rules for memories of one kind.

    :param shared: other robots may know them.
    :param shared_with: only these may; (): all.
    :param private_area: what was in there stays: x and y of one corner, then of the other, m.
    :param shared_after_ns: only what is older than this may be known.
    :param keep_ns: older ones are forgotten; 0: none is for its age.
    """

    shared: bool = True
    shared_with: tuple[str, ...] = ()
    private_area: tuple[float, ...] = ()
    shared_after_ns: int = 0
    keep_ns: int = 0

    def allows(self, robots: Set[str]) -> bool:
        """Return whether all of some robots may know memories of this kind at all."""
        return self.shared and (not self.shared_with or robots <= set(self.shared_with))
