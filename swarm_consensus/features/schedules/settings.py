"""The parameters of consensus_node for schedules."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any, ClassVar, Literal, Self
import zlib

from swarm_consensus.core.base.parameter import DERIVED, Option, SettingsGroup
from swarm_consensus.core.decisions.policy import Policy
from swarm_consensus.core.settings.consensus import FeatureSettings
from swarm_consensus.features.site.settings import SiteSettings

SCHEDULES_MAX = 100


class ScheduleSettings(SettingsGroup):
    """The settings of one schedule."""

    every: Annotated[float, Option(0.0, 31_622_400.0, 's')] = 0.0
    """Interval in whole seconds, counted from 1970 in UTC. 0: `cron` gives the times."""
    cron: str = ''
    """Minute, hour, day of the month, month and day of the week, such as `0 6 * * 1-5`."""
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


class SchedulesSettings(FeatureSettings):
    """The schedules of swarm.yaml."""

    content_absent: ClassVar[Mapping[str, str]] = {'schedules': 'none'}

    schedules: Annotated[tuple[str, ...], Option(entries=('schedule', ScheduleSettings))] = ()
    """Names of the schedules; `schedule.<name>.<key>` sets the settings of each."""
    # Pairs of a name and a `ScheduleSpec`, sorted.
    specs: Annotated[tuple[tuple[str, Any], ...], DERIVED] = ()

    @classmethod
    def for_robot(
        cls, values: Mapping[str, Any], policies: tuple[Policy, ...], has_keys: bool
    ) -> Self:
        """Also validate the schedules."""
        if not (names := sorted(values.get('schedules', ()))):
            return cls()
        from swarm_consensus.features.schedules.definition import spec_of

        if len(names) > SCHEDULES_MAX:
            raise ValueError(f'schedules has {len(names)} entries, the maximum is {SCHEDULES_MAX}')
        site = SiteSettings.from_values(values)
        given = {x: ScheduleSettings.from_values(values, f'schedule.{x}.') for x in names}
        return cls.from_values(values, specs=tuple((x, spec_of(x, given[x], site)) for x in names))

    @property
    def digest(self) -> int:
        """A checksum of the schedules."""
        return zlib.crc32(repr(self.specs).encode())

    def compared_content(self) -> Mapping[str, str]:
        """Return the checksum, if there are schedules."""
        return {'schedules': f'{self.digest:08x}'} if self.specs else {}
