"""The section `schedules` of swarm.yaml."""

from swarm_consensus.core.settings.schema import NamedSection, ParameterTable, YamlSchema
from swarm_consensus.features.schedules.entry import ScheduleSettings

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
_TABLE = ParameterTable(_TITLE, _SECTION.parameters, 'See schedules.md.', rank=72)
SCHEMA = YamlSchema(sections=(_SECTION,), tables=(_TABLE,))
