"""The kinds of findings of the feature `agreed`."""

from swarm_consensus.core.health.finding import FindingGroup, FindingKind

AGREED_SUBJECTS_FULL = FindingKind(
    'agreed-subjects-full',
    FindingGroup.SWARM,
    meaning='the level `agreed` holds 50,000 subjects; at 100,000 it refuses new ones, and the '
    'finding is an error',
    fix='set or shorten [`keep`](agreed.md#forgetting-instances)',
)
AGREED_OVERLOADED = FindingKind(
    'agreed-overloaded',
    FindingGroup.SWARM,
    meaning='the level `agreed` exceeds its [share of the '
    'radio](agreed.md#how-many-robots-it-is-meant-for), so new epochs wait',
    fix='decide less at this level, or use `level: committed`',
)
