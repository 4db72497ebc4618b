"""The kinds of findings of the tally. Run `make generate` after a change."""

from swarm_consensus.core.health.finding import FindingGroup, FindingKind

AMOUNT_REFUSED = FindingKind(
    'tally-amount-refused',
    FindingGroup.WORK,
    meaning='a robot has refused the amount of its last addition, so the tally may be too low',
    fix='add a valid amount, or raise `tally_amount_max`',
    button='serviceReporter',
)
