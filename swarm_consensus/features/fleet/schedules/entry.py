"""The keys of one schedule, in swarm.yaml and at run time."""

from __future__ import annotations

from typing import Annotated, Literal

from swarm_consensus.core.base.parameter import Option, SettingsGroup


class ScheduleSettings(SettingsGroup):
    """The settings of one schedule."""

    every: Annotated[float, Option(0.0, 31_622_400.0, 's')] = 0.0
    """Interval in whole seconds, counted from 1970 in UTC. 0: `cron` gives the times."""
    cron: str = ''
    """Minute, hour, day of the month, month and day of the week, such as `0 6 * * 1-5`; or
    `@hourly`, `@daily`, `@weekly`, `@monthly` or `@yearly`."""
    time_zone: str = 'UTC'
    """Time zone of `cron`, such as `Europe/Berlin`."""
    overlap: Literal['skip', 'buffer_one', 'cancel_other', 'allow_all'] = 'skip'
    """What an occurrence does while the mission or task before it has not ended."""
    catch_up: Annotated[float, Option(10.0, 604_800.0, 's')] = 600.0
    """How late an occurrence may still begin, as after downtime."""
    mission: str = ''
    """Name of the mission's code. Empty: the schedule adds a task."""
    input: str = ''
    """Input of the mission as JSON text, or the data of the task."""
    at: str = ''
    """Place of the task: a location, or `x, y` in metres."""
    to: str = ''
    """Destination, like `at`; it makes the task a transport."""
    work: Annotated[float, Option(0.0, 1e9)] = 0.0
    """Amount of work of the task."""
    capabilities: tuple[str, ...] = ()
    """Capabilities that the task needs."""
    priority: Annotated[int, Option(0, 9)] = 0
    """Priority of the task."""
