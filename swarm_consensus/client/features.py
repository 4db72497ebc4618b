"""
Features that are exposed as client attributes, such as `client.tasks`.

One line here adds a feature to both `SwarmClient` and `AsyncioSwarmClient`.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Generic, TypeVar, overload

from swarm_consensus.core.client.asyncio_bridge import Bridge
from swarm_consensus.core.client.connection import RobotConnection
from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.twins import Twin
from swarm_consensus.features.event_log.client.methods import AsyncioEventLog, EventLog
from swarm_consensus.features.objects.client import AsyncioObjects, Objects
from swarm_consensus.features.recall.client import AsyncioMemories, Memories
from swarm_consensus.features.shared_state.client.methods import AsyncioSharedState, SharedState
from swarm_consensus.features.stop.client import AsyncioFleet, Fleet
from swarm_consensus.features.tasks.client.methods import AsyncioTasks, Tasks

MethodsT = TypeVar('MethodsT')
TwinT = TypeVar('TwinT')


class ClientAttribute(Generic[MethodsT, TwinT]):
    """Descriptor that creates a feature's methods, or their asyncio twin, on first use."""

    def __init__(
        self,
        methods: Callable[[RobotConnection], MethodsT],
        twin: Callable[[Bridge, Callable[[Any], Any]], TwinT],
    ) -> None:
        self._methods = methods
        self._twin = twin

    def __set_name__(self, owner: type, name: str) -> None:
        self._name = name

    @overload
    def __get__(self, client: None, owner: type) -> ClientAttribute[MethodsT, TwinT]: ...
    @overload
    def __get__(self, client: ClientMethods, owner: type) -> MethodsT: ...
    @overload
    def __get__(self, client: Twin, owner: type) -> TwinT: ...
    def __get__(self, client: ClientMethods | Twin | None, owner: type) -> object:
        made: object = self
        if isinstance(client, Twin):
            made = self._twin(client._bridge, lambda origin: getattr(origin, self._name))
        elif client is not None:
            made = self._methods(client._connection)
        if client is not None:
            # Cache it in the instance, which takes precedence over this descriptor.
            vars(client)[self._name] = made
        return made


class Features:
    """
    Feature attributes shared by both clients.

    :ivar fleet: stops all robots.
    :ivar shared: the shared state.
    :ivar tasks: the tasks of the swarm.
    :ivar objects: the object map; call it to read the map.
    :ivar log: the event log; call it to read a stream.
    :ivar memory: the robots' memories.
    """

    fleet = ClientAttribute(Fleet, AsyncioFleet)
    shared = ClientAttribute(SharedState, AsyncioSharedState)
    tasks = ClientAttribute(Tasks, AsyncioTasks)
    objects = ClientAttribute(Objects, AsyncioObjects)
    log = ClientAttribute(EventLog, AsyncioEventLog)
    memory = ClientAttribute(Memories, AsyncioMemories)
