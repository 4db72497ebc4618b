"""Events of the whole launch."""

from collections.abc import Callable

from launch.action import Action


class Shutdown:
    def __init__(self, *, reason: str) -> None:
        self.reason = reason


def matches_action(target_action: Action) -> Callable[[Action], bool]:
    return lambda action: action is target_action
