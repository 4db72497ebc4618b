"""The kinds of findings of the feature `metrics`."""

from swarm_consensus.core.health.finding import FindingGroup, FindingKind

NO_METRICS = FindingKind(
    'no-metrics',
    FindingGroup.MACHINE,
    meaning='the [metrics endpoint](monitoring.md#ports-and-addresses) cannot start',
)
