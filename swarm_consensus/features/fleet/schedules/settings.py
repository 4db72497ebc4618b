"""The parameters of consensus_node for schedules."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any, ClassVar, Self
import zlib

from swarm_consensus.core.base.parameter import DERIVED, Option
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.settings.consensus import FeatureSettings
from swarm_consensus.features.fleet.schedules.entry import ScheduleSettings
from swarm_consensus.features.fleet.site.settings import SiteSettings


class SchedulesSettings(FeatureSettings):
    """The schedules of swarm.yaml."""

    content_absent: ClassVar[Mapping[str, str]] = {'schedules': 'none'}

    schedules: Annotated[tuple[str, ...], Option(entries=('schedule', ScheduleSettings))] = ()
    """Names of the schedules; `schedule.<name>.<key>` sets the settings of each."""
    schedules_stuck_after_ns: Annotated[int, Option(1.0, 31_622_400.0, 's')] = 1200 * SECOND
    """A run that keeps its schedule from two occurrences, and lasts this long, is a finding."""
    # Pairs of a name and a `ScheduleSpec`, sorted.
    specs: Annotated[tuple[tuple[str, Any], ...], DERIVED] = ()

    @classmethod
    def for_robot(
        cls, values: Mapping[str, Any], policies: tuple[Policy, ...], has_keys: bool
    ) -> Self:
        """Also validate the schedules."""
        if not (names := sorted(values.get('schedules', ()))):
            return cls.from_values(values)
        from swarm_consensus.features.fleet.schedules.definition import spec_of
        from swarm_consensus.features.fleet.schedules.protocol.table import SCHEDULES_MAX

        if len(names) > SCHEDULES_MAX:
            raise ValueError(f'schedules has {len(names)} entries, the maximum is {SCHEDULES_MAX}')
        site = SiteSettings.from_values(values)
        entries = {
            name: ScheduleSettings.from_values(values, f'schedule.{name}.') for name in names
        }
        specs = tuple((name, spec_of(name, entries[name], site)) for name in names)
        return cls.from_values(values, specs=specs)

    @property
    def digest(self) -> int:
        """A checksum of the schedules."""
        return zlib.crc32(repr(self.specs).encode())

    def compared_content(self) -> Mapping[str, str]:
        """Return the checksum, if there are schedules."""
        return {'schedules': f'{self.digest:08x}'} if self.specs else {}
