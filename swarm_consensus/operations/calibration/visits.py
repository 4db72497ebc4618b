"""The series of a video: its scores, and the truth from a table of the times with an object."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import combinations
import math
from pathlib import Path
from typing import TypeVar

import numpy as np

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.fusion.rules import Floats
from swarm_consensus.operations.calibration.examples import UNKNOWN, CalibrationError, Indices, Note
from swarm_consensus.operations.calibration.label_names import LabelMatcher
from swarm_consensus.operations.calibration.limits import PERIODS_MAX, require_at_most
from swarm_consensus.operations.calibration.subscriber import ABSENT, NEITHER, PRESENT, stretches
from swarm_consensus.operations.calibration.tables import read_table

STEP_S = 0.05
# Typed times are inexact, so this much before and after each change is not scored.
EDGE_S = 0.5
# A period may end this long after the video, as when a player rounds its length up.
_OVERHANG_S_MAX = 2.0
# The filter hardly depends on the rate, and each image takes time.
RATE_MAX_HZ = 10.0

_Image = TypeVar('_Image')


@value
class ScoreSeries:
    """The best scores that would reach a robot's filter, and the time of the last image."""

    times_s: Floats
    scores: Floats
    end_s: float


@value
class LabelledPeriod:
    """One row of the table; `truth` is ABSENT, PRESENT or UNKNOWN."""

    place: str
    start_s: float
    end_s: float
    truth: int


@value
class TrueVisits:
    """The truth at moments that are STEP_S apart, from 0: ABSENT, PRESENT or NEITHER."""

    truth: Indices

    @property
    def moments_s(self) -> Floats:
        """Return the time of each moment."""
        return np.arange(len(self.truth), dtype=np.float64) * STEP_S

    @property
    def numbers(self) -> Indices:
        """Return the number of each moment's visit, from 1; 0 outside. Empty time parts two."""
        is_scored = self.truth != NEITHER
        is_there = self.truth[is_scored] == PRESENT
        numbers = np.zeros(len(self.truth), np.intp)
        numbers[is_scored] = np.cumsum(np.diff(is_there, prepend=False) & is_there) * is_there
        return numbers

    @property
    def count(self) -> int:
        """Return the number of separate visits."""
        return int(self.numbers.max())

    def time_s(self, truth: int) -> float:
        """Return the scored time with this truth."""
        return int((self.truth == truth).sum()) * STEP_S


def due_images(
    images: Iterable[tuple[float, _Image]], rate_max_hz: float
) -> Iterator[tuple[float, _Image]]:
    """Yield the first image of each period of `rate_max`, or of RATE_MAX_HZ if that is lower."""
    rate_hz = min(rate_max_hz or math.inf, RATE_MAX_HZ)
    period = -1
    for time_s, image in images:
        if round(time_s * rate_hz) > period:
            period = round(time_s * rate_hz)
            yield time_s, image


def missed_visits(numbers: Indices, answers: Indices) -> int:
    """Return how many visits have a false all-clear, given `TrueVisits.numbers`."""
    return len(np.unique(numbers[(numbers > 0) & (answers == ABSENT)]))


def clock_text(time_s: float) -> str:
    """Return a time as m:ss.s."""
    minutes, tenths = divmod(round(10 * time_s), 600)
    return f'{minutes}:{tenths / 10:04.1f}'


def read_periods(path: Path, matcher: LabelMatcher, note: Note) -> list[LabelledPeriod]:
    """
    Read the columns `start,end`, and optionally `label`; without it, each row is `present`.

    :raises CalibrationError: the table is invalid, or has no row with an object.
    """
    table = read_table(path, ('start', 'end'))
    require_at_most(path, len(table.rows), PERIODS_MAX, 'periods')
    truths = dict.fromkeys(table.rows, PRESENT)
    if table.rows and 'label' in table.columns:
        labels = {row: row.required(table.columns['label']) for row in table.rows}
        known = matcher.truths(labels.values())
        truths = {row: known.get(label, UNKNOWN) for row, label in labels.items()}
    periods = [
        LabelledPeriod(row.place, *row.period_s(table.columns), truth)
        for row, truth in truths.items()
    ]
    if PRESENT not in truths.values():
        raise CalibrationError(f'{path} has no period in which the object is present')
    for one, other in combinations(periods, 2):
        overlaps = one.start_s < other.end_s and other.start_s < one.end_s
        if overlaps and {one.truth, other.truth} == {ABSENT, PRESENT}:
            raise CalibrationError(f'{one.place} and {other.place} overlap, and contradict')
    if ABSENT in truths.values():
        note('The table has rows with `absent`, so the time that it leaves out is not scored.')
    return periods


def true_visits(periods: Sequence[LabelledPeriod], duration_s: float) -> TrueVisits:
    """
    Return the truth of a video. Unless a period is ABSENT, all time outside the periods is.

    :raises CalibrationError: a period lies outside the video, or no time is empty.
    """
    lists_absent = any(period.truth == ABSENT for period in periods)
    truth = np.full(max(round(duration_s / STEP_S), 1), NEITHER if lists_absent else ABSENT)
    # The periods that are not scored come last, because they override the others.
    for period in sorted(periods, key=lambda period: period.truth == UNKNOWN):
        if period.start_s >= duration_s or period.end_s > duration_s + _OVERHANG_S_MAX:
            raise CalibrationError(
                f'{period.place}: the period ends at {clock_text(period.end_s)}, but the images '
                f'at {clock_text(duration_s)}. Times count from the start, in seconds or as m:ss'
            )
        first = int(period.start_s / STEP_S)
        end = max(round(period.end_s / STEP_S), first + 1)
        truth[first:end] = NEITHER if period.truth == UNKNOWN else period.truth
    visits = TrueVisits(_without_edges(truth))
    for label, text in ((PRESENT, 'with'), (ABSENT, 'without')):
        if not visits.time_s(label):
            raise CalibrationError(
                f'the table leaves no time {text} the object; the fit needs some of both'
            )
    return visits


def _without_edges(truth: Indices) -> Indices:
    """Return the truth without EDGE_S at the ends of each stretch. A short visit keeps half."""
    edge = round(EDGE_S / STEP_S)
    trimmed = np.full(len(truth), NEITHER, np.intp)
    for first, end in stretches(truth == ABSENT):
        trimmed[first + edge : max(end - edge, 0)] = ABSENT
    for first, end in stretches(truth == PRESENT):
        own_edge = min(edge, (end - first) // 4)
        trimmed[first + own_edge : end - own_edge] = PRESENT
    return trimmed
