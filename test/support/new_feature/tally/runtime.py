"""The tally in a robot's loop; imported on the first request or peer message."""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.core.base.reasons import EXPIRED
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.log.proposals import OperationKind
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import Feature
from swarm_consensus.core.loop.values.events import Notice, Output
from swarm_consensus.core.radio.guard import Receipt
from swarm_consensus.features.tally.finding_kinds import AMOUNT_REFUSED
from swarm_consensus.features.tally.messages import TallyRequest, TallyResponse
from swarm_consensus.features.tally.protocol import (
    AddToTally,
    TallyAnnouncement,
    TallyOutcome,
    TallyStatus,
)
from swarm_consensus.features.tally.settings import TallySettings

ADDITION = OperationKind(
    command=lambda request_id, amount, acked, base: AddToTally(request_id, acked, base, amount),
    response=TallyResponse,
    outcome=TallyOutcome,
    done=TallyStatus.DONE,
    reasons={TallyStatus.SESSION_EXPIRED: EXPIRED},
)


class TallyFeature(Feature):
    """Proposes additions, and announces them to the other robots."""

    def __init__(self, core: Core) -> None:
        self._amount_max = core.config.of(TallySettings).amount_max
        self._proposals = core.proposals
        self._sender = core.sender
        self._last_refusal = ''

    def handle(self, request: TallyRequest, now_ns: int, outputs: list[Output]) -> None:
        """Propose an addition; `proposals` responds once it is applied, refused or timed out."""
        amount = request.operation
        refusal = ''
        if 1 <= amount <= self._amount_max:
            self._sender.offer(TallyAnnouncement(amount))
        else:
            refusal = f'the amount is {amount}, must be from 1 to {self._amount_max}'
        self._last_refusal = refusal
        self._proposals.request(ADDITION, request, now_ns, outputs, refusal)

    def receive(
        self,
        receipt: Receipt[object],
        message: TallyAnnouncement,
        now_ns: int,
        outputs: list[Output],
    ) -> None:
        """Log a peer's announcement."""
        outputs.append(Notice(f'{receipt.sender} adds {message.amount} to the tally'))

    def findings(self, now_ns: int) -> Iterator[Finding]:
        """Report a refused amount until the next valid one."""
        if self._last_refusal:
            yield AMOUNT_REFUSED.finding(self._last_refusal, 'add a valid amount')
