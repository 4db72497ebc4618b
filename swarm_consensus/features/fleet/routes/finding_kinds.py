"""The kinds of findings of the feature `routes`."""

from swarm_consensus.core.health.finding import FindingGroup, FindingKind

ROBOT_LOST = FindingKind(
    'robot-lost',
    FindingGroup.RIGHT_OF_WAY,
    meaning='a robot has a reserved floor area but no longer reports, or is driven by hand '
    'without a known position',
    fix='bring it back, or remove it and [clear it](routes.md#clear-a-lost-robot)',
    button='clearRobot',
)
ROBOT_REPLACED = FindingKind(
    'robot-replaced',
    FindingGroup.RIGHT_OF_WAY,
    meaning='a robot with a new disk has closed the area that was reserved under its name',
    fix='check that no robot is left there, and reopen the area',
    button='reopenArea',
)
ROBOT_IN_THE_WAY = FindingKind(
    'robot-in-the-way',
    FindingGroup.RIGHT_OF_WAY,
    meaning='a robot stays where a script or RViz sent it, and blocks others',
    fix='call its service `park`',
    button='serviceReporter',
)
FLOOR_CONFLICT = FindingKind(
    'floor-conflict',
    FindingGroup.RIGHT_OF_WAY,
    meaning='two robots reserve overlapping areas; neither drives',
    fix='move one of them away by hand',
    button='driveRobot',
)
GOAL_CLOSED_OFF = FindingKind(
    'goal-closed-off',
    FindingGroup.RIGHT_OF_WAY,
    meaning='a closed area, or an [obstacle](routes.md#obstacles) that has stayed for 2.5 '
    "minutes, cuts off the robot's goal",
    fix='reopen the area, remove the obstacle, or cancel the goal',
    button='reopenAnyArea',
)
ROBOT_IN_CLOSED_AREA = FindingKind(
    'robot-in-closed-area',
    FindingGroup.RIGHT_OF_WAY,
    meaning='this robot has not left a [closed area](routes.md#close-an-area) within 45 s',
    fix='give it a goal or a parking spot outside, or drive it out by hand',
    button='driveReporter',
)
FOLLOW_PATH_MISSING = FindingKind(
    'follow-path-missing',
    FindingGroup.RIGHT_OF_WAY,
    meaning='`route_driver` finds no active server of `follow_path`',
    fix="start Nav2's `controller_server` in the robot's namespace",
)
NAV2_PLUGIN_UNKNOWN = FindingKind(
    'nav2-plugin-unknown',
    FindingGroup.RIGHT_OF_WAY,
    meaning='`route_driver` selects a controller or checker that `controller_server` lacks, or '
    'several exist and none is selected',
    fix='set the plugin id in the section `route_driver`',
)
NAV2_ASSUMPTION = FindingKind(
    'nav2-assumption',
    FindingGroup.RIGHT_OF_WAY,
    meaning='a [parameter of Nav2](nav2.md) breaks an assumption of right of way',
    fix='set the named value',
)
NAV2_SLOW = FindingKind(
    'nav2-slow',
    FindingGroup.RIGHT_OF_WAY,
    meaning="a [parameter of Nav2](nav2.md) slows the robot down, as AMCL's defaults "
    'do. Only the doctor shows this',
    fix='set the named value, or pass `--ignore nav2-slow`',
)
LOCALIZATION_POOR = FindingKind(
    'localization-poor',
    FindingGroup.RIGHT_OF_WAY,
    meaning="the pose's reported standard deviation exceeds `site.uncertainty_max`, so the robot "
    'stops',
    fix='give its localization the true pose, or drive it by hand',
    button='driveReporter',
)
FLOOR_TOO_NARROW = FindingKind(
    'floor-too-narrow',
    FindingGroup.RIGHT_OF_WAY,
    meaning='other robots are in the way of [a wider '
    'reservation](routes.md#the-width-of-the-floor) that the robot needs',
    fix='move a robot that it waits for, or improve its localization',
    button='driveReporter',
)
ROBOT_OFF_MAP = FindingKind(
    'robot-off-map',
    FindingGroup.RIGHT_OF_WAY,
    meaning='the pose is in a wall, outside the map, or in a keepout zone',
    fix='localize the robot again and check its map, or drive it out by hand',
    button='driveReporter',
)
MAP_DIFFERS = FindingKind(
    'map-differs',
    FindingGroup.RIGHT_OF_WAY,
    meaning='`route_driver` finds that the walls on the topic `map` differ from `site.map`',
    fix="give `map_server` the site's file",
)
