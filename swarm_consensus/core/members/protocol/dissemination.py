"""
Queue of updates to gossip a bounded number of times (SWIM, 4.1), at most one per robot.

With unicast, lambda log n copies from every informed robot reach all robots with high
probability. Here a copy reaches every robot in range, so overheard copies count too (as in
Trickle, RFC 6206). Each robot still sends an update at least once, because some peers may hear
only this robot.
"""

from __future__ import annotations

from dataclasses import dataclass

from swarm_consensus.core.members.protocol.messages import Claim


@dataclass(slots=True)
class _Item:
    claim: Claim
    copies: int = 0
    said: bool = False


class Dissemination:
    """The queued updates, with the number of copies of each."""

    def __init__(self) -> None:
        self._items: dict[str, _Item] = {}

    @property
    def queued_updates(self) -> int:
        """Return the number of queued updates."""
        return len(self._items)

    def add(self, claim: Claim) -> None:
        """Queue a claim, replacing any earlier one about the same robot."""
        # Reinsert at the end: insertion order breaks ties between equal send counts.
        self._items.pop(claim.robot, None)
        self._items[claim.robot] = _Item(claim)

    def forget(self, robot: str) -> None:
        """Remove the queued update about a robot."""
        self._items.pop(robot, None)

    def count_peer_copy(self, claim: Claim, copies: int) -> None:
        """
        Count a copy of the claim that another robot sent.

        :param copies: number of copies after which the claim is dequeued.
        """
        item = self._items.get(claim.robot)
        if (
            item is None
            or item.claim.precedence != claim.precedence
            or item.claim.accuser != claim.accuser
        ):
            return
        item.copies += 1
        if item.said and item.copies >= copies:
            del self._items[claim.robot]

    def take(self, count_max: int, copies: int) -> tuple[Claim, ...]:
        """
        Return the claims to send now, least often sent first.

        :param copies: as in `count_peer_copy`.
        """
        items = sorted(self._items.values(), key=lambda item: item.copies)[:count_max]
        for item in items:
            item.said = True
            item.copies += 1
            if item.copies >= copies:
                del self._items[item.claim.robot]
        return tuple(item.claim for item in items)
