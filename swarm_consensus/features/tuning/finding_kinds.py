"""The kinds of findings of the feature `tuning`."""

from swarm_consensus.core.health.finding import FindingGroup, FindingKind

POLICY_DIFFERS = FindingKind(
    'policy-differs',
    FindingGroup.SETTINGS,
    meaning="the doctor's file has a policy that is [not in "
    'force](tuning.md#where-file-and-swarm-differ)',
    fix='run `swarm tune`, or correct the file',
)
POLICY_NEEDS_RESTART = FindingKind(
    'policy-needs-restart',
    FindingGroup.SETTINGS,
    meaning="a policy in the doctor's file differs in a key that cannot be tuned",
    fix='copy the file, and restart the robots',
)
POLICY_OVERRIDDEN = FindingKind(
    'policy-overridden',
    FindingGroup.SETTINGS,
    meaning='a robot has started with a file whose policy an earlier `swarm tune` overrides',
    fix='run `swarm tune` with that file, or update the file and restart',
)
