"""Runtime inputs and outputs for subjects: beliefs, proposals and reads."""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.bounds import SIGNED, Uint32
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Decision, RoundView, Status
from swarm_consensus.core.loop.values.feature_values import FeatureInput, FeatureOutput


@value
class BeliefUnreadable(FeatureInput):
    """A message on the belief topic that could not be decoded."""


@value
class InferenceUpdate(FeatureInput):
    """
    Status of a local inference_node.

    :param problem: short reason why the node publishes no beliefs, with details after a colon; ''
        if there is no problem.
    :param idle: why a sound sensor has nothing to measure, as a ranger with nothing in range.
    """

    subject: str
    problem: str
    idle: str = ''


@value
class BeliefsRefused(FeatureInput):
    """Number of beliefs dropped because the runtime's input queue was full."""

    count: int


@value
class BeliefSeen(FeatureInput):
    """
    A belief from this robot's own inference.

    :param labels_hash: hash of the labels; 0 if the sender relies on the subject's labels.
    :param log_likelihood: natural log-likelihood of each label. A measurement has its
        `numbers_hash` and `measurement_row` in these two fields (core/decide/values/estimates.py).
    :param age_ns: time since the sensor captured the data.
    :param cells: as in `RobotEvidence`.
    """

    subject: str
    labels_hash: int
    log_likelihood: tuple[float, ...]
    age_ns: int
    cells: bytes = b''


@value
class ProposeRequest(FeatureInput):
    """Local request to commit a value; the response carries the same `key`."""

    key: int
    subject: str
    choice: str
    value: bytes
    expected_revision: Annotated[int, SIGNED]
    request_id: str
    timeout_ns: int


@value
class DecisionReadRequest(FeatureInput):
    """Local request to read one subject, or the log if `subject` is empty."""

    key: int
    subject: str
    from_index: int
    count_max: Uint32
    linearizable: bool
    timeout_ns: int

    def refused_without_log(self, reason: str) -> DecisionReadResponse | None:
        """Refuse a linearizable read; any other is served from the local state."""
        return failed_read(self.key, Status.REFUSED, reason) if self.linearizable else None


@value
class DecideRequest(FeatureInput):
    """Local request to wait for the decision on a subject."""

    key: int
    subject: str
    revision_min: int
    timeout_ns: int


@value
class DecideCancelled(FeatureInput):
    """Cancellation of a DecideRequest; it has no response."""

    key: int


SubjectInput = (
    BeliefUnreadable
    | InferenceUpdate
    | BeliefsRefused
    | BeliefSeen
    | ProposeRequest
    | DecisionReadRequest
    | DecideRequest
    | DecideCancelled
)


@value
class DecisionMade(FeatureOutput):
    """A decision to publish, or the reason why there is none."""

    decision: Decision


@value
class DecisionRepeated(DecisionMade):
    """A decision of the level AGREED from before this boot, which is still in force."""


@value
class DecisionUpdated(DecisionMade):
    """A published revision with newer numbers (`LiveEstimates`); it is no event to record."""


@value
class DecisionsRestored(FeatureOutput):
    """The newest decisions in force in the snapshot that the robot started from, in log order."""

    decisions: tuple[Decision, ...]


@value
class ProposeResponse(FeatureOutput):
    """Response to a ProposeRequest; always sent."""

    key: int
    decision: Decision


@value
class DecisionReadResponse(FeatureOutput):
    """
    Response to a DecisionReadRequest; always sent.

    :param history_from: first log index from which the decision history is complete; 0 if it was
        not read.
    """

    key: int
    status: Status
    reason: str
    applied_index: int
    applied_digest: str
    decisions: tuple[Decision, ...]
    history_from: int = 0


def failed_read(key: int, status: Status, reason: str) -> DecisionReadResponse:
    """Return the response to a read that has no result."""
    return DecisionReadResponse(
        key, status, reason, applied_index=0, applied_digest='', decisions=()
    )


@value
class StampedProposal:
    """The response to a proposal on the local channel, with the time on the robot's ROS clock."""

    response: ProposeResponse
    stamp_ns: int


@value
class StampedReading:
    """The response to a read on the local channel, with the time on the robot's ROS clock."""

    response: DecisionReadResponse
    stamp_ns: int


@value
class DecideResponse(FeatureOutput):
    """Response to a DecideRequest; always sent unless the request was cancelled."""

    key: int
    decision: Decision


@value
class DecideProgress(FeatureOutput):
    """Notification that the evidence for a pending DecideRequest has changed."""

    key: int
    view: RoundView
    has_quorum: bool
