"""The words for the age and the certainty of an answer."""

from __future__ import annotations

import math

from swarm_consensus.core.base.confidence import format_confidence_percent
from swarm_consensus.core.decide.values.estimates import COVERAGE

# Takes the place of the confidence of a label.
INTERVAL = f'{format_confidence_percent(COVERAGE)} interval'


def age_text(age_s: float | None) -> str:
    """Return the age of evidence, rounded up so that it never looks younger."""
    if age_s is None or not 0.0 <= age_s < math.inf:
        return 'of unknown age'
    for unit, unit_s in (('h', 3600), ('min', 60)):
        if age_s > 2 * unit_s:
            return f'{math.ceil(age_s / unit_s)} {unit} old'
    return f'{math.ceil(age_s) if age_s > 10 else math.ceil(10 * age_s) / 10:g} s old'
