"""The kinds of findings of the feature `charging`."""

from swarm_consensus.core.health.finding import FindingGroup, FindingKind

CHARGER_FAULTY = FindingKind(
    'charger-faulty',
    FindingGroup.WORK,
    meaning='a [charger](charging.md#a-visit) did not charge a robot',
    fix='check charger and robot; the next successful charge clears the finding',
    button='chargeReporter',
)
CHARGER_BLOCKED = FindingKind(
    'charger-blocked',
    FindingGroup.WORK,
    meaning='a robot did not reach a charger',
    fix='clear the way',
    button='chargeReporter',
)
BATTERY_RANGE_DIFFERS = FindingKind(
    'battery-range-differs',
    FindingGroup.WORK,
    meaning='the measured range is below half or above twice `battery_range`',
    fix='correct the setting, or check the battery and its driver',
)
CHARGER_HELD = FindingKind(
    'charger-held',
    FindingGroup.WORK,
    meaning='a robot with a reserved charger has been silent for `charge_timeout`',
    fix='bring the robot back, or remove it and [free the charger](charging.md#a-visit)',
    button='freeCharger',
)
ROBOT_STRANDED = FindingKind(
    'robot-stranded',
    FindingGroup.WORK,
    meaning='a robot must charge and gets no charger, or cannot undock',
    fix='charge it by hand, or repair or free a charger; check its docking server',
    button='serviceReporter',
)
BATTERY_LOW = FindingKind(
    'battery-low',
    FindingGroup.WORK,
    meaning='a robot stands with its battery below `battery_reserve`, and does not charge',
    fix='send it to charge, end what holds it, or charge it by hand',
    button='chargeReporter',
)
