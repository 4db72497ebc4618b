"""
How fast the numbers of a subject change, and how far their fusion lags behind.

A measurement is true for the moment when it was taken. It then waits for the sensor's next one, or
for a renewal (core/decide/exchange/own_beliefs.py). `BeliefTable` keeps the last few of each robot,
and core/decide/answers/live_estimates.py widens an answer by the speed times the age.

A robot's speed comes from its own last changes, so the offset between two robots gives none, and
neither does a single step. The speeds and the times of all robots are fused by the subject's own
rule, so a liar moves them no more than it moves the value.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
from typing import NamedTuple

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.fusion.number_fusion import NumberSample, fused_value, samples_of
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.estimates import MAGNITUDE_MAX, Quantity, measured_pairs

CHANGES_MAX = 3
# A change of so many deviations is no noise. Smaller ones count as spread over at least this time.
NOISE_DEVIATIONS = 6.0
NOISE_SPAN_NS_MIN = SECOND


class TimedRow(NamedTuple):
    """A valid measurement, and when the sensor took it."""

    born_ns: int
    row: Sequence[float]


class Track(NamedTuple):
    """The last measurements of one robot, the newest last, and their weight."""

    rows: Sequence[TimedRow]
    weight: float


@value
class Drift:
    """
    The change of one number.

    :param speed_per_s: in the unit of the number, without a sign.
    :param measured_ns: the time for which the fused value holds.
    """

    speed_per_s: float
    measured_ns: int

    def lag(self, now_ns: int) -> float:
        """Return how far the number has moved since it was measured."""
        return self.speed_per_s * max(0, now_ns - self.measured_ns) / SECOND


def with_newest(rows: Sequence[TimedRow], newest: TimedRow) -> tuple[TimedRow, ...]:
    """Return the rows of a track after another measurement; their times strictly increase."""
    earlier = [row for row in rows if row.born_ns < newest.born_ns]
    return (*earlier[-CHANGES_MAX:], newest)


def drift_of(policy: Policy, tracks: Sequence[Track], now_ns: int) -> tuple[Drift, ...]:
    """Return the drift of each number, given the tracks of at least one robot."""
    newest = [samples_of(track.rows[-1].row, track.weight) for track in tracks]
    drifts = []
    for index, quantity in enumerate(policy.numbers):
        velocities = []
        ages_ns = []
        for track, samples in zip(tracks, newest, strict=True):
            deviation = samples[index].deviation
            velocities.append(NumberSample(_velocity(track.rows, index, quantity), deviation))
            ages_ns.append(NumberSample(now_ns - track.rows[-1].born_ns, deviation))
        speed_per_s = min(abs(fused_value(velocities, policy)), MAGNITUDE_MAX)
        drifts.append(Drift(speed_per_s, now_ns - round(fused_value(ages_ns, policy))))
    return tuple(drifts)


def _velocity(rows: Sequence[TimedRow], index: int, quantity: Quantity) -> float:
    changes = [
        (quantity.difference(after.row[index], before.row[index]), after.born_ns - before.born_ns)
        for before, after in pairwise(rows)
    ]
    noise = NOISE_DEVIATIONS * measured_pairs(rows[-1].row)[index][1]
    changes.sort(key=lambda each: abs(each[0]))
    if changes and abs(changes[-1][0]) > noise:
        # The largest change may be a step.
        changes.pop()
    total = sum(change for change, _ in changes)
    span_ns = sum(time_ns for _, time_ns in changes)
    if abs(total) <= noise:
        span_ns = max(span_ns, NOISE_SPAN_NS_MIN)
    return total * SECOND / span_ns
