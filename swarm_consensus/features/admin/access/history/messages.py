"""A signed change of keys, and the peer message that spreads changes (docs/wire.md)."""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.bounds import SIGNED, Bounds
from swarm_consensus.core.base.values import value

NUMBER_MAX = 999_999_999
# Limits of a KeyNews.
CHANGES_MAX = 256
ASKED_MAX = 16

_Count = Annotated[int, Bounds(maximum=NUMBER_MAX)]
_Bytes32 = Annotated[bytes, Bounds(length_max=32)]


@value
class KeyringChange:
    """
    Admits a key, revokes one, or does both to replace it.

    :param number: position in the history, from 1.
    :param previous: digest of the change before it; empty for the first.
    :param name: the robot or station concerned.
    :param key: its new public key, or empty; `role` is the role of that key.
    :param revoked: the public key to revoke, or empty.
    :param author: the member that signed the change.
    """

    number: _Count
    previous: _Bytes32
    name: str
    key: _Bytes32
    role: str
    revoked: _Bytes32
    author: str
    signature: Annotated[bytes, Bounds(length_max=64)] = b''


@value
class KeyNews:
    """
    The state of the sender's history.

    :param count: number of changes; `head` is the digest of the last one.
    :param asked: robots that have not confirmed `count`; each answers with its own KeyNews.
    :param changes: changes that they may lack, in order.
    """

    count: _Count
    head: _Bytes32
    asked: Annotated[tuple[str, ...], Bounds(length_max=ASKED_MAX)] = ()
    changes: Annotated[tuple[KeyringChange, ...], Bounds(length_max=CHANGES_MAX)] = ()


@value
class KeyringStatus:
    """
    What a robot has said about its history.

    :param count: number of its changes; -1 if it has not answered in this boot.
    :param differs: whether its changes differ from those of the reporting robot.
    """

    robot: str
    count: Annotated[int, SIGNED] = -1
    differs: bool = False
