"""Deterministic placement of stream copies, computed locally by each robot."""

from __future__ import annotations

from collections.abc import Iterable
from hashlib import blake2b

from swarm_consensus.core.base.values import value


@value
class ReplicationView:
    """
    One robot's view of the swarm.

    :param members: robots that may hold copies; () until the swarm is known.
    :param heard: other robots that are reachable.
    """

    members: tuple[str, ...] = ()
    heard: tuple[str, ...] = ()


def holders(writer: str, stream: str, copies: int, members: Iterable[str]) -> tuple[str, ...]:
    """
    Return the robots that must hold a stream, starting with its writer.

    Uses highest random weight hashing (Thaler and Ravishankar, 1998): when a robot leaves or joins,
    only the streams that it held or will hold move.

    :param members: members of the swarm, in any order.
    """
    robots = set(members)
    others = sorted(robots - {writer}, key=lambda robot: (_weight(writer, stream, robot), robot))
    return (*({writer} & robots), *others)[:copies]


def _weight(*names: str) -> bytes:
    return blake2b('\0'.join(names).encode(), digest_size=8).digest()
