"""Reads the image behind a robot's vote, for the dashboard and `swarm decide --why`."""

from __future__ import annotations

from contextlib import closing
import time

from swarm_consensus.core.base.values import value
from swarm_consensus.core.client.api.asyncio_base_client import AsyncioBaseClient
from swarm_consensus.core.client.connection import RobotConnection
from swarm_consensus.core.client.given import checked_text
from swarm_consensus.core.client.loops import Loop
from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.twins import Twin, awaited
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.client_errors import SwarmClientError
from swarm_consensus.core.ros.patches.polling_future import PollingFuture
from swarm_consensus.srv import ReadThumbnail

TIMEOUT_S = 3.0


class ThumbnailError(Exception):
    """There is no image; the message says why."""


@value
class ThumbnailRead:
    """The response of a robot; see srv/ReadThumbnail.srv."""

    status: Status
    reason: str
    clock: float = 0.0
    jpeg: bytes = b''
    lead: float = 0.0


@value
class ImageQuery:
    """
    A robot's vote in a record of evidence. Robots are given by their namespaces.

    :param recorder: the robot that wrote the record, at `recorded_s` on its own wall clock.
    """

    robot: str
    subject: str
    label: str
    recorder: str
    recorded_s: float


class Thumbnails(ClientMethods):
    """The thumbnails of all robots that a client can reach."""

    def read(self, query: ImageQuery) -> PollingFuture[ThumbnailRead]:
        """
        Return the image behind a vote.

        :raises ThumbnailError: when awaited, if a robot does not answer, refuses, or lacks it.
        """
        return self._run_coroutine(_read_image, query)

    def _connect(self, namespace: str) -> closing[RobotConnection]:
        node = self._connection.node
        return closing(
            RobotConnection(node, robot='', namespace=namespace, discovery_timeout=TIMEOUT_S)
        )


class AsyncioThumbnails(Twin):
    """`Thumbnails` for asyncio programs."""

    read = awaited(Thumbnails.read)


def thumbnails_of(swarm: AsyncioBaseClient) -> AsyncioThumbnails:
    """Return the thumbnails that a client can reach."""
    return AsyncioThumbnails(swarm._bridge, lambda client: Thumbnails(client._connection))


async def _read_image(thumbnails: Thumbnails, loop: Loop, query: ImageQuery) -> ThumbnailRead:
    request = ReadThumbnail.Request(
        subject=checked_text(query.subject), label=checked_text(query.label), time=query.recorded_s
    )
    with thumbnails._connect(query.robot) as robot:
        if query.robot != query.recorder:
            with thumbnails._connect(query.recorder) as recorder:
                request.time += await _clock_ahead_s(robot) - await _clock_ahead_s(recorder)
        found = await _call(robot, request)
    if not found.jpeg:
        raise ThumbnailError(found.reason)
    return found


async def _clock_ahead_s(robot: RobotConnection) -> float:
    return (await _call(robot, ReadThumbnail.Request())).clock - time.monotonic()


async def _call(robot: RobotConnection, request: ReadThumbnail.Request) -> ThumbnailRead:
    try:
        found = await robot.read(ReadThumbnail, 'read_thumbnail', request, ThumbnailRead, TIMEOUT_S)
    except SwarmClientError as error:
        raise ThumbnailError(str(error)) from None
    if found.status is not Status.DECIDED:
        raise ThumbnailError(found.reason)
    return found
