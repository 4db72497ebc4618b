"""Early validation of step arguments, so that mission authors see what the log would reject."""

from __future__ import annotations

from swarm_consensus.features.missions.protocol.activity_policy import Delivery, Retry
from swarm_consensus.features.missions.protocol.bounds import (
    ATTEMPTS_MAX,
    DURATION_MS_MAX,
    FACTOR_PERCENT_MAX,
    FACTOR_PERCENT_MIN,
    FINAL_KINDS_MAX,
    ID_CHARACTERS_MAX,
    NAME_CHARACTERS_MAX,
)


def checked_name(name: str, what: str) -> str:
    """Validate and return the name of a step, a child or a change."""
    if not isinstance(name, str) or not 0 < len(name) <= NAME_CHARACTERS_MAX:
        raise ValueError(f'the name of {what} has 1 to {NAME_CHARACTERS_MAX} characters')
    name.encode()
    return name


def check_step(robot: str, delivery: Delivery, retry: Retry) -> None:
    """Validate the robot, delivery mode and retry policy of a step."""
    if not isinstance(robot, str) or len(robot) > ID_CHARACTERS_MAX:
        raise ValueError(f'the name of a robot has {ID_CHARACTERS_MAX} characters at most')
    robot.encode()
    if not isinstance(delivery, Delivery):
        raise ValueError(f'delivery is {delivery!r}; it is one of Delivery')
    if not (
        1 <= retry.attempts_max <= ATTEMPTS_MAX
        and 0 <= retry.first_ms <= DURATION_MS_MAX
        and 0 <= retry.longest_ms <= DURATION_MS_MAX
        and FACTOR_PERCENT_MIN <= retry.factor_percent <= FACTOR_PERCENT_MAX
        and len(retry.final_kinds) <= FINAL_KINDS_MAX
    ):
        raise ValueError(
            f'{retry}: attempts_max is from 1 to {ATTEMPTS_MAX}, times from 0 to a year, '
            f'factor_percent from {FACTOR_PERCENT_MIN} to {FACTOR_PERCENT_MAX}, and there are '
            f'{FINAL_KINDS_MAX} final kinds at most'
        )
    for kind in retry.final_kinds:
        checked_name(kind, 'a final kind')


def milliseconds(seconds: float, what: str) -> int:
    """Convert seconds to milliseconds, rounding up."""
    if not 0 <= seconds <= DURATION_MS_MAX / 1000:
        raise ValueError(f'{what} is {seconds:g} s; it must be from 0 to a year')
    return -int(-seconds * 1000 // 1)
