"""Manifest of the record of work."""

from swarm_consensus.core.base.graph.access import STOP, NameSpace, offer
from swarm_consensus.core.base.graph.name import ChannelValues, service
from swarm_consensus.core.base.graph.reserved import ReservedName
from swarm_consensus.core.manifest import Manifest, Part, RequesterServices, RuntimePart

# A robot puts a JSON list of `Note` into this key, so that every robot records them.
NOTES_KEY = 'swarm_consensus/work_record/notes'
# The leader stores the findings that are noted and not cleared in this key.
OPEN_FINDINGS_KEY = 'swarm_consensus/work_record/open_findings'

NAME_REQUESTER = 'name_requester'
# The services of orders, controls and stops.
REQUESTED_SERVICES = frozenset((
    *('add_task', 'add_task_with_data', 'add_task_with_places', 'add_task_with_terms'),
    *('cancel_task', 'confirm_step', 'resolve_transport', 'dispatch_work', 'change_mission'),
    *('control_fleet', 'close_area', 'clear_robot', 'set_manual', 'change_schedule'),
    *('stop', 'release_stop'),
))  # fmt: skip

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
        RuntimePart(
            'runtime.notes:WorkNotes', order=2001, requests_at_boot=('messages:NotesInput',)
        ),
    ),
    part=Part('node:WorkRecordPart'),
    requesters=RequesterServices(REQUESTED_SERVICES, 'client:NameSender'),
    reserved=(
        ReservedName(NameSpace.KEY, NOTES_KEY, None),
        ReservedName(NameSpace.KEY, OPEN_FINDINGS_KEY, None),
    ),
    names=(
        service(
            NAME_REQUESTER,
            'NameRequester',
            'Name the requester of an order, a control or a stop.',
            # Every role has this right, and a name counts only for the station's own changes.
            stations=offer(STOP, optional=True),
            channel=ChannelValues('NameRequest', 'NameResponse', idempotent=True),
        ),
    ),
)
