"""Manifest of schedules."""

from typing import Any

from swarm_consensus.core import manifest
from swarm_consensus.core.base.graph.access import Right, Use, offer
from swarm_consensus.core.base.graph.name import service

# The first format that has schedules.
FORMAT = 22
# The number of `ScheduleCommand` in the log.
COMMAND = 20
# That of `DispatchCommand`; the dates of tasks need the agreed time too.
_DISPATCH_COMMAND = 23

_READ = Right('read_schedules', Use.PUBLIC, 'See schedules.')
_DEFINE = Right('define_schedule', Use.CHANGE, 'Schedule any mission or task; delete schedules.')
_OPERATE = Right('operate_schedule', Use.CHANGE, 'Pause, resume and trigger a schedule.', 'name')


def _needed(core: Any) -> bool:
    if core.config.features['schedules'].specs:
        return True
    state = core.state
    return bool(
        state.of(state.types[COMMAND]).rows or state.of(state.types[_DISPATCH_COMMAND]).dated
    )


MANIFEST = manifest.Manifest(
    name='schedules',
    requires=('dispatch', 'missions', 'site', 'tasks'),
    findings='finding_kinds',
    consensus_settings=manifest.NodeSettings('settings:SchedulesSettings'),
    messages=(manifest.MessageKind(136, 'protocol.clock:ClockReading'),),
    commands=(manifest.LogCommandKind(COMMAND, 'protocol.table:ScheduleTable', format=FORMAT),),
    runtime=(
        manifest.RuntimePart(
            'runtime:ScheduleFeature',
            requests=('messages:ScheduleInput',),
            receives=True,
            needed=_needed,
        ),
    ),
    part=manifest.Part('node:ScheduleServices'),
    client=manifest.ClientAttribute(
        'schedules',
        'client:ScheduleMethods',
        'client:AsyncioScheduleMethods',
        title='Schedules',
        exports=('client:ScheduleChange,ScheduleList', 'listing:ScheduleState'),
    ),
    verbs=(manifest.Verb('schedules', 'cli'),),
    schema='checks:SCHEMA',
    names=(
        service('list_schedules', 'ListSchedules', 'List schedules.', stations=offer(_READ)),
        service(
            'change_schedule',
            'ChangeSchedule',
            'Create, delete, pause, resume or trigger a schedule.',
            stations=offer(
                _DEFINE.when(lambda r: r.operation in (r.CREATE, r.DELETE)),
                _OPERATE.when(lambda r: r.operation in (r.PAUSE, r.RESUME, r.TRIGGER)),
            ),
        ),
    ),
)
