"""Manifest of the record of work."""

from swarm_consensus.core.graph.access import NameSpace
from swarm_consensus.core.graph.reserved import ReservedName
from swarm_consensus.core.manifest import Manifest, Part, RuntimePart

# A robot puts a JSON list of `Note` into this key, so that every robot records them.
NOTES_KEY = 'swarm_consensus/work_record/notes'

MANIFEST = Manifest(
    name='work_record',
    requires=(
        *('dispatch', 'event_log', 'keyvalue', 'missions', 'routes'),
        *('schedules', 'search', 'stop', 'tasks'),
    ),
    runtime=(
        RuntimePart(
            'runtime.recorder:WorkRecorder',
            order=2000,
            requests_at_boot=('messages:RecordRequest',),
        ),
    ),
    part=Part('node:WorkRecordPart', enabled_by=('event_streams',)),
    reserved=(ReservedName(NameSpace.KEY, NOTES_KEY, None),),
)
