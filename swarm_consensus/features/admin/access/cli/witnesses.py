"""Asks other members than the connected robot which changes of keys they hold."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any

from diagnostic_msgs.msg import DiagnosticArray

from swarm_consensus.core.client.attempts import Resend
from swarm_consensus.core.client.connection import RobotConnection
from swarm_consensus.core.client.watches import Watch
from swarm_consensus.core.log.raft.quorum import majority
from swarm_consensus.core.loop.values.client_errors import RobotNotFoundError
from swarm_consensus.core.ros.patches.polling_future import PollingFuture
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.features.admin.access.history.changes import is_attested_by
from swarm_consensus.features.admin.access.history.key_history import KeyHistory
from swarm_consensus.features.admin.access.messages import ATTESTATION, announcement_label
from swarm_consensus.srv import Range

if TYPE_CHECKING:
    from swarm_consensus.core.client.api.asyncio_base_client import AsyncioBaseClient


async def attesting_robots(
    client: AsyncioBaseClient, swarm: Swarm, history: KeyHistory, timeout: float
) -> list[str]:
    """
    Return the robots of swarm.yaml that sign the head of a history; a majority ends the wait.

    Only the keys of the files count, since an unverified history must not choose its witnesses.
    """

    async def attests(robot: str, namespace: str) -> str:
        try:
            signature = await client._bridge.ask(
                partial(_ask_attestation, namespace, history.count, timeout)
            )
        except RobotNotFoundError:
            return ''
        key = history.keyring.initial[robot].key
        valid = is_attested_by(swarm.name, history.head, signature, key)
        return robot if valid and key not in history.keyring.revoked else ''

    tasks = [asyncio.create_task(attests(each.name, each.namespace)) for each in swarm.robots]
    found: list[str] = []
    try:
        for task in asyncio.as_completed(tasks):
            if robot := await task:
                found.append(robot)
            if len(found) >= majority(len(tasks)):
                break
    finally:
        for each in tasks:
            each.cancel()
    return sorted(found)


def _ask_attestation(
    namespace: str, number: int, timeout: float, client: Any
) -> PollingFuture[bytes]:
    connection = RobotConnection(
        client.node, robot='', namespace=namespace, discovery_timeout=timeout
    )
    client._connection.add_watch(connection.close)
    return connection.ask(
        Range,
        'list_keys',
        Range.Request(key=ATTESTATION, after=str(number)),
        convert=lambda response: bytes(response.items[0].value) if response.items else b'',
        otherwise=lambda _: b'',
        timeout=timeout,
        retry=Resend.READ,
    )


async def watch_announcements(
    client: AsyncioBaseClient, head: bytes, announced: Callable[[list[str]], object]
) -> None:
    """
    Report the robots that the station has heard announce a change, until the client is closed.

    A station that has lost its key cannot call robots, but still receives their signed broadcasts.

    :param announced: called in the client's thread.
    """
    label = announcement_label(head)

    def received(message: DiagnosticArray) -> None:
        for status in message.status:
            if status.name.endswith(': station'):
                for pair in status.values:
                    if pair.key == label:
                        announced(pair.value.split())

    def subscribe(inner: Any) -> PollingFuture[Watch]:
        node, connection = inner.node, inner._connection
        made = node.create_subscription(
            DiagnosticArray, '/diagnostics', received, 100, callback_group=connection.group
        )
        future: PollingFuture[Watch] = PollingFuture(node)
        future.set_result(connection.add_watch(partial(node.destroy_subscription, made)))
        return future

    await client._bridge.ask(subscribe)
