"""
The messages between a station and a robot (docs/wire.md, "Calls").

Times are microseconds of a monotonic clock. A side only compares times of its own clock.
"""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.calls import REASON_CHARACTERS_MAX
from swarm_consensus.core.base.values import value
from swarm_consensus.core.radio.pieces import BatchPiece, PieceAck

_Reason = Annotated[str, Bounds(length_max=REASON_CHARACTERS_MAX)]


@value
class SessionRequest:
    """
    A station's request for a session. It changes nothing at the robot.

    :param token: random number that names the session; the station never uses it again.
    :param clock_us: the station's clock.
    """

    token: int
    clock_us: int


@value
class SessionOffer:
    """
    A robot's answer to a `SessionRequest`.

    :param boot: random number of the robot's boot.
    :param clock_us: the robot's clock.
    :param echo_us: `clock_us` of the request.
    """

    token: int
    boot: int
    clock_us: int
    echo_us: int


@value
class SessionData:
    """
    Data of a session, in either direction; without `ack` and `piece` it is a keep-alive.

    :param boot: `boot` of the offer.
    :param offered_us: `clock_us` of the offer.
    :param clock_us: the sender's clock.
    :param echo_us: the newest `clock_us` that the sender has received.
    :param urgent: the lane of `ack` and `piece`.
    """

    token: int
    boot: int
    offered_us: int
    clock_us: int
    echo_us: int
    urgent: bool = True
    ack: PieceAck | None = None
    piece: BatchPiece | None = None


@value
class SessionEnd:
    """The sender has ended or refused a session."""

    token: int
    reason: _Reason


@value
class KeyRejected:
    """
    A robot's answer to a station's frame that has no valid signature.

    :param nonce: the low 63 bits of the nonce in that frame's header.
    """

    nonce: int
    reason: _Reason
