"""What goes into a robot's runtime and comes out of it about who leads, votes and is there."""

from __future__ import annotations

from swarm_consensus.decision.types import Status
from swarm_consensus.protocols.gossip.swim.effects import News
from swarm_consensus.protocols.values import value
from swarm_consensus.runtime.feature_values import FeatureInput, FeatureOutput


@value
class TransferRequest(FeatureInput):
    """
    Somebody at this robot wishes that another robot leads.

    :param target: which; '' for the one that is most fit.
    """

    key: int
    target: str
    timeout_ns: int


@value
class VoterChangeRequest(FeatureInput):
    """Somebody at this robot wishes another membership; both lists are the whole of it."""

    key: int
    voters: tuple[str, ...]
    learners: tuple[str, ...]
    timeout_ns: int


@value
class TransferResponse(FeatureOutput):
    """
    The outcome of a TransferRequest; always follows.

    :param leader: who leads, as far as this robot knows; '' for nobody.
    """

    key: int
    status: Status
    reason: str
    leader: str


@value
class VoterChangeResponse(FeatureOutput):
    """
    The outcome of a VoterChangeRequest; always follows.

    :param voters: who votes, as far as this robot knows.
    :param learners: who holds the log without a vote.
    """

    key: int
    status: Status
    reason: str
    voters: tuple[str, ...]
    learners: tuple[str, ...]


@value
class MemberChanged(FeatureOutput):
    """
    Something has happened to a robot, as seen from here (msg/MemberEvent.msg).

    :param incarnation: of the boot that it has happened to.
    :param accuser: who did not reach it, where it is SUSPECTED or DIED.
    """

    news: News
    robot: str
    incarnation: int
    accuser: str
