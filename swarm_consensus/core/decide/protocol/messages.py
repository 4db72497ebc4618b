"""Messages for exchanging evidence between robots (docs/wire.md)."""

from __future__ import annotations

from collections.abc import Callable
from operator import attrgetter
from typing import Annotated

from swarm_consensus.core.base.bounds import SIGNED, UNSIGNED_64, Bounds
from swarm_consensus.core.base.values import value

ROBOTS_MAX = 1024
# Limited by the frame size.
BODY_BYTES_MAX = 1_000_000
SIGNATURE_BYTES_MAX = 64
ITEMS_MAX = 256
DIGESTS_MAX = 32
SIGNS_MAX = 64
WIDTH_MAX = 1024
SHARES_MAX = 32
AGE_US_MAX = 2**53
# One day; an item that has travelled for longer is expired everywhere.
TRAVEL_US_MAX = 86_400_000_000

# The numbers and length fields of an encoded item.
_ITEM_NUMBERS_BYTES = 26
_VALUE = Bounds(minimum=-80, maximum=0)

# Same range as the incarnation in a frame header.
Incarnation = Annotated[int, UNSIGNED_64]
RobotIndex = Annotated[int, Bounds(maximum=ROBOTS_MAX - 1)]


@value
class RelayItem:
    """
    One robot's data on one topic, as relayed between robots.

    Of two items from a robot on a topic, the one with the larger (incarnation, sequence) wins,
    regardless of route and arrival order.

    :param origin: robot that created the item.
    :param incarnation: boot of the origin.
    :param sequence: item number within that boot, from 1.
    :param topic: topic of the item.
    :param body: payload, opaque to the relay.
    :param travel_us: time since the item left its origin, excluding radio latency. It is a
        duration, so the robots' clocks need not agree.
    :param signature: signature by `origin` over all fields above except `travel_us`; empty if the
        swarm has no keys.
    """

    origin: str
    incarnation: Incarnation
    sequence: int
    topic: str
    body: Annotated[bytes, Bounds(length_max=BODY_BYTES_MAX)]
    travel_us: Annotated[int, Bounds(maximum=TRAVEL_US_MAX)] = 0
    signature: Annotated[bytes, Bounds(length_max=SIGNATURE_BYTES_MAX)] = b''

    @property
    def version(self) -> Version:
        """Return the version that orders the origin's items on this topic."""
        return self.incarnation, self.sequence

    @property
    def size_bytes(self) -> int:
        """Return the encoded size, or slightly more, if the names are ASCII."""
        texts = len(self.origin) + len(self.topic)
        return _ITEM_NUMBERS_BYTES + texts + len(self.body) + len(self.signature)


item_bytes: Callable[[RelayItem], int] = attrgetter('size_bytes')

# (incarnation, sequence)
Version = tuple[int, int]
# (topic, digest of the items held for it)
TopicDigest = tuple[str, int]
# (robot index, boot, heartbeat counter)
RelayedHeartbeat = tuple[RobotIndex, Incarnation, int]


@value
class Hello:
    """
    Periodic broadcast of a robot's presence, neighbours and digests (as in OLSR, RFC 3626, 6).

    :param roster: hash of the sorted names of all robots; robots are identified by their index in
        that list.
    :param incarnation: boot of the sender.
    :param beat: heartbeat counter of this boot, from 1.
    :param heard: mask of the robots that the sender hears, the first robot in the lowest bit of the
        first byte.
    :param digests: digests of some of the topics that the sender holds.
    :param signs: newest heartbeats of robots that some of the sender's neighbours cannot hear.
    """

    roster: int
    incarnation: Incarnation
    beat: int
    heard: Annotated[bytes, Bounds(length_max=ROBOTS_MAX // 8)]
    digests: Annotated[tuple[TopicDigest, ...], Bounds(length_max=DIGESTS_MAX)] = ()
    signs: Annotated[tuple[RelayedHeartbeat, ...], Bounds(length_max=SIGNS_MAX)] = ()


@value
class Items:
    """Items from any origin, for robots that lack them."""

    items: Annotated[tuple[RelayItem, ...], Bounds(length_max=ITEMS_MAX)]


@value
class PassOn:
    """
    Asks the receiver to pass an item of the sender on to the robots that need it (`Gatherer`).

    :param can_wait: whether the item only renews the previous one, or is a repeat.
    """

    item: RelayItem
    can_wait: bool


@value
class Gathered:
    """Like `Items`, from a robot that offers to pass on further items although it does not lead."""

    items: Annotated[tuple[RelayItem, ...], Bounds(length_max=ITEMS_MAX)]


# (robot, incarnation, sequence)
VectorEntry = tuple[str, Incarnation, int]


@value
class Vector:
    """
    The newest version from each robot that the sender knows for a topic.

    A receiver with a newer item sends it; one that lacks an item responds with its own vector.
    """

    topic: str
    entries: Annotated[tuple[VectorEntry, ...], Bounds(length_max=ROBOTS_MAX)]


# (partner index, sender's session on this link, partner's boot and session as known to the sender,
# cumulative flow to the partner in this session mod 2^64)
Share = tuple[
    RobotIndex,
    int,
    Incarnation,
    int,
    Annotated[tuple[Annotated[int, SIGNED], ...], Bounds(length_max=WIDTH_MAX)],
]


@value
class Shares:
    """
    A robot's cumulative flows to some of its averaging partners (averaging.py).

    :param roster: as in `Hello`.
    :param incarnation: boot of the sender.
    :param sequence: message number within this boot and topic, from 1.
    :param root: the root as known to the sender, with its newest heartbeat.
    :param epoch: window of the root's time that `oldest_us` refers to.
    :param oldest_us: age of the oldest input known to the sender in this window; -1 if there is
        none. If there is one, a receiver that is not yet averaging joins in.
    """

    topic: str
    roster: int
    incarnation: Incarnation
    sequence: int
    root: RelayedHeartbeat
    epoch: int
    oldest_us: Annotated[int, Bounds(minimum=-1, maximum=AGE_US_MAX)]
    shares: Annotated[tuple[Share, ...], Bounds(length_max=SHARES_MAX)]


@value
class Estimate:
    """
    A robot's estimate of the labels' log-likelihoods in the robust mode (robust.py).

    :param incarnation: boot of the sender.
    :param sequence: estimate number within this boot and topic, from 1.
    """

    topic: str
    incarnation: Incarnation
    sequence: int
    values: Annotated[tuple[Annotated[float, _VALUE], ...], Bounds(length_max=WIDTH_MAX)]


RelayMessage = Hello | Items | Vector
Message = RelayMessage | Shares | Estimate
MESSAGE_TYPES = (Hello, Items, Vector, Shares, Estimate)
