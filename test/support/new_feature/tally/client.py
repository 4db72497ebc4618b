"""The tally in the Python clients: `client.tally`."""

from __future__ import annotations

from dataclasses import dataclass

from swarm_consensus.core.client.attempts import Resend
from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.twins import Twin, awaited
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.answers import Outcome
from swarm_consensus.core.ros.patches.polling_future import PollingFuture
from swarm_consensus.srv import SharedChange


@dataclass(frozen=True, slots=True)
class TallyChange(Outcome):
    """Result of `add`; `reason` states the total, or why the addition failed."""

    status: Status
    reason: str


class TallyMethods(ClientMethods):
    """Methods for the tally."""

    def add(self, amount: int = 1, *, timeout: float = 5.0) -> PollingFuture[TallyChange]:
        """
        Add to the tally.

        :param timeout: seconds until the status becomes UNKNOWN.
        """
        return self._connection.ask(
            SharedChange,
            'add_to_tally',
            SharedChange.Request(amount=amount, request_id=self._connection.request_id()),
            convert=lambda response: TallyChange(Status(response.status), response.reason),
            otherwise=lambda why: TallyChange(Status.UNKNOWN, why),
            timeout=timeout,
            retry=Resend.ANY_ROBOT,
        )


class AsyncioTallyMethods(Twin):
    """`TallyMethods` for asyncio programs."""

    add = awaited(TallyMethods.add)
