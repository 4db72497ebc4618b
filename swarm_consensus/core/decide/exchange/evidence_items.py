"""
Evidence as an item of the relay: its wire form and its signature.

If the swarm has keys, a robot signs its evidence separately from the frame, so relays can neither
modify nor forge it. They can only misreport the transit time; the age at which it left its origin
is signed.
"""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.decide.fusion.summary import BeliefBounds, BeliefSummary, summary_bounds
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.protocol.messages import RelayItem
from swarm_consensus.core.decide.values.rule_names import POOLS
from swarm_consensus.core.decide.values.types import RobotEvidence
from swarm_consensus.core.decide.values.zones import CELLS_MAX
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.radio.wire.codec import Codec


@value
class Evidence:
    """
    Body of an item about a subject; the fields are as in `RobotEvidence`.

    :param age_us: age of the evidence when it left its origin.
    """

    labels_hash: int
    log_likelihood: tuple[float, ...]
    weight: float
    age_us: int


@value
class SummaryEvidence:
    """Like `Evidence`, with a summary of the log-likelihoods."""

    labels_hash: int
    summary: BeliefSummary
    weight: float
    age_us: int


@value
class ZoneEvidence:
    """Like `Evidence`, with the cells of a zone in place of the log-likelihoods."""

    labels_hash: int
    cells: Annotated[bytes, Bounds(length_max=CELLS_MAX)]
    weight: float
    age_us: int


_Body = Evidence | SummaryEvidence | ZoneEvidence
# Number 2 is the body `Hearing` of robust_fusion.py.
BODIES: Codec[_Body] = Codec({1: Evidence, 3: SummaryEvidence, 4: ZoneEvidence})


def item_of(evidence: RobotEvidence, summary: BeliefSummary | None = None) -> RelayItem:
    """Convert evidence to a relay item, which carries only the summary if there is one."""
    labels_hash = evidence.labels_hash
    weight = evidence.weight
    body: _Body
    if evidence.cells:
        body = ZoneEvidence(labels_hash, evidence.cells, weight, evidence.age_us)
    elif summary is None:
        body = Evidence(labels_hash, evidence.log_likelihood, weight, evidence.age_us)
    else:
        body = SummaryEvidence(labels_hash, summary, weight, evidence.age_us)
    return RelayItem(
        evidence.robot,
        evidence.incarnation,
        evidence.sequence,
        evidence.subject,
        BODIES.encode(body),
    )


def table_row_of(
    summary: BeliefSummary, policy: Policy
) -> tuple[tuple[float, ...], BeliefBounds | None]:
    """
    Return the log-likelihoods that a table holds for a summary, and its bounds for a pool.

    An invalid summary has no log-likelihoods, so the table rejects it.
    """
    bounds = summary_bounds(summary, len(policy.labels))
    if bounds is None:
        return (), None
    if policy.fusion in POOLS:
        return bounds.estimate(), bounds
    return bounds.cautious_estimate(), None


class ItemSigner:
    """Signs this robot's items, and verifies those of its peers."""

    def __init__(self, core: Core) -> None:
        self._robot = core.config.robot
        self._incarnation = core.boot.incarnation
        self._verifier = core.credentials.verifier
        self._swarm = core.boot.swarm
        self._signer = core.credentials.signer
        self._sequence = 0

    def sign(self, item: RelayItem) -> RelayItem:
        """Return an item of this robot with its signature, if the swarm has keys."""
        if self._signer is None:
            return item
        return replace(item, signature=self._signer.sign_item(self._swarm, item))

    def next_feature_item(self, topic: str, body: bytes) -> RelayItem:
        """Return a feature's data as a signed item, with the next sequence number of this boot."""
        self._sequence += 1
        return self.sign(RelayItem(self._robot, self._incarnation, self._sequence, topic, body))

    def verify(self, item: RelayItem) -> bool:
        """Return whether an item has the signature of its origin, or needs none."""
        return self._verifier is None or self._verifier.verify_item(self._swarm, item)
