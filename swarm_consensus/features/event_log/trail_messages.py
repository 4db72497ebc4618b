"""Values that a robot sends to its event log so that decisions can be explained later."""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decisions.types import Decision
from swarm_consensus.core.runtime.feature_values import FeatureInput, FeatureOutput
from swarm_consensus.features.missions.protocol.events import Recorded


@value
class AuditRequest(FeatureInput):
    """Request from the event log to start reporting evidence and mission steps."""


@value
class Vote:
    """
    The evidence of one robot in a decision.

    :param log_likelihood: natural log-likelihood of each label.
    """

    robot: str
    log_likelihood: tuple[float, ...]
    weight: float


@value
class EvidenceNotification(FeatureOutput):
    """
    A decision with the voters' evidence as known to this robot.

    :param exact: whether the decision was made from exactly these votes. Otherwise another robot
        made it, possibly from older or newer votes.
    """

    decision: Decision
    labels: tuple[str, ...]
    votes: tuple[Vote, ...]
    exact: bool


@value
class StepsNotification(FeatureOutput):
    """
    New events in the history of a mission.

    :param serial: swarm-wide sequence number of the mission, since names can be reused.
    :param first: number of the first event within its run, starting at 1.
    """

    mission: str
    serial: int
    run: int
    first: int
    events: tuple[Recorded, ...]
