"""Alarms about robots that must not move, for all views."""

from __future__ import annotations

from collections.abc import Mapping


def hold_alarms(reasons: Mapping[str, str]) -> tuple[str, ...]:
    """
    Return one line per reason, listing the robots that it holds.

    :param reasons: reason by robot; '' if the robot may move.
    """
    robots: dict[str, list[str]] = {}
    for robot, reason in sorted(reasons.items()):
        if reason:
            robots.setdefault(reason, []).append(robot)
    return tuple(f'{", ".join(names)} must not move: {reason}' for reason, names in robots.items())
