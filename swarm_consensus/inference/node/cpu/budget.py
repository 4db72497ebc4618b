"""
Limits the CPU time that the models of one process use together.

Work is charged after it is done, and the next frame waits until the budget has covered it. Each
node has an equal part that it can always use, so an expensive model does not slow a cheap one. What
a node leaves unused goes to the others, which take turns.
"""

from __future__ import annotations

from dataclasses import dataclass
import math
import os
import threading

# An idle process saves the budget of this much time, so that a change is followed at full rate.
SAVED_S_MAX = 2.0
# A node that is idle for this long no longer counts when the budget is divided.
IDLE_S = 10.0
# The robot's control gets about three times the CPU time of a process with this nice value.
NICE = 5


def lower_priority() -> None:
    """Lower the priority of this thread, and of the threads that it starts later."""
    os.setpriority(os.PRIO_PROCESS, 0, max(NICE, os.getpriority(os.PRIO_PROCESS, 0)))


def usable_cores() -> int:
    """Return the number of cores on which this process may run."""
    return len(os.sched_getaffinity(0))


@dataclass(slots=True)
class _Account:
    """The time until which a node has spent its own part, and that of its last charge."""

    spent_until_s: float = -math.inf
    charged_s: float = -math.inf


class CpuBudget:
    """The budget of several nodes; thread-safe. Times are on one monotonic clock."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._spent_until_s = -math.inf
        self._accounts: dict[object, _Account] = {}

    def charge(self, node: object, cpu_s: float, cores: float, now_s: float) -> float:
        """
        Charge the work on one frame, and return when that node may begin the next.

        :param cores: the size of the budget.
        """
        with self._lock:
            account = self._accounts.setdefault(node, _Account())
            account.charged_s = now_s
            self._accounts = {
                key: each for key, each in self._accounts.items() if now_s - each.charged_s < IDLE_S
            }
            earliest_s = now_s - SAVED_S_MAX
            self._spent_until_s = max(self._spent_until_s, earliest_s) + cpu_s / cores
            own_s = cpu_s * len(self._accounts) / cores
            # CPU time that other nodes left unused is not charged to this node's share.
            own_begin_s = min(
                max(account.spent_until_s, earliest_s), max(now_s, self._spent_until_s)
            )
            account.spent_until_s = own_begin_s + own_s
            return min(self._spent_until_s, account.spent_until_s)


PROCESS_BUDGET = CpuBudget()
