"""The evidence in the built-in streams, which is stored as JSON (docs/event-log.md)."""

from __future__ import annotations

from collections.abc import Iterable
import math

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.estimates import Quantity
from swarm_consensus.core.decide.values.types import Gossip, Level, Status

# An object is recorded again when its probability has changed by this much.
PROBABILITY_STEP = 0.05


@value
class MeasuredNumber:
    """One number of a robot's measurement, with the standard deviation of its error."""

    name: str
    value: float
    deviation: float


def measurement_text(numbers: Iterable[MeasuredNumber]) -> str:
    """Return a text such as `x=1.204 (sd 0.02)`, which cannot be mistaken for an interval."""
    return ', '.join(
        f'{number.name}={number.value:.{_decimals(number.deviation)}f} (sd {number.deviation:.3g})'
        for number in numbers
    )


def _decimals(deviation: float) -> int:
    """Return the decimals that show two digits of a deviation."""
    return max(0, 1 - math.floor(math.log10(deviation))) if 0.0 < deviation < math.inf else 0


@value
class VoteRecord:
    """One robot's belief: probabilities by label, highest first; or else its measurement."""

    robot: str
    weight: float
    probabilities: dict[str, float]
    measured: tuple[MeasuredNumber, ...] = ()


@value
class PolicyRecord:
    """The policy of a subject on the robot that wrote the record, as in `Policy`; times in s."""

    fusion: str
    confidence: float
    quorum: int
    deadline: float
    gossip: Gossip
    half_life: float
    correlation: float = 0.0
    numbers: tuple[Quantity, ...] = ()


@value
class EvidenceRecord:
    """
    A decision as in msg/Decision.msg, and its evidence as in `EvidenceNotification`.

    :param robot: robot that wrote the record.
    :param policy: None in old stored records, which also lack the next two fields.
    :param missing: the first robots of swarm.yaml that are not among the voters.
    :param missing_count: the number of such robots, including those that are not named.
    :param summarized: whether votes may come from summaries of the beliefs.
    :param returned: whether the votes have put the decision in force again after an expiry.
    """

    subject: str
    revision: int
    choice: str
    confidence: float
    level: Level
    status: Status
    index: int
    proposer: str
    voters: tuple[str, ...]
    robots: int
    reason: str
    robot: str = ''
    votes: tuple[VoteRecord, ...] = ()
    exact: bool = False
    policy: PolicyRecord | None = None
    missing: tuple[str, ...] = ()
    missing_count: int = 0
    summarized: bool = False
    returned: bool = False
