"""The section `schedules` of swarm.yaml."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from swarm_consensus.core.settings.schema import NamedSection, ParameterTable, YamlSchema
from swarm_consensus.features.fleet.schedules.entry import ScheduleSettings

if TYPE_CHECKING:
    from swarm_consensus.core.settings.swarm import Swarm

_SECTION = NamedSection(
    'schedules',
    'Missions and tasks that begin at regular times.',
    ScheduleSettings.parameters(),
    listed_in='schedules',
    parameter_name='schedule.{}.{}'.format,
    example='round',
    rank=72,
)
_TITLE = 'Schedules (`schedules.<name>`; in the node `schedule.<name>.<key>`)'
_TABLE = ParameterTable(_TITLE, _SECTION, 'See schedules.md.', rank=72)


def _warnings(swarm: Swarm) -> Iterator[str]:
    for name, values in getattr(swarm, _SECTION.key).items():
        from swarm_consensus.features.fleet.schedules.cron import surprises

        entry = ScheduleSettings.from_values(values)
        for text in surprises(entry.cron, entry.time_zone):
            yield f'schedules.{name}: {text}'


SCHEMA = YamlSchema(sections=(_SECTION,), tables=(_TABLE,), warnings=_warnings)
