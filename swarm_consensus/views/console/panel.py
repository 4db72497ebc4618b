"""
The interface between the dashboard's server and its panels.

A panel keeps its state in a class without ROS. Either `listen` or `hear` and `simulate` feed it,
on the source's thread. `collections` runs on a worker thread and the routes on the event loop, so
that state needs a lock, or is replaced as a whole.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Mapping
import logging
from typing import TYPE_CHECKING, Any, Protocol, TypeVar

from aiohttp import web

from swarm_consensus.client import AsyncioSwarmClient, SwarmClientError
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.features.stop.client import FleetMotion
from swarm_consensus.views.console.responses import refusal
from swarm_consensus.views.console.scene import SimulationScene
from swarm_consensus.views.console.work_record import ServedWorkRecord
from swarm_consensus.views.fleet_map.state import FleetMapOptions
from swarm_consensus.views.history.reader import EventLogError, EventLogReader
from swarm_consensus.views.live.access import Access
from swarm_consensus.views.live.client_pool import ClientPool
from swarm_consensus.views.text import NO_ROBOT
from swarm_consensus.views.values import SwarmView

if TYPE_CHECKING:
    from rclpy.node import Node

T = TypeVar('T')
# Items by ID, by name of the collection. An item is anything that msgspec encodes as JSON.
Collections = Mapping[str, Mapping[str, object]]

# Slows down attempts to guess the token.
WRONG_TOKEN_S = 0.5
# Time after which a stop response lists the robots that are not at rest.
STOP_S = 3.0
# The longest read of a stream, with the discovery of the robot's service.
REACH_S = 8.0
NO_EVENT_LOG = 'the in-process simulation keeps no event log'
IN_PROCESS = 'the in-process simulation takes no requests: run `swarm sim` with --ros or --gazebo'


class ViewSource(Protocol):
    """A live swarm (`Listener`) or an in-process simulation; any thread may call its methods."""

    def look(self) -> SwarmView:
        """Return the current snapshot."""

    def namespace_of(self, robot: str) -> str:
        """Return the ROS namespace of a robot, or '' if it has none."""


class PanelContext:
    """
    The services that all panels share.

    :param in_process: whether the source is an in-process simulation, which has no ROS graph.
    :param remappings: see `ClientPool`.
    :ivar watched: whether a page is open.
    :ivar scene: the newest state of the in-process simulation; None for a live swarm.
    """

    def __init__(
        self,
        source: ViewSource,
        access: Access,
        in_process: bool = False,
        remappings: tuple[tuple[str, str], ...] = (),
    ) -> None:
        self.source = source
        self.access = access
        self.in_process = in_process
        self.clients = ClientPool(remappings)
        # The stop button has its own clients, so slow or large requests cannot delay or break it.
        self.stop_clients = ClientPool(remappings)
        self.map_options = FleetMapOptions()
        self.watched = False
        self.scene = SimulationScene() if in_process else None
        self.last_view: SwarmView | None = None
        self.work_record = ServedWorkRecord(self, EventLogReader(self.read_stream))

    async def look(self) -> SwarmView:
        """Return the current snapshot."""
        # With a hundred robots, this is slow enough to block other requests.
        self.last_view = await asyncio.to_thread(self.source.look)
        return self.last_view

    async def read_stream(self, robot: str, stream: str, **arguments: Any) -> Any:
        """Read a page for an `EventLogReader`; one client of the pool reaches all robots."""
        if self.in_process:
            raise EventLogError(NO_EVENT_LOG)
        view = self.last_view or await self.look()
        namespace = self.source.namespace_of(robot)
        if not namespace or not any(row.heard for row in view.robots if row.robot == robot):
            raise EventLogError('the robot is not heard')
        try:
            async with asyncio.timeout(REACH_S):
                return await self.clients.ask(
                    self.source.namespace_of(view.to_ask),
                    lambda client: client.log.of(namespace).read(stream, **arguments),
                )
        except TimeoutError:
            raise EventLogError(f'no answer within {REACH_S:g} s') from None
        except SwarmClientError as error:
            raise EventLogError(str(error)) from None

    async def authorize(self, request: web.Request) -> None:
        """Refuse a request that lacks the token."""
        if self.access.read_only:
            raise refusal(web.HTTPForbidden, f'read only: {IN_PROCESS}')
        if not self.access.allows(request.headers.get('Authorization', '')):
            await asyncio.sleep(WRONG_TOKEN_S)
            raise refusal(web.HTTPUnauthorized, 'the token is wrong')

    async def ask(
        self, robot: str, question: Callable[[AsyncioSwarmClient], Awaitable[T]]
    ) -> tuple[str, T]:
        """
        Send a request to one robot, and return its name and response; errors become HTTP errors.

        :param robot: '' selects the leader or any robot.
        """
        self._require_ros()
        if not robot:
            robot = (await self.look()).to_ask
            if not robot:
                raise refusal(web.HTTPServiceUnavailable, NO_ROBOT)
        namespace = self.source.namespace_of(robot)
        if not namespace:
            raise refusal(web.HTTPNotFound, f"there is no robot '{robot}'")
        try:
            return robot, await self.clients.ask(namespace, question)
        except ValueError as error:
            raise refusal(web.HTTPBadRequest, str(error)) from None
        except SwarmClientError as error:
            raise refusal(web.HTTPServiceUnavailable, str(error)) from None

    async def ask_in_turn(
        self,
        clients: ClientPool,
        view: SwarmView,
        question: Callable[[AsyncioSwarmClient], Awaitable[T]],
        answered: Callable[[T], bool] = lambda _: True,
    ) -> T:
        """
        Send a request to the leader, falling back to the other robots in turn.

        :param answered: returns whether a result counts as an answer; if not, the next robot is
            tried.
        """
        self._require_ros()
        heard = [row.robot for row in view.robots if row.heard]
        reason = NO_ROBOT
        unanswered: T | None = None
        for robot in dict.fromkeys([view.to_ask, *heard]):
            namespace = self.source.namespace_of(robot) if robot else ''
            if namespace:
                try:
                    answer = await clients.ask(namespace, question)
                except SwarmClientError as error:
                    reason = str(error)
                    continue
                if answered(answer):
                    return answer
                unanswered = answer
        if unanswered is not None:
            return unanswered
        raise refusal(web.HTTPServiceUnavailable, reason)

    async def stop_robots(self, owner: str) -> FleetMotion:
        """Send a stop to the first robot that answers; errors become HTTP errors."""
        try:
            view = await self.look()
        except Exception:
            if self.last_view is None:
                raise
            logging.getLogger(__name__).exception('sending the stop to the last known robots')
            view = self.last_view
        return await self.ask_in_turn(
            self.stop_clients,
            view,
            lambda client: client.fleet.stop(timeout=STOP_S, owner=owner),
            # A result without robots means that there was no response.
            lambda motion: bool(motion.robots),
        )

    def _require_ros(self) -> None:
        if self.in_process:
            raise refusal(web.HTTPServiceUnavailable, IN_PROCESS)


class Panel:
    """One part of the page, with its collections and routes. Every method is optional."""

    def __init__(self, context: PanelContext) -> None:
        self.context = context

    def listen(self, node: Node) -> None:
        """Add subscriptions and timers to the listener's node; called once, on its thread."""

    def hear(self, time_ns: int, robot: str, output: Output) -> None:
        """Handle an output of a robot of the in-process simulation, at a virtual time."""

    def simulate(self, scene: SimulationScene) -> None:
        """Handle the state of the in-process simulation's world, four times a second."""

    def collections(self, view: SwarmView) -> Collections:
        """Return what the first screen needs; called twice a second while a page is open."""
        return {}

    def routes(self) -> list[web.RouteDef]:
        """Return the routes for details."""
        return []

    async def close(self) -> None:
        """Release resources, except those of the node, which the listener destroys."""
