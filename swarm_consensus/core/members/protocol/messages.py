"""
Messages of the membership protocol.

A *claim* describes a robot's state. Claims about one robot are ordered by incarnation (its boot),
then by that boot's number of refutations, then by state; the greatest wins. The order and
duplication of claims are therefore irrelevant (SWIM, 4.2).
"""

from __future__ import annotations

from enum import IntEnum
from typing import Annotated

from swarm_consensus.core.base.bounds import UNSIGNED_64, Bounds
from swarm_consensus.core.base.values import value

# A robot refutes at most once per round trip, so this limit is never reached in practice.
REFUTATIONS_MAX = 2**32 - 1
AGE_S_MAX = 2**31 - 1
CLAIMS_MAX = 64
TARGETS_MAX = 32

_NUMBER = Bounds(maximum=2**63 - 1)


class MemberState(IntEnum):
    """
    Claimed state of a robot; the values are on the wire, and higher ones take precedence.

    LEFT overrides DEAD because it comes from the robot itself and may arrive late.
    """

    ALIVE = 1
    SUSPECT = 2
    DEAD = 3
    LEFT = 4

    @property
    def is_member(self) -> bool:
        """Whether the robot is a member: a suspect is one until it is declared dead."""
        return self <= MemberState.SUSPECT


@value
class Claim:
    """
    A claim about a robot's state.

    :param incarnation: incarnation of the robot's boot.
    :param refutations: number of refutations in this boot; only the robot itself increments it.
    :param accuser: for SUSPECT and DEAD, the robot that could not reach it; otherwise ''.
    :param age_s: time spent as DEAD or LEFT in seconds, rounded up, so that all robots forget it at
        about the same time.
    """

    robot: str
    incarnation: Annotated[int, UNSIGNED_64]
    refutations: Annotated[int, Bounds(maximum=REFUTATIONS_MAX)]
    state: MemberState
    accuser: str = ''
    age_s: Annotated[int, Bounds(maximum=AGE_S_MAX)] = 0

    @property
    def version(self) -> tuple[int, int]:
        """The version, which only the robot itself increases."""
        return self.incarnation, self.refutations

    @property
    def precedence(self) -> tuple[int, int, int]:
        """Precedence key; the greatest claim about a robot wins."""
        return self.incarnation, self.refutations, self.state


@value
class Ping:
    """Request for an `Ack` with the same number."""

    number: Annotated[int, _NUMBER]


@value
class Ack:
    """
    Confirmation that the sender, or a robot it was asked to ping, is alive.

    :param number: number of the Ping or PingRequest.
    """

    number: Annotated[int, _NUMBER]
    robot: str


@value
class PingRequest:
    """Request to ping robots that did not answer the sender (SWIM, 3.1: ping-req)."""

    number: Annotated[int, _NUMBER]
    robots: Annotated[tuple[str, ...], Bounds(length_max=TARGETS_MAX)]


@value
class Nack:
    """
    Report that the robots did not answer the helper either.

    It shows the requester that its own connectivity works (Lifeguard, IV.A).
    """

    number: Annotated[int, _NUMBER]
    robots: Annotated[tuple[str, ...], Bounds(length_max=TARGETS_MAX)]


@value
class MemberGossip:
    """Updates for all robots, or for an accused robot so that it can refute them."""

    claims: Annotated[tuple[Claim, ...], Bounds(length_max=CLAIMS_MAX)]


@value
class Digest:
    """
    Request to compare membership state.

    :param digest: hash of all claims of the sender.
    """

    digest: Annotated[int, UNSIGNED_64]


@value
class Roll:
    """
    The sender's claims about robots with `after` < name <= `until`.

    :param until: inclusive upper bound; '' for no bound.
    :param reply: whether the receiver must respond with its newer claims. If False, the page holds
        only claims that the receiver lacks.
    """

    after: str
    until: str
    claims: Annotated[tuple[Claim, ...], Bounds(length_max=CLAIMS_MAX)]
    reply: bool


Message = Ping | Ack | PingRequest | Nack | MemberGossip | Digest | Roll
MESSAGE_TYPES = (Ping, Ack, PingRequest, Nack, MemberGossip, Digest, Roll)
