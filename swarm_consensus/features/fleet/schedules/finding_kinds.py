"""The kinds of findings of the feature `schedules`."""

from swarm_consensus.core.health.finding import FindingGroup, FindingKind

SCHEDULES_INACTIVE = FindingKind(
    'schedules-inactive',
    FindingGroup.SCHEDULES,
    meaning="the [schedules](schedules.md) in the robot's `swarm.yaml` differ from those in the "
    'log',
    fix='give all robots the same file; delete schedules if there are too many',
)
SCHEDULE_CLOCK = FindingKind(
    'schedule-clock',
    FindingGroup.SCHEDULES,
    meaning='no majority of the voters agrees on the time, or their clocks have gone back by over '
    '60 s',
    fix='[set the clocks](schedules.md#clocks)',
)
SCHEDULE_FAILED = FindingKind(
    'schedule-failed',
    FindingGroup.SCHEDULES,
    meaning='a scheduled run was missed or refused, and no run has started since; or the robot '
    'lacks croniter or the time zone',
    fix='see `swarm schedules`; trigger the schedule, or install what is missing',
    button='showSchedules',
)
SCHEDULE_STUCK = FindingKind(
    'schedule-stuck',
    FindingGroup.SCHEDULES,
    meaning='work is unfinished two scheduled runs later, and older than `schedules_stuck_after`',
    fix='cancel it, or raise that setting',
    button='cancelRun',
)
