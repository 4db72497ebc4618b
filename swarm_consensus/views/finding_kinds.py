"""The kinds of findings that the views report."""

from swarm_consensus.core.health.finding import FindingGroup, FindingKind

SEVERAL_LEADERS = FindingKind(
    'several-leaders',
    FindingGroup.SWARM,
    meaning='a Raft term has two leaders',
    fix='look for a second swarm of this name, or [a copied '
    'disk](storage.md#an-older-copy-of-a-disk)',
)
DASHBOARD_FAILED = FindingKind(
    'dashboard-failed',
    FindingGroup.SWARM,
    meaning="part of the dashboard's page failed",
    fix='[report it](#report-a-bug)',
)
