"""The kinds of findings of the feature `tasks`."""

from swarm_consensus.core.health.finding import FindingGroup, FindingKind

TASK_IMPOSSIBLE = FindingKind(
    'task-impossible',
    FindingGroup.WORK,
    meaning='an open task has no path, or no worker with the required capability, payload, team '
    'or range. With thousands of tasks, detection may take minutes',
    fix='start a suitable robot, or cancel the task',
    button='cancelTask',
)
LOAD_WAITING = FindingKind(
    'load-waiting',
    FindingGroup.WORK,
    meaning='a transport cannot continue, and its load may be on a robot',
    fix='[find the load](tasks.md#transports)',
    button='resolveLoad',
)
LOAD_UNKNOWN = FindingKind(
    'load-unknown',
    FindingGroup.WORK,
    meaning='after a restore or recovery, a robot carries a load that the log does not list, and '
    'takes no tasks',
    fix='unload it, and acknowledge the finding at that robot',
)
TRANSPORT_MAY_REPEAT = FindingKind(
    'transport-may-repeat',
    FindingGroup.WORK,
    meaning='a mission from before a restore or a recovery has added a transport',
    fix='[check its load](tasks.md#when-the-log-is-wrong-about-a-load), and acknowledge the '
    'finding',
)
TASKS_STALLED = FindingKind(
    'tasks-stalled',
    FindingGroup.WORK,
    meaning='all capable robots are unavailable or blocked, an idle robot is not assigned a '
    'waiting task, or a task keeps failing',
    fix='[see why the task waits](tasks.md)',
    button='cancelTask',
)
TASKS_FAILED = FindingKind(
    'tasks-failed',
    FindingGroup.WORK,
    meaning='tasks ended as `FAILED` or `EXPIRED`',
    fix='add the tasks again, and acknowledge the finding',
)
WORKER_SILENT = FindingKind(
    'worker-silent',
    FindingGroup.WORK,
    meaning='a worker stopped reporting without going off duty',
    fix='restart it, and see its log',
    button='serviceReporter',
)
WORKER_SUSPECT = FindingKind(
    'worker-suspect',
    FindingGroup.WORK,
    meaning='a robot fails tasks that others complete',
    fix='inspect the robot; a completed task clears the finding',
    button='serviceReporter',
)
WORKER_PAUSED = FindingKind(
    'worker-paused',
    FindingGroup.WORK,
    meaning='a worker pauses for long or repeatedly, or recently lost Nav2. Stops and charging do '
    'not count',
    fix='fix the reported cause',
    button='serviceReporter',
)
ROBOT_STUCK = FindingKind(
    'robot-stuck',
    FindingGroup.WORK,
    meaning='`nav_worker` has goals, but the robot does not move',
    fix='check its lidar, its motors and its surroundings',
    button='serviceReporter',
)

LONG_WAIT = FindingKind(
    'long-wait',
    FindingGroup.RIGHT_OF_WAY,
    meaning='a robot with `nav_worker` has stood for 5 minutes, waiting for another robot or an '
    'obstacle',
    fix='remove the obstacle, or let the other robot [park](routes.md#driving-with-nav2)',
    button='driveReporter',
)
