"""Activity policies: which robot runs an activity, and what happens on failure."""

from __future__ import annotations

from collections.abc import Iterable
from enum import IntEnum
from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.missions.protocol.bounds import (
    FACTOR_PERCENT_MAX,
    FACTOR_PERCENT_MIN,
    FINAL_KINDS_MAX,
)
from swarm_consensus.features.fleet.missions.protocol.bounds import AttemptNumber as _Attempt
from swarm_consensus.features.fleet.missions.protocol.bounds import Duration as _Duration
from swarm_consensus.features.fleet.missions.protocol.bounds import Name as _Name

# Robot choice that selects any free, capable robot.
ANY_ROBOT = '*'
# Name of the activity that reserves a robot for a mission
# (features/fleet/missions/engine/robots.py), and its error kind if the robot is taken off duty.
ROBOT_ACTIVITY = 'swarm_consensus.robot'
OFF_DUTY = 'OffDuty'
# Name of the activity that stands for a task (tasks.py).
TASK_ACTIVITY = 'swarm_consensus.task'
# The same for a search (searches.py).
SEARCH_ACTIVITY = 'swarm_consensus.search'
# Error kind of an AT_MOST_ONCE activity that was interrupted by a stop.
FLEET_STOP = 'FleetStop'


class Delivery(IntEnum):
    """
    Policy for an activity with an unknown outcome; the values are stored in the log.

    The outcome is unknown if the robot that started it is lost or did not finish in time.
    """

    IDEMPOTENT = 1  # retried with the same token, so that it takes effect once
    AT_LEAST_ONCE = 2  # retried, and its report says that it may have run before
    AT_MOST_ONCE = 3  # not retried; the mission is told that the outcome is unknown


@value
class Retry:
    """
    Retry policy for a failed activity.

    :param attempts_max: maximum number of attempts; 1 disables retries.
    :param first_ms: delay before the second attempt.
    :param factor_percent: each later delay as a percentage of the previous one.
    :param longest_ms: maximum delay.
    :param final_kinds: error kinds that are not retried.
    """

    attempts_max: _Attempt = 5
    first_ms: _Duration = 1000
    factor_percent: Annotated[
        int, Bounds(minimum=FACTOR_PERCENT_MIN, maximum=FACTOR_PERCENT_MAX)
    ] = 200
    longest_ms: _Duration = 60_000
    final_kinds: Annotated[tuple[_Name, ...], Bounds(length_max=FINAL_KINDS_MAX)] = ()

    @classmethod
    def after(
        cls,
        first: float = 1.0,
        *,
        factor: float = 2.0,
        longest: float = 60.0,
        attempts: int = 5,
        final: Iterable[str] = (),
    ) -> Retry:
        """Create a policy from delays in seconds: `Retry.after(0.5, attempts=3)`."""
        return cls(
            attempts, round(first * 1000), round(factor * 100), round(longest * 1000), tuple(final)
        )

    def backoff_ms(self, attempt: int) -> int:
        """Return the delay between an attempt (numbered from 1) and the next."""
        backoff_ms = self.first_ms
        for _ in range(attempt - 1):
            if backoff_ms >= self.longest_ms or self.factor_percent == 100:
                break
            backoff_ms = backoff_ms * self.factor_percent // 100
        return min(backoff_ms, self.longest_ms)
