"""The kinds of findings of the feature `missions`."""

from swarm_consensus.core.health.finding import FindingGroup, FindingKind

MISSION_FAILED = FindingKind(
    'mission-failed',
    FindingGroup.WORK,
    meaning="a mission failed; a child mission's failure is left to the parent mission",
    fix="read the mission's history, and acknowledge the finding",
    button='showMission',
)
MISSION_STALLED = FindingKind(
    'mission-stalled',
    FindingGroup.WORK,
    meaning='no robot runs the mission or its step, its code does not match its history, or a '
    'step keeps failing',
    fix='start a robot that has the code, or cancel the mission',
    button='cancelMission',
)
