"""The parts of an explanation that differ for a subject of numbers."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from swarm_consensus.core.decide.fusion.number_fusion import OUTLIER_DEVIATIONS
from swarm_consensus.core.decide.values.estimates import NumberEstimate, Quantity, quantities_at
from swarm_consensus.features.event_log.protocol.evidence import VoteRecord, measurement_text
from swarm_consensus.views.answer_text import INTERVAL
from swarm_consensus.views.evidence.explanation import (
    PolicyCheck,
    Stance,
    Testimony,
    names_text,
    robots_text,
)
from swarm_consensus.views.values import DecisionLine

NUMBER_FUSIONS = {
    'log_linear': 'log_linear: the mean of the measurements, weighted by their precision',
    'linear': 'linear: the mean of the measurements, with an interval as wide as theirs',
    'median': 'median: the median of the measurements',
}


def estimate_sentence(who: str, line: DecisionLine) -> str:
    """Return the beginning of the sentence about an answer."""
    found = f'{line.choice} ({INTERVAL}) for {line.subject}'
    if line.status == 'LOW_CONFIDENCE':
        return f'{who} took {found} as the best guess, less precise than the tolerance'
    if line.status == 'NOT_ROBUST':
        return f'{who} found {found}, if no robot lied'
    return f'{who} decided on {found}'


def measurement_testimony(
    vote: VoteRecord, quantities: Sequence[Quantity], estimates: Sequence[NumberEstimate]
) -> Testimony:
    """Return a robot's report; it dissents if neither its error nor the tolerance explains it."""
    details = []
    quantities = quantities_at(quantities, estimates)
    for quantity, number, estimate in zip(quantities, vote.measured, estimates, strict=False):
        distance = quantity.distance(number.value, estimate.value)
        if distance > max(OUTLIER_DEVIATIONS * number.deviation, quantity.tolerance):
            details.append(f'{number.name} is {quantity.shown(distance, digits=3)} from the answer')
    stance = Stance.DISSENTS if details else Stance.AGREES
    if vote.weight != 1:
        details.append(f'weight {vote.weight:g}')
    return Testimony(
        vote.robot,
        stance,
        label=measurement_text(vote.measured),
        probability=None,
        sure='',
        detail=', '.join(details),
        measured=vote.measured,
    )


def measurement_tally(testimonies: Sequence[Testimony]) -> str:
    """Return a clause such as '3 robots measured it, and robot_3 is far from the answer'."""
    far = [testimony.robot for testimony in testimonies if testimony.stance is Stance.DISSENTS]
    clause = f'{robots_text(len(testimonies))} measured it'
    if not far:
        return clause
    return f'{clause}, and {names_text(far)} {"is" if len(far) == 1 else "are"} far from the answer'


def tolerance_checks(
    quantities: Sequence[Quantity], estimates: Sequence[NumberEstimate]
) -> Iterator[PolicyCheck]:
    """Yield the margin of each number, compared with its tolerance."""
    for quantity, estimate in zip(quantities_at(quantities, estimates), estimates, strict=False):
        yield PolicyCheck(
            f'Margin of {quantity.name}',
            demanded=f'± {quantity.shown(quantity.tolerance)}',
            reached=f'± {quantity.shown(estimate.margin)}',
            met=estimate.margin <= quantity.tolerance,
        )
