"""
Python client for a robot's consensus_node: propose, decide, read and watch.

`SwarmClient(node)` works inside an rclpy node; `SwarmClient.connect(robot='robot_1')` works in a
plain asyncio program. Both have the same methods and return the same values.

Every answer from the swarm is a value with a status, even NO_QUORUM. An exception means that no
robot answered or that the request was invalid. Every request terminates. An unanswered request is
retried with the same id, so the swarm applies it once.

Each method is written once, for rclpy, in its feature's module. `core/client/twins.py` derives the
asyncio version, and the manifests declare the attributes of both clients, such as `tasks`.
Operations with several requests are coroutines that run in either client (`core/client/loops.py`).
"""

from swarm_consensus.client.asyncio_client import AsyncioSwarmClient
from swarm_consensus.client.swarm_client import SwarmClient
from swarm_consensus.core.client.api.administration import Member
from swarm_consensus.core.client.values import Decision, Leadership, Members, Progress, Reading
from swarm_consensus.core.decide.values.estimates import NumberEstimate
from swarm_consensus.core.decide.values.types import ANY_REVISION, Level, Status
from swarm_consensus.core.log.raft.status import Role
from swarm_consensus.core.loop.values.client_errors import (
    ClientClosedError,
    LockLostError,
    NoAnswerError,
    OverrunError,
    RobotNotFoundError,
    SwarmClientError,
    TopicRefusedError,
)
from swarm_consensus.core.loop.values.events import RobotStatus
from swarm_consensus.core.ros.patches.participant import destroy_last_node

# The rest of this file is generated from the manifests by tools/generate_client.py.
from swarm_consensus.features.admin.findings.client import FindingOutcome
from swarm_consensus.features.event_log.client.values import (
    AppendedRecords,
    LogPage,
    LogRecord,
    RecordsGoneError,
    StreamList,
)
from swarm_consensus.features.fleet.controls.client import ControlOutcome
from swarm_consensus.features.fleet.controls.listing import (
    AwaitedSignals,
    FleetListing,
    RobotSummary,
    TaskOutlook,
)
from swarm_consensus.features.fleet.dispatch.client import DispatchOutcome, WorkReading
from swarm_consensus.features.fleet.dispatch.messages import PageKind
from swarm_consensus.features.fleet.missions.client.values import (
    MissionAnswer,
    MissionChange,
    MissionEntry,
    MissionList,
    MissionReport,
    MissionRun,
)
from swarm_consensus.features.fleet.missions.protocol.events import MissionStatus
from swarm_consensus.features.fleet.missions.protocol.operations import MissionResultStatus
from swarm_consensus.features.fleet.routes.client import FloorOutcome, RouteList
from swarm_consensus.features.fleet.routes.listing import ClosedArea, RouteState
from swarm_consensus.features.fleet.routes.messages import HeldPath
from swarm_consensus.features.fleet.routes.protocol.phase import RoutePhase
from swarm_consensus.features.fleet.schedules.client import ScheduleChange, ScheduleList
from swarm_consensus.features.fleet.schedules.listing import ScheduleState
from swarm_consensus.features.fleet.search.client import SearchChange, SearchList, SearchRun
from swarm_consensus.features.fleet.search.listing import QuestionState, SearchGap, SearchState
from swarm_consensus.features.fleet.search.protocol.rows import (
    QuestionImage,
    QuestionPhase,
    SearchGrid,
    SearchPhase,
    SeenObject,
)
from swarm_consensus.features.fleet.site.client import SiteLocations
from swarm_consensus.features.fleet.site.locations import Location
from swarm_consensus.features.fleet.tasks.client.duty import DutyReason
from swarm_consensus.features.fleet.tasks.client.explanations import WorkExplanation
from swarm_consensus.features.fleet.tasks.client.methods import TaskOutcome
from swarm_consensus.features.fleet.tasks.client.state import TaskList, TaskState
from swarm_consensus.features.fleet.tasks.client.waiting import TaskRun
from swarm_consensus.features.fleet.tasks.protocol.execution.assignment import AssignedTask, TaskEnd
from swarm_consensus.features.fleet.tasks.protocol.explanations import (
    TaskCause,
    TaskExplanation,
    WorkerActivity,
    WorkerSummary,
)
from swarm_consensus.features.fleet.tasks.protocol.itinerary import (
    Itinerary,
    LoadResolution,
    LoadState,
    TaskPlace,
)
from swarm_consensus.features.fleet.tasks.protocol.operations import ReportKind, TaskResultStatus
from swarm_consensus.features.fleet.tasks.protocol.record import TaskStatus
from swarm_consensus.features.keyvalue.client.values import (
    KeyChange,
    KeyEvent,
    KeyEventKind,
    KeyRange,
)
from swarm_consensus.features.keyvalue.protocol.operations import Item, ResultStatus
from swarm_consensus.features.mapping.objects.client import (
    MapObject,
    ObjectChange,
    ObjectChangeKind,
    ObjectList,
)
from swarm_consensus.features.mapping.recall.client import (
    MemoryList,
    RecalledMemory,
    RememberOutcome,
)
from swarm_consensus.features.models.client import Contribution, Merged, ModelParameters
from swarm_consensus.features.rollout.client import PushProgress, RolloutOutcome
from swarm_consensus.features.rollout.messages import ModelChoice, ModelListing
from swarm_consensus.features.rollout.protocol.values import ModelRunner
from swarm_consensus.features.shared_state.client.values import (
    SharedEvent,
    SharedOutcome,
    SharedReading,
)
from swarm_consensus.features.shared_state.protocol.kinds import SharedKind
from swarm_consensus.features.shared_state.protocol.operations import SharedItem
from swarm_consensus.features.stop.client import FleetMotion, ReleasedStops
from swarm_consensus.features.stop.protocol.messages import Motion, RobotMotion
from swarm_consensus.features.tuning.client import TuningOutcome
from swarm_consensus.features.tuning.listing import ModelCalibration, PolicyListing, SubjectPolicy

__all__ = [
    'ANY_REVISION',
    'AppendedRecords',
    'AssignedTask',
    'AsyncioSwarmClient',
    'AwaitedSignals',
    'ClientClosedError',
    'ClosedArea',
    'Contribution',
    'ControlOutcome',
    'Decision',
    'DispatchOutcome',
    'DutyReason',
    'FindingOutcome',
    'FleetListing',
    'FleetMotion',
    'FloorOutcome',
    'HeldPath',
    'Item',
    'Itinerary',
    'KeyChange',
    'KeyEvent',
    'KeyEventKind',
    'KeyRange',
    'Leadership',
    'Level',
    'LoadResolution',
    'LoadState',
    'Location',
    'LockLostError',
    'LogPage',
    'LogRecord',
    'MapObject',
    'Member',
    'Members',
    'MemoryList',
    'Merged',
    'MissionAnswer',
    'MissionChange',
    'MissionEntry',
    'MissionList',
    'MissionReport',
    'MissionResultStatus',
    'MissionRun',
    'MissionStatus',
    'ModelCalibration',
    'ModelChoice',
    'ModelListing',
    'ModelParameters',
    'ModelRunner',
    'Motion',
    'NoAnswerError',
    'NumberEstimate',
    'ObjectChange',
    'ObjectChangeKind',
    'ObjectList',
    'OverrunError',
    'PageKind',
    'PolicyListing',
    'Progress',
    'PushProgress',
    'QuestionImage',
    'QuestionPhase',
    'QuestionState',
    'Reading',
    'RecalledMemory',
    'RecordsGoneError',
    'ReleasedStops',
    'RememberOutcome',
    'ReportKind',
    'ResultStatus',
    'RobotMotion',
    'RobotNotFoundError',
    'RobotStatus',
    'RobotSummary',
    'Role',
    'RolloutOutcome',
    'RouteList',
    'RoutePhase',
    'RouteState',
    'ScheduleChange',
    'ScheduleList',
    'ScheduleState',
    'SearchChange',
    'SearchGap',
    'SearchGrid',
    'SearchList',
    'SearchPhase',
    'SearchRun',
    'SearchState',
    'SeenObject',
    'SharedEvent',
    'SharedItem',
    'SharedKind',
    'SharedOutcome',
    'SharedReading',
    'SiteLocations',
    'Status',
    'StreamList',
    'SubjectPolicy',
    'SwarmClient',
    'SwarmClientError',
    'TaskCause',
    'TaskEnd',
    'TaskExplanation',
    'TaskList',
    'TaskOutcome',
    'TaskOutlook',
    'TaskPlace',
    'TaskResultStatus',
    'TaskRun',
    'TaskState',
    'TaskStatus',
    'TopicRefusedError',
    'TuningOutcome',
    'WorkExplanation',
    'WorkReading',
    'WorkerActivity',
    'WorkerSummary',
    'destroy_last_node',
]
