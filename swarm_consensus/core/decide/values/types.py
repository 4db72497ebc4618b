"""Value types shared by evidence, policies, the log and user code."""

from __future__ import annotations

from enum import Enum, IntEnum
from typing import Annotated

from swarm_consensus.core.base.bounds import SIGNED
from swarm_consensus.core.base.values import replace, value

ANY_REVISION = -1
SUBJECT_CHARACTERS_MAX = 256
WEIGHT_MAX = 1_000.0


class Level(IntEnum):
    """Consistency level of a decision; the values match msg/Decision.msg."""

    FUSED = 1
    AGREED = 2
    COMMITTED = 3


class Gossip(Enum):
    """Gossip mode for evidence; the values match swarm.yaml."""

    EXACT = 'exact'
    AVERAGING = 'averaging'
    ROBUST = 'robust'


class Status(IntEnum):
    """Status of a decision; the values match msg/Decision.msg."""

    DECIDED = 1
    LOW_CONFIDENCE = 2
    UNDECIDED = 3
    NO_QUORUM = 4
    REFUSED = 5
    UNKNOWN = 6
    NOT_ROBUST = 7

    @property
    def answered(self) -> bool:
        """Return whether a decision with this status contains an answer."""
        return self in (Status.DECIDED, Status.LOW_CONFIDENCE)


@value
class RobotEvidence:
    """
    One robot's latest evidence on one subject, as sent between robots.

    For each robot and subject, the contribution with the larger (incarnation, sequence) wins
    regardless of arrival order, so evidence is never counted twice.

    :param labels_hash: hash of the ordered labels; contributions with different labels are not
        mixed.
    :param log_likelihood: natural-log likelihood of each label.
    :param weight: exponent of this robot's evidence in the pool, > 0.
    :param age_us: age of the sensor data at send time. Using an age instead of a timestamp means
        that clocks need not be synchronized.
    :param cells: the evidence on a zone (zones.py), of which `log_likelihood` is a summary.
    """

    robot: str
    incarnation: int
    sequence: int
    subject: str
    labels_hash: int
    log_likelihood: tuple[float, ...]
    weight: float
    age_us: int
    cells: bytes = b''


class EvidenceResult(Enum):
    """Result of submitting a piece of evidence."""

    ACCEPTED = 'accepted'
    OLD = 'older than what this robot already gave'
    STALE = 'older than evidence_age_max'
    CLOSED = 'from before a proposal or a change of the labels'
    DECIDED = 'the subject is decided for good'
    AGREED = 'at the level agreed, this evidence counts only in a ballot'
    NO_POLICY = 'no subject of this name in swarm.yaml'
    WRONG_LABELS = 'labels differ from those of the subject'
    BAD_VALUES = 'log-likelihoods or weight out of range'
    FULL = 'too many open subjects'


@value
class Verdict:
    """
    Result of the evidence on one robot once the policy is met or its deadline passes.

    :param robots: number of contributing robots.
    :param oldest_ns: age of the oldest evidence.
    :param spread: disagreement between the robots (fusion/rules.py).
    :param reason: explanation if the result is not guaranteed, or if the robots disagree.
    """

    status: Status
    choice: str
    confidence: float
    voters: tuple[str, ...]
    robots: int = 0
    oldest_ns: int = 0
    spread: float = 0.0
    reason: str = ''


@value
class Command:
    """
    Log command that decides a choice for a subject.

    :param request_id: each ID is applied once, even if the log contains duplicates
        (core/log/state/sessions.py).
    :param expected_revision: apply only if the subject has this revision; ANY_REVISION skips the
        check.
    :param elapsed_us: time from the first evidence to the proposal, measured by the proposer.
    :param acked: as in core.log.state.sessions.Sessions.admit.
    :param base_index: as in core.log.state.sessions.Sessions.admit.
    """

    request_id: str
    proposer: str
    subject: str
    expected_revision: Annotated[int, SIGNED]
    status: Status
    choice: str
    value: bytes
    confidence: float
    voters: tuple[str, ...]
    elapsed_us: int
    acked: int = 0
    base_index: int = 0


@value
class Decision:
    """
    An answer with its level, status and supporting robots (msg/Decision.msg).

    :param latency_s: time from the first evidence or proposal until this robot knew the answer.
    :param robots: number of contributing robots.
    :param oldest_age_s: age of the oldest belief in the evidence that last supported the decision,
        at the time of this answer; -1 if this robot does not know, and for proposed values.
    :param spread: disagreement between the robots, 0..1 (fusion/rules.py); -1 (unknown) except at
        level FUSED.
    """

    subject: str
    revision: int
    choice: str
    value: bytes
    confidence: float
    level: Level
    status: Status
    index: int
    term: int
    proposer: str
    voters: tuple[str, ...]
    latency_s: float
    reason: str
    robots: int = 0
    oldest_age_s: float = -1.0
    spread: float = -1.0

    @property
    def expired(self) -> bool:
        """Return whether this answer withdraws a decision that evidence no longer supports."""
        is_withdrawn = self.status is Status.UNDECIDED and not self.choice and not self.value
        return is_withdrawn and self.revision > 0


def is_proposed(decision: Decision) -> bool:
    """Return whether a decision is a value that a program proposed, not a result of evidence."""
    if decision.level is Level.AGREED:
        return bool(decision.proposer)
    return decision.level is Level.COMMITTED and not decision.voters


def no_answer(subject: str, level: Level, status: Status, reason: str) -> Decision:
    """Return a decision with a status and a reason but no answer."""
    return Decision(
        subject,
        revision=0,
        choice='',
        value=b'',
        confidence=0.0,
        level=level,
        status=status,
        index=0,
        term=0,
        proposer='',
        voters=(),
        latency_s=0.0,
        reason=reason,
    )


def withdrawn(decision: Decision, reason: str, age_s: float) -> Decision:
    """Return the answer without a choice that takes the place of an expired decision."""
    return replace(
        no_answer(decision.subject, decision.level, Status.UNDECIDED, reason),
        revision=decision.revision,
        index=decision.index,
        term=decision.term,
        proposer=decision.proposer,
        oldest_age_s=age_s,
    )


@value
class RoundView:
    """Current fusion result of an open subject, whether or not it meets the policy."""

    robots: tuple[str, ...]
    leading: str
    confidence: float


@value
class Vote:
    """
    The evidence of one robot in a decision.

    :param log_likelihood: natural log-likelihood of each label.
    """

    robot: str
    log_likelihood: tuple[float, ...]
    weight: float
