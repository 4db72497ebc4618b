"""Events of one process."""

from collections.abc import Callable
from dataclasses import dataclass

from launch.action import Action


class ProcessExited:
    def __init__(
        self,
        *,
        action: Action,
        name: str,
        cmd: list[str],
        cwd: str | None,
        env: dict[str, str] | None,
        pid: int,
        returncode: int,
    ) -> None:
        self.action = action
        self.returncode = returncode


@dataclass(kw_only=True)
class ShutdownProcess:
    process_matcher: Callable[[Action], bool]
