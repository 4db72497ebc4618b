"""What users are told about the limit on the number of stored subjects."""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.core.health.finding import Finding, Severity
from swarm_consensus.features.agreed.finding_kinds import AGREED_SUBJECTS_FULL
from swarm_consensus.features.agreed.protocol.agreement import Agreement

_FIX = 'set or shorten `keep` on all robots'


def limit_reason(agreement: Agreement) -> str:
    """Return why a new subject is refused."""
    return f'the level agreed holds its limit of {agreement.config.subjects_max} subjects; {_FIX}'


def limit_findings(agreement: Agreement) -> Iterator[Finding]:
    """Yield a warning from half of the limit, and an error at the limit."""
    count = agreement.subject_count
    limit = agreement.config.subjects_max
    if 2 * count >= limit:
        yield AGREED_SUBJECTS_FULL.finding(
            text=f'the level agreed holds {count} subjects, and refuses new ones at {limit}',
            fix=_FIX,
            severity=Severity.ERROR if count >= limit else Severity.WARNING,
        )
