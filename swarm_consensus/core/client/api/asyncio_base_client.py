"""`BaseClient` for asyncio programs."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
import os
import sys
import threading
from typing import Self
import uuid

from swarm_consensus.core.base.requester import as_requester, checked_requester
from swarm_consensus.core.client.api.administration import AsyncioAdministrationMethods
from swarm_consensus.core.client.api.base_client import BaseClient
from swarm_consensus.core.client.api.decisions import AsyncioDecisionMethods
from swarm_consensus.core.client.asyncio_bridge import Bridge
from swarm_consensus.core.client.attributes import with_feature_attributes
from swarm_consensus.core.client.calls import DISCOVERY_TIMEOUT_S
from swarm_consensus.core.ros.patches.polling_future import PollingFuture


@with_feature_attributes
class AsyncioBaseClient(AsyncioDecisionMethods, AsyncioAdministrationMethods):
    """Base class of `AsyncioSwarmClient`, which describes the arguments."""

    def __init__(
        self,
        robot: str | Sequence[str] = '',
        *,
        namespace: str = '',
        discovery_timeout: float = DISCOVERY_TIMEOUT_S,
        node_name: str = '',
        ros_arguments: Sequence[str] = (),
        requester: str = '',
    ) -> None:
        if bool(robot) == bool(namespace):
            raise ValueError('give either robot or namespace')
        program = os.path.basename(sys.argv[0]) if sys.argv else ''
        requester = checked_requester(requester or as_requester(node_name or program or 'python'))
        bridge = Bridge(
            node_name or f'swarm_client_{uuid.uuid4().hex[:8]}',
            ros_arguments,
            lambda node: BaseClient(
                node,
                robot=robot,
                namespace=namespace,
                discovery_timeout=discovery_timeout,
                requester=requester,
            ),
        )
        super().__init__(bridge, lambda client: client)

    @property
    def is_open(self) -> bool:
        """Whether calls are accepted: the client is entered, not closed, and has not failed."""
        return self._bridge.is_open

    async def __aenter__(self) -> Self:
        await self._bridge.open()
        loop = asyncio.get_running_loop()
        thread = threading.get_ident()

        def find(client: BaseClient) -> PollingFuture[BaseClient]:
            client._connection.channels.use_loop(loop, thread)
            return client.wait_until_found()

        try:
            await self._bridge.ask(find)
        except BaseException:
            await self.close()
            raise
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Abort pending calls and stop the thread; idempotent."""
        await self._bridge.close()
