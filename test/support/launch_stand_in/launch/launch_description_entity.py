"""The base of descriptions and actions."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable

from launch.launch_context import LaunchContext


class LaunchDescriptionEntity:
    def visit(self, context: LaunchContext) -> Iterable[LaunchDescriptionEntity] | None:
        return self.describe_sub_entities()

    def describe_sub_entities(self) -> Iterable[LaunchDescriptionEntity]:
        return []

    def get_asyncio_future(self) -> asyncio.Future[None] | None:
        return None
