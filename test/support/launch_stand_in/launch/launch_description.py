"""The result of a launch file."""

from collections.abc import Iterable

from launch.actions import DeclareLaunchArgument
from launch.launch_description_entity import LaunchDescriptionEntity


class LaunchDescription(LaunchDescriptionEntity):
    def __init__(self, initial_entities: Iterable[LaunchDescriptionEntity]) -> None:
        self._entities = list(initial_entities)

    def describe_sub_entities(self) -> list[LaunchDescriptionEntity]:
        return self._entities

    def get_launch_arguments(self) -> list[DeclareLaunchArgument]:
        arguments: dict[str, DeclareLaunchArgument] = {}

        def search(entity: LaunchDescriptionEntity) -> None:
            if isinstance(entity, DeclareLaunchArgument):
                arguments.setdefault(entity.name, entity)
            for child in entity.describe_sub_entities():
                search(child)

        search(self)
        return list(arguments.values())
