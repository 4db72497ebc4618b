"""
Gives access to the command lines of an included launch file. Requires `launch`.

launch visits all actions of an include in one step of its event loop, and starts their processes in
later steps. In between, the command lines are complete and can still be changed.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from launch import LaunchContext
from launch.action import Action
from launch.actions import ExecuteProcess
from launch.launch_description_entity import LaunchDescriptionEntity

from swarm_consensus.core.ros.patches.catalog import LAUNCH_COMMANDS, OFF_VARIABLE


class CommandInterceptor(Action):
    """Runs an entity, and passes the mutable command line of each process in it to a callback."""

    def __init__(
        self, entity: LaunchDescriptionEntity, on_command: Callable[[list[str]], None]
    ) -> None:
        if not LAUNCH_COMMANDS.is_enabled:
            raise ValueError(
                f'this launch file needs the patch {LAUNCH_COMMANDS.name}, '
                f'which {OFF_VARIABLE} switches off'
            )
        super().__init__()
        self._entity = entity
        self._on_command = on_command

    def execute(self, context: LaunchContext) -> list[LaunchDescriptionEntity]:
        """Visit the entity, and intercept its children too."""
        children = self._entity.visit(context) or ()
        # A process whose condition is false has no details.
        if isinstance(self._entity, ExecuteProcess) and self._entity.process_details:
            self._on_command(self._entity.process_details['cmd'])
        return [CommandInterceptor(child, self._on_command) for child in children]

    def get_asyncio_future(self) -> asyncio.Future[None] | None:
        """Return the future of the entity."""
        return self._entity.get_asyncio_future()
