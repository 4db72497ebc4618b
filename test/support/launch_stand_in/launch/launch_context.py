"""The state that the actions of one launch share."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from launch.event_handlers import OnProcessExit, OnShutdown


class LaunchContext:
    def __init__(self) -> None:
        self.launch_configurations: dict[str, Any] = {}
        self.is_shutdown = False
        self._globals: dict[str, Any] = {}
        self._event_handlers: list[OnProcessExit | OnShutdown] = []

    def extend_globals(self, extensions: dict[str, Any]) -> None:
        self._globals.update(extensions)

    def get_locals_as_dict(self) -> dict[str, Any]:
        return dict(self._globals)

    def register_event_handler(self, event_handler: OnProcessExit | OnShutdown) -> None:
        self._event_handlers.insert(0, event_handler)
