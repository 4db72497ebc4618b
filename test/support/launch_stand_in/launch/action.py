"""The base of actions."""

from collections.abc import Iterable

from launch.launch_context import LaunchContext
from launch.launch_description_entity import LaunchDescriptionEntity


class Action(LaunchDescriptionEntity):
    def visit(self, context: LaunchContext) -> Iterable[LaunchDescriptionEntity] | None:
        return self.execute(context)

    def execute(self, context: LaunchContext) -> Iterable[LaunchDescriptionEntity] | None:
        return None
