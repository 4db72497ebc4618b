"""Manifest of tasks."""

from functools import partial

from swarm_consensus.core.base.graph.access import (
    ADD_TASK,
    LOCAL,
    READ_TASKS,
    WRITE_HISTORY,
    NameSpace,
    Right,
    Use,
    newest,
    offer,
)
from swarm_consensus.core.base.graph.name import IN, OUT, ChannelValues, action, service, topic
from swarm_consensus.core.base.graph.reserved import ReservedName
from swarm_consensus.core.manifest import (
    ClientAttribute,
    Diagnostic,
    Executable,
    LogCommandKind,
    Manifest,
    MessageKind,
    NodeSettings,
    Part,
    RecordKind,
    RuntimePart,
    Verb,
)
from swarm_consensus.core.radio.wire.frame import TrafficClass

_message = partial(MessageKind, traffic_class=TrafficClass.BELIEF, named_only=True, log_guests=True)
_nav2 = partial(action, ends=(), rank=2, stations=LOCAL)
_NAVIGATE = 'Drive this robot to a place; Nav2 offers it.'

NAV_WORKER = 'nav_worker'

_WORK = Right('publish_worker', Use.CHANGE, 'Report the state of the worker of a robot.')
_CANCEL = Right('cancel_task', Use.CHANGE, 'Cancel a task.', 'task', changes=NameSpace.TASK)
_RESOLVE = Right(
    'resolve_transport',
    Use.CHANGE,
    'Say where the load of a transport is.',
    'task',
    changes=NameSpace.TASK,
)

_CONFIRM = Right('confirm_step', Use.CHANGE, 'Confirm a pickup or a drop-off.', 'task')

LOAD_KEY = 'load'
NEW_DISK_KEY = 'load_unchecked'

MANIFEST = Manifest(
    name='tasks',
    requires=('charging', 'driving', 'keyvalue', 'site'),
    findings='finding_kinds',
    consensus_settings=NodeSettings('settings:TaskSettings', rank=9),
    runtime=(
        RuntimePart(
            'runtime.feature:TaskFeature',
            order=50,
            requests=('messages:TaskInput',),
            requests_at_boot=('messages:DrainRequest',),
            receives=True,
            needed=lambda core: (
                core.state.tasks.needs_time
                or bool(core.state.roster.rows or core.state.tasks.records())
                or bool(core.state.controls.order_index(core.config.robot))
            ),
            status=lambda config: {'task_problems': (), 'bids_bent': 0},
        ),
        RuntimePart(
            'runtime.objects:TaskObjectFeature',
            order=100,
            requests=('messages:TaskAtObjectRequest',),
            needed=lambda core: core.config.objects,
            on_demand=False,
        ),
    ),
    messages=(
        _message(112, 'protocol.allocation.messages:Bids'),
        _message(113, 'protocol.allocation.messages:BidsHash'),
        _message(114, 'protocol.allocation.messages:BidsKnown'),
        _message(115, 'protocol.allocation.messages:BidTerms'),
    ),
    commands=(
        LogCommandKind(17, 'protocol.roster:WorkerRoster', format=19),
        LogCommandKind(18, 'protocol.itinerary_table:ItineraryTable', format=20),
    ),
    records=(
        RecordKind(LOAD_KEY, 1, 'runtime.records:KeptLoad'),
        RecordKind(NEW_DISK_KEY, 2, 'runtime.records:LoadUnchecked'),
    ),
    verbs=(Verb('tasks', 'cli'),),
    client=ClientAttribute(
        'tasks',
        'client.methods:Tasks',
        'client.methods:AsyncioTasks',
        title='Tasks',
        exports=(
            'client.duty:DutyReason',
            'client.explanations:WorkExplanation',
            'client.methods:TaskOutcome',
            'client.state:TaskList,TaskState',
            'client.waiting:TaskRun',
            'protocol.execution.assignment:AssignedTask,TaskEnd',
            'protocol.explanations:TaskCause,TaskExplanation,WorkerActivity,WorkerSummary',
            'protocol.itinerary:Itinerary,LoadResolution,LoadState,TaskPlace',
            'protocol.operations:ReportKind,TaskResultStatus',
            'protocol.record:TaskStatus',
        ),
    ),
    part=Part('node.interface:TaskInterface'),
    diagnostics=(
        Diagnostic('tasks', 'task_problems', separator='; '),
        Diagnostic('bids bent back', 'bids_bent'),
    ),
    schema='checks:SCHEMA',
    executables=(
        Executable(
            NAV_WORKER,
            'worker.nav_worker',
            validator='worker.validation:validate_worker',
            publishes=(
                *('worker', 'worker_condition', 'hold_motion', 'keep_place', 'odometry_pose'),
                'diagnostics',
            ),
            subscribes=(
                'stop_state',
                'task_order',
                'task_step',
                'worker_directive',
                'battery_state',
                'drive_status',
                'scan',
                'tf',
                'tf_static',
                'local_channel',
            ),
            services=(
                *('range', 'key_value', 'explain_work', 'list_routes', 'report_task'),
                *('propose', 'read'),
                *('navigate_to_pose', 'navigate_on_route', 'dock_robot', 'undock_robot'),
            ),
        ),
    ),
    reserved=(
        ReservedName(NameSpace.KEY, 'swarm_consensus/tasks/...', None),
        ReservedName(NameSpace.KEY, 'swarm_consensus/task_objects/...', None),
        ReservedName(NameSpace.KEY, 'shift_log/...', WRITE_HISTORY),
    ),
    names=(
        topic(
            'worker',
            'WorkerState',
            "Availability and position of this robot's worker.",
            IN,
            rank=19,
            stations=newest(READ_TASKS, publish=(_WORK,)),
        ),
        topic(
            'worker_condition',
            'WorkerCondition',
            "Battery level of this robot's worker, and its reason for a pause.",
            IN,
            rank=19,
            stations=newest(READ_TASKS, publish=(_WORK,)),
        ),
        topic(
            'task_order',
            'TaskOrder',
            'Tasks that this robot has to do.',
            OUT,
            rank=20,
            stations=offer(READ_TASKS, depth=20),
        ),
        topic(
            'task_step',
            'TaskStep',
            'Steps of transports, and tasks with a location or heading, that this robot has to do.',
            OUT,
            rank=20,
            stations=offer(READ_TASKS, depth=20),
        ),
        topic(
            'worker_directive',
            'WorkerDirective',
            "What this robot's worker has to do without a task.",
            OUT,
            rank=20,
            stations=LOCAL,
        ),
        topic(
            'battery_state',
            'sensor_msgs/msg/BatteryState',
            'The battery of this robot, for nav_worker.',
            overridable=False,
            rank=21,
            stations=LOCAL,
        ),
        topic(
            'task_events',
            'TaskState',
            'Changes of tasks, as this robot applies them.',
            OUT,
            rank=22,
            stations=offer(READ_TASKS),
        ),
        service(
            'add_task',
            'AddTask',
            'Add a task at a place.',
            rank=16,
            stations=offer(ADD_TASK),
            channel=ChannelValues('TaskRequest', 'TaskResponse', idempotent=True),
        ),
        service(
            'add_task_with_data',
            'AddTaskWithData',
            'Add a task that has data, or is at an object of the map.',
            rank=17,
            stations=offer(ADD_TASK),
            channel=ChannelValues('TaskWithDataRequest', 'TaskResponse', idempotent=True),
        ),
        service(
            'add_task_with_places',
            'AddTaskWithPlaces',
            'Add a transport, or a task with a location name or a heading.',
            rank=17,
            stations=offer(ADD_TASK),
            channel=ChannelValues('TaskRequest', 'TaskResponse', idempotent=True),
        ),
        service(
            'add_task_with_terms',
            'AddTaskWithTerms',
            'Add a task for one robot, or a transport with confirmations.',
            rank=17,
            stations=offer(ADD_TASK),
        ),
        service(
            'confirm_step',
            'ConfirmStep',
            'Confirm the step at which a transport waits.',
            rank=18,
            stations=offer(_CONFIRM),
        ),
        service(
            'resolve_transport',
            'ResolveTransport',
            'Say where the load of a waiting transport is.',
            rank=18,
            stations=offer(_RESOLVE),
            channel=ChannelValues('TaskRequest', 'TaskResponse', idempotent=True),
        ),
        service(
            'cancel_task',
            'CancelTask',
            'Cancel a task.',
            rank=18,
            stations=offer(_CANCEL),
            channel=ChannelValues('TaskRequest', 'TaskResponse', idempotent=True),
        ),
        service(
            'list_tasks',
            'ListTasks',
            'List tasks.',
            rank=19,
            stations=offer(READ_TASKS),
            channel=ChannelValues('TasksRequest', 'TasksResponse', idempotent=True),
        ),
        service(
            'explain_work',
            'ExplainWork',
            'Explain why tasks wait or were awarded, and list the workers.',
            rank=19,
            stations=offer(READ_TASKS),
            channel=ChannelValues('ExplainRequest', 'ExplainResponse', idempotent=True),
        ),
        # Not on the local channel, where a report would overtake an earlier message on `worker`.
        service(
            'report_task',
            'ReportTask',
            'Report the result of a task of this robot.',
            rank=20,
            stations=LOCAL,
        ),
        _nav2('navigate_to_pose', 'nav2_msgs/action/NavigateToPose', _NAVIGATE),
        _nav2('dock_robot', 'nav2_msgs/action/DockRobot', 'Dock this robot; Nav2 offers it.'),
        _nav2('undock_robot', 'nav2_msgs/action/UndockRobot', 'Undock this robot; Nav2 offers it.'),
    ),
)
