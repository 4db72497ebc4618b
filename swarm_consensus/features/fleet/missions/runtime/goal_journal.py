"""
Journal of the unfinished action goals that missions have sent from this robot.

An action server keeps running when its client dies, so a goal's id is persisted before the goal is
sent. A goal that no step waits for is an orphan, which is cancelled repeatedly until its server
reports that it has ended.
"""

from __future__ import annotations

from collections.abc import Callable
import re
import threading
from typing import Protocol

from swarm_consensus.features.fleet.missions.messages import OrphanGoals


class JournalFiles(Protocol):
    """A directory in which `create` is atomic and durable. Each call may raise OSError."""

    def names(self) -> list[str]: ...
    def read(self, name: str) -> bytes: ...
    def create(self, name: str, data: bytes) -> None: ...
    def remove(self, name: str) -> None: ...


class GoalJournal:
    """
    Thread-safe journal with one file per goal, named by its id and containing the action.

    :param put: passes an input to the runtime.
    :raises OSError: if the files cannot be read.
    """

    def __init__(self, files: JournalFiles, put: Callable[[OrphanGoals], object]) -> None:
        self._files = files
        self._put = put
        self._lock = threading.Lock()
        self._actions = {
            bytes.fromhex(name): files.read(name).decode(errors='replace')
            for name in files.names()
            if re.fullmatch('[0-9a-f]{32}', name)
        }
        self._owned: set[bytes] = set()
        self._unserved: set[str] = set()
        self._reported = 0
        self._report()

    def orphans(self) -> dict[bytes, str]:
        """Return the goals to cancel, each with its action."""
        with self._lock:
            return {goal: name for goal, name in self._actions.items() if goal not in self._owned}

    def open(self, goal: bytes, action: str) -> None:
        """Record a goal. It must not be sent if this raises OSError."""
        self._files.create(goal.hex(), action.encode())
        with self._lock:
            self._actions[goal] = action
            self._owned.add(goal)

    def abandon(self, goal: bytes | None = None) -> None:
        """Mark an unfinished goal as an orphan; None marks all goals."""
        with self._lock:
            self._owned = set() if goal is None else self._owned - {goal}
            self._report()

    def close(self, goal: bytes) -> None:
        """Remove a goal that has ended or is unknown to its server."""
        with self._lock:
            known = self._actions.pop(goal, None) is not None
            self._owned.discard(goal)
            self._report()
        if known:
            self._files.remove(goal.hex())

    def set_unserved(self, actions: set[str]) -> None:
        """Set the actions that have no server; their orphans are kept but count as not running."""
        with self._lock:
            self._unserved = actions
            self._report()

    def _report(self) -> None:
        orphans = self._actions.keys() - self._owned
        count = sum(self._actions[goal] not in self._unserved for goal in orphans)
        if count != self._reported:
            self._reported = count
            self._put(OrphanGoals(count))
