"""Callbacks for events."""

from collections.abc import Callable, Iterable

from launch.action import Action
from launch.actions import ExecuteProcess
from launch.events import Shutdown
from launch.events.process import ProcessExited
from launch.launch_context import LaunchContext

_Actions = Iterable[Action] | None


class OnProcessExit:
    def __init__(
        self,
        *,
        target_action: ExecuteProcess,
        on_exit: Callable[[ProcessExited, LaunchContext], _Actions],
    ) -> None:
        self._target = target_action
        self.handle = on_exit

    def matches(self, event: object) -> bool:
        return isinstance(event, ProcessExited) and event.action is self._target


class OnShutdown:
    def __init__(self, *, on_shutdown: Callable[[Shutdown, LaunchContext], _Actions]) -> None:
        self.handle = on_shutdown

    def matches(self, event: object) -> bool:
        return isinstance(event, Shutdown)
