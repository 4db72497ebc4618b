"""The kinds of findings of the feature `rollout`."""

from swarm_consensus.core.health.finding import FindingGroup, FindingKind

MODEL_BEHIND = FindingKind(
    'model-behind',
    FindingGroup.SENSORS,
    meaning='a node does not run the [file that the swarm has '
    'chosen](rollout.md#after-the-decision)',
    fix='push that file again, or roll it back',
)
