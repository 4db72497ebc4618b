"""What an author says of an activity: who runs it, and what follows if that fails."""

from __future__ import annotations

from collections.abc import Iterable
from enum import IntEnum
from typing import Annotated

from swarm_consensus.protocols.bounds import Bounds
from swarm_consensus.protocols.missions.bounds import (
    FACTOR_PERCENT_MAX,
    FACTOR_PERCENT_MIN,
    FINAL_KINDS_MAX,
)
from swarm_consensus.protocols.missions.bounds import AttemptNumber as _Attempt
from swarm_consensus.protocols.missions.bounds import Duration as _Duration
from swarm_consensus.protocols.missions.bounds import Name as _Name
from swarm_consensus.protocols.values import value

# A robot choice: whichever robot is free and able.
ANY_ROBOT = '*'
# Name of the activity by which a mission has a robot (missions/robots.py), and the kind of the
# error with which it ends where the robot is taken off duty.
ROBOT_ACTIVITY = 'swarm_consensus.robot'
OFF_DUTY = 'OffDuty'
# Kind of the error of an AT_MOST_ONCE activity that a stop has interrupted.
FLEET_STOP = 'FleetStop'


class Delivery(IntEnum):
    """
    What an activity may do when nobody can say whether it has run; the numbers are in the log.

    The robot that had begun it is gone, or did not end it in time.
    """

    IDEMPOTENT = 1  # it runs again, with the same token, by which it has its effect once
    AT_LEAST_ONCE = 2  # it runs again, and its report says that it may have run before
    AT_MOST_ONCE = 3  # it does not; the mission is told that nobody knows


@value
class Retry:
    """
    When an activity that failed runs again.

    :param attempts_max: how often it runs at most; 1: it does not run again.
    :param first_ms: time before the second attempt.
    :param factor_percent: each of the later ones takes so much of the one before.
    :param longest_ms: longest of these times.
    :param final_kinds: kinds of errors after which it does not run again.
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
        """Return when to run again in seconds: `Retry.after(0.5, attempts=3)`."""
        return cls(
            attempts, round(first * 1000), round(factor * 100), round(longest * 1000), tuple(final)
        )

    def backoff_ms(self, attempt: int) -> int:
        """Return the time between the end of an attempt (from 1) and the next one."""
        backoff_ms = self.first_ms
        for _ in range(attempt - 1):
            if backoff_ms >= self.longest_ms or self.factor_percent == 100:
                break
            backoff_ms = backoff_ms * self.factor_percent // 100
        return min(backoff_ms, self.longest_ms)
