"""The message by which the leader tells learners what its table says (docs/wire.md)."""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.answers.support import SUPPORTS_MAX
from swarm_consensus.core.decide.fusion.shortlist import Shortlist
from swarm_consensus.core.decide.values.estimates import MAGNITUDE_MAX, QUANTITIES_MAX

# A report should fit into one packet.
REASON_CHARACTERS_MAX = 512


@value
class ReportedDrift:
    """A `Drift`, with the age of its measurements at the time of the report."""

    speed_per_s: Annotated[float, Bounds(minimum=0, maximum=MAGNITUDE_MAX)]
    age_us: int


@value
class ReportedSupport:
    """A `Support`, with the age of its oldest belief at the time of the report."""

    label: str
    is_firm: bool
    confidence: Annotated[float, Bounds(minimum=0, maximum=1)]
    age_us: int
    drifts: Annotated[tuple[ReportedDrift, ...], Bounds(length_max=QUANTITIES_MAX)] = ()


@value
class ReportedObjection:
    """An `Objection`, with the time until it is due; 0 if the answer is withdrawn."""

    choice: str
    delay_us: int
    reason: Annotated[str, Bounds(length_max=REASON_CHARACTERS_MAX)]


@value
class SupportReport:
    """
    The leader's evidence on one committed subject.

    :param supports: the support for the recent labels, the newest last.
    :param shortlist: the top labels; None if the subject is closed, or its rule is no pool.
    :param objection: None unless the evidence is against the decision.
    """

    subject: str
    labels_hash: int
    supports: Annotated[tuple[ReportedSupport, ...], Bounds(length_max=SUPPORTS_MAX)]
    shortlist: Shortlist | None
    objection: ReportedObjection | None = None
