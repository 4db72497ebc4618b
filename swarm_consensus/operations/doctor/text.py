"""The result of the doctor as text."""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.core.decide.beliefs.belief_health import listed
from swarm_consensus.operations.doctor.diagnosis import Diagnosis


def diagnosis_lines(diagnosis: Diagnosis) -> Iterator[str]:
    """Yield each finding with its fix, what was not examined, and a summary."""
    for each in diagnosis.findings:
        robots = f'{listed(each.robots)}: ' if each.robots else ''
        yield f'{each.severity.upper()} [{each.code}] {robots}{each.text}'
        if each.fix:
            yield f'  fix: {each.fix}'
    yield from (f'not examined: {line}' for line in diagnosis.unexamined)
    swarm = f'swarm {diagnosis.swarm}: ' if diagnosis.swarm else ''
    heard, found = _counted(len(diagnosis.statuses), 'robot'), len(diagnosis.findings)
    yield f'{swarm}{heard} heard, {_counted(found, "finding")}'


def _counted(count: int, noun: str) -> str:
    return f'{count or "no"} {noun}{"" if count == 1 else "s"}'
