"""Acknowledgements in the Python clients."""

from __future__ import annotations

from dataclasses import dataclass

from swarm_consensus.core.client.given import checked_text
from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.twins import Twin, awaited
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.answers import Outcome
from swarm_consensus.core.ros.patches.polling_future import PollingFuture
from swarm_consensus.srv import AcknowledgeFinding


@dataclass(frozen=True, slots=True)
class FindingOutcome(Outcome):
    """Result of `acknowledge`."""

    status: Status
    reason: str


class FindingMethods(ClientMethods):
    """`SwarmClient` methods for findings."""

    def acknowledge(
        self, code: str, *, event: int = 0, timeout: float = 2.0, request_id: str = ''
    ) -> PollingFuture[FindingOutcome]:
        """
        Acknowledge a finding about past events on all robots; a later event raises it again.

        :param code: the finding's code, such as `mission-failed`.
        :param event: its `event`, so that only what was seen is acknowledged; 0 for all so far.
        :raises ValueError: `event` is out of range.
        """
        if not 0 <= event < 2**63:
            raise ValueError(f'event is {event}, give 0 or the event of the finding')
        request_id = self._connection.request_id(request_id)
        return self._connection.change(
            AcknowledgeFinding,
            'acknowledge_finding',
            AcknowledgeFinding.Request(code=checked_text(code), event=event, request_id=request_id),
            FindingOutcome,
            timeout,
        )


class AsyncioFindingMethods(Twin):
    """`FindingMethods` for asyncio programs."""

    acknowledge = awaited(FindingMethods.acknowledge)
