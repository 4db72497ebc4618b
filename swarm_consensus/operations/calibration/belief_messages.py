"""Assigns the Belief messages of a recording to things, by their instance or by their time."""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from itertools import pairwise
from pathlib import Path
from typing import Any

import numpy as np

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.fusion.rules import Floats
from swarm_consensus.core.decide.policy.settings import serving
from swarm_consensus.operations.calibration.examples import CalibrationError, Note
from swarm_consensus.operations.calibration.recorded import RecordedThings
from swarm_consensus.operations.calibration.tables import CsvTable, read_table
from swarm_consensus.operations.calibration.target import CalibrationTarget

# Seconds since the start of the recording, and a Belief message.
TimedMessage = tuple[float, Any]


@value
class _Belief:
    time_s: float
    subject: str
    robot: int
    log_likelihood: Floats


@value
class _Period:
    start_s: float
    end_s: float
    name: str
    label: str


def things_in_messages(
    messages: Iterable[TimedMessage], truth: Path, target: CalibrationTarget, note: Note
) -> RecordedThings:
    """
    Return one belief of each robot for each thing in the table of true labels.

    :raises CalibrationError: the table is invalid.
    """
    table = read_table(truth, ('thing', 'label'), ('start', 'end', 'label'))
    beliefs = _usable(messages, target, note)
    if table.columns.keys() >= {'start', 'end'}:
        return _by_period(beliefs, _periods(table, note))
    prefix = f'{target.policy.name}/'
    first: dict[str, dict[int, Floats]] = defaultdict(dict)
    for belief in beliefs:
        first[belief.subject.removeprefix(prefix)].setdefault(belief.robot, belief.log_likelihood)
    labels = table.labels_by_thing(note)
    return RecordedThings(first, {name.removeprefix(prefix): labels[name] for name in labels})


def _usable(
    messages: Iterable[TimedMessage], target: CalibrationTarget, note: Note
) -> Iterator[_Belief]:
    policy = target.policy
    skipped: Counter[str] = Counter()
    for time_s, message in messages:
        row = np.array(message.log_likelihood, np.float64)
        has_labels = (
            message.labels_hash == policy.labels_hash or tuple(message.labels) == policy.labels
        )
        if not serving({policy.name}, message.subject):
            skipped['they are about other subjects'] += 1
        elif message.robot not in target.robots:
            skipped[f'the swarm has no robot "{message.robot}"'] += 1
        elif not has_labels or len(row) != len(policy.labels):
            skipped["their labels differ from the subject's"] += 1
        elif not np.isfinite(row).all():
            skipped['they are not finite'] += 1
        else:
            yield _Belief(time_s, message.subject, target.robots.index(message.robot), row)
    for reason, count in skipped.items():
        note(f'Skipped {count} beliefs, as {reason}.')


def _periods(table: CsvTable, note: Note) -> list[_Period]:
    periods = []
    for row in table.labelled_rows(note):
        start_s, end_s = row.period_s(table.columns)
        name = f'{start_s} to {end_s} s'
        periods.append(_Period(start_s, end_s, name, row.cells[table.columns['label']]))
    periods.sort(key=lambda period: period.start_s)
    for earlier, later in pairwise(periods):
        if later.start_s < earlier.end_s:
            raise CalibrationError(f'the periods {earlier.name} and {later.name} overlap')
    return periods


def _by_period(beliefs: Iterable[_Belief], periods: list[_Period]) -> RecordedThings:
    """Take the belief nearest to the middle of each period, because its ends are inexact."""
    nearest: dict[str, dict[int, Floats]] = defaultdict(dict)
    offsets_s: dict[tuple[int, int], float] = {}
    subjects: dict[int, str] = {}
    for belief in beliefs:
        index = bisect_right(periods, belief.time_s, key=lambda period: period.start_s) - 1
        if index < 0 or belief.time_s >= periods[index].end_s:
            continue
        period = periods[index]
        if subjects.setdefault(index, belief.subject) != belief.subject:
            raise CalibrationError(
                f'the period {period.name} has beliefs on {subjects[index]} and {belief.subject}; '
                'label instances with the columns `thing,label`'
            )
        offset_s = abs(belief.time_s - (period.start_s + period.end_s) / 2)
        if offset_s < offsets_s.get((index, belief.robot), np.inf):
            offsets_s[index, belief.robot] = offset_s
            nearest[period.name][belief.robot] = belief.log_likelihood
    return RecordedThings(nearest, {period.name: period.label for period in periods})
