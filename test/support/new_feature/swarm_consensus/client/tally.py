"""The tally, as `tally` of a client."""

from __future__ import annotations

from std_srvs.srv import SetBool

from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.polling_future import PollingFuture
from swarm_consensus.core.client.twins import Twin, awaited


class Tally(ClientMethods):
    """What a client can do with the tally."""

    def add(self, *, timeout: float = 5.0) -> PollingFuture[str]:
        """Add one; returns the number, or why there is none."""
        return self._connection.ask(
            SetBool,
            'tally',
            SetBool.Request(data=True),
            convert=lambda response: str(response.message),
            otherwise=str,
            timeout=timeout,
        )


class AsyncioTally(Twin):
    """`Tally` for asyncio programs."""

    add = awaited(Tally.add)
