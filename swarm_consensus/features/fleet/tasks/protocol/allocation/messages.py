"""
Messages of the bidding protocol.

The published algorithm sends each task's presumed winner and bid, plus the age of the sender's
information about each robot, and infers which belief is older (Choi, Brunet, How 2009, table I).
Here each robot publishes one *statement* with its whole bundle and bids, under a version that
increases with every change. Peers relay each robot's newest statement. No inference is needed:
lost, duplicated and reordered messages are harmless, and no clocks are compared. Bundles are short,
so messages are no larger.
"""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import (
    ID_CHARACTERS_MAX,
    Worker,
)

BUNDLE_MAX = 64
STATEMENTS_MAX = 256
ROBOTS_MAX = 4096
HASH_BYTES = 8
TERMS_MAX = 16
TERM_CHARACTERS_MAX = 512

_Id = Annotated[str, Bounds(length_max=ID_CHARACTERS_MAX)]
_Term = Annotated[str, Bounds(length_max=TERM_CHARACTERS_MAX)]
# Pairs of setting name and value.
Terms = Annotated[tuple[tuple[_Id, _Term], ...], Bounds(length_max=TERMS_MAX)]
# Robot, incarnation, version.
KnownRow = tuple[_Id, int, int]


@value
class BidStatement:
    """
    One robot's current bids.

    Of two statements from a robot, the one with the larger (incarnation, version) wins.

    :param bids: (task, bid > 0) in the order the tasks were added; bids never increase.
    :param worker: description of the robot, if the others need it to compute the assignment.
    :raises ValueError: the bids are invalid.
    """

    robot: _Id
    incarnation: int
    version: int
    bids: Annotated[tuple[tuple[_Id, float], ...], Bounds(length_max=BUNDLE_MAX)] = ()
    worker: Worker | None = None

    def __post_init__(self) -> None:
        last = float('inf')
        for _, bid in self.bids:
            if not 0 < bid <= last:
                raise ValueError('a bid is not greater than 0, or rises within a bundle')
            last = bid
        if len({task for task, _ in self.bids}) != len(self.bids):
            raise ValueError('a robot bids twice for a task')
        if self.worker is not None and self.worker.robot != self.robot:
            raise ValueError('the worker description belongs to another robot')


@value
class Bids:
    """Bid statements, each the newest that the sender knows from its robot."""

    statements: Annotated[tuple[BidStatement, ...], Bounds(length_max=STATEMENTS_MAX)]


@value
class BidsHash:
    """
    Hash of the sender's known statements; a peer that differs responds with BidsKnown.

    :param terms: hash of the sender's bidding settings; a peer that differs sends BidTerms.
    """

    hash: Annotated[bytes, Bounds(length_max=HASH_BYTES)]
    terms: Annotated[bytes, Bounds(length_max=HASH_BYTES)]


@value
class BidsKnown:
    """
    Versions of the statements that the sender knows.

    :param answer: whether this responds to another BidsKnown; it is then answered with statements
        only.
    """

    rows: Annotated[tuple[KnownRow, ...], Bounds(length_max=ROBOTS_MAX)]
    answer: bool = False


@value
class BidTerms:
    """
    The sender's bidding settings, which must match on all robots.

    :param terms: the settings, sorted by name.
    :param answer: whether this responds to another BidTerms and needs no response.
    """

    terms: Terms
    answer: bool = False


Message = Bids | BidsHash | BidsKnown | BidTerms
