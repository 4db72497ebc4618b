"""Where users of a robot add to the tally."""

from __future__ import annotations

from swarm_consensus.core.base.reasons import EXPIRED
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decisions.types import Status
from swarm_consensus.core.runtime.core import Core
from swarm_consensus.core.runtime.events import Output
from swarm_consensus.core.runtime.feature_values import FeatureInput, FeatureOutput
from swarm_consensus.core.runtime.features import Feature
from swarm_consensus.core.runtime.proposals import OperationKind
from swarm_consensus.decision.tally import AddToTally, Tally, TallyOutcome, TallyStatus


@value
class TallyRequest(FeatureInput):
    """Somebody at this robot adds to the tally."""

    key: int
    operation: int
    request_id: str
    timeout_ns: int


@value
class TallyResponse(FeatureOutput):
    """The outcome of a TallyRequest; always follows."""

    key: int
    status: Status
    reason: str
    outcome: TallyOutcome | None = None


TALLY = OperationKind(
    lambda request_id, count, acked, base: AddToTally(request_id, acked, base, count),
    TallyResponse,
    TallyOutcome,
    TallyStatus.DONE,
    {TallyStatus.SESSION_EXPIRED: EXPIRED},
)


class TallyFeature(Feature):
    """The tally at one robot."""

    requests = (TallyRequest,)
    replicated = Tally

    def __init__(self, core: Core) -> None:
        self._proposals = core.proposals

    def handle(self, request: TallyRequest, now_ns: int, outputs: list[Output]) -> None:
        """Put an addition into the log."""
        self._proposals.request(TALLY, request, now_ns, outputs)
