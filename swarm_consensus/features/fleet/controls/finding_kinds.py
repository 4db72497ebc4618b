"""The kinds of findings of the feature `controls`."""

from swarm_consensus.core.health.finding import FindingGroup, FindingKind

CONFIRMATION_OVERDUE = FindingKind(
    'confirmation-overdue',
    FindingGroup.WORK,
    meaning='a transport has waited for [a confirmation](controls.md#a-person-confirms-a-step) '
    'beyond its timeout',
    fix='confirm it, or resolve its load',
    button='confirmStep',
)
FLEET_PARKED = FindingKind(
    'fleet-parked',
    FindingGroup.WORK,
    meaning='[all robots are told to park](controls.md#park-all)',
    fix='release the robots when they may work again',
    button='releaseRobots',
)
ORDER_FAILED = FindingKind(
    'order-failed',
    FindingGroup.WORK,
    meaning='a robot cannot follow an operator\'s order, or has not parked after "park all"',
    fix='clear its way, or move it by hand',
    button='driveOrShowRobot',
)
ALARM_PENDING = FindingKind(
    'alarm-pending',
    FindingGroup.WORK,
    meaning='the order of the topic `park_all` cannot be committed: there is no quorum',
    fix='move the robots by hand',
)
