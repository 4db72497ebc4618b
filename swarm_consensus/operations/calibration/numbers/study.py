"""Fits a subject of numbers to the first half of a recording, and tests it on the second."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace as replaced
import math
from pathlib import Path

import numpy as np

from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.decide.fusion.rules import Floats
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.policy.settings import SubjectSettings
from swarm_consensus.core.decide.values.estimates import NumberEstimate, Quantity, quantities_at
from swarm_consensus.core.ros.node.consensus_settings import policy_from
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.operations.calibration.examples import CalibrationError
from swarm_consensus.operations.calibration.label_names import loose
from swarm_consensus.operations.calibration.numbers.errors import (
    NumberErrors,
    NumberSeries,
    errors_of,
    fit_errors,
    held_shares,
)
from swarm_consensus.operations.calibration.numbers.subscriber import (
    IntervalFigures,
    play_measurements,
)
from swarm_consensus.operations.calibration.settings_file import Edits
from swarm_consensus.operations.calibration.tables import read_table
from swarm_consensus.operations.calibration.target import (
    ClassifierEntry,
    KeyPath,
    KeyValues,
    key_path,
)
from swarm_consensus.operations.calibration.video_study import virtual_robots

# With fewer moments in each half, a share of 95 % cannot be seen.
MOMENTS_MIN = 20
HELD_MIN = 0.9
# The subscriber is simulated for at most this long.
PLAYED_S_MAX = 1800.0
# Later times are seconds since 1970.
_EPOCH_MIN_S = 1e9
_ERROR_KEYS = ('deviation_fields', 'variance_fields', 'deviation_output')
# A robot that overrides one of these gets a deviation of its own.
_SENSOR_KEYS = ('deviation', 'topic', 'fields', 'model')


@value
class NumberTarget:
    """A subject of numbers; `classifiers` are the entries whose `deviation` counts."""

    policy: Policy
    robots: tuple[str, ...]
    classifiers: tuple[ClassifierEntry, ...]


@value
class NumberStudy:
    """
    The result of a calibration.

    :param quantities: with the length that a degree has at the place of the recording.
    :param held: for each number, how often the fusion held the reference in the second half.
    """

    edits: Edits
    quantities: tuple[Quantity, ...]
    fitted: NumberErrors
    tested: NumberErrors
    held: Floats
    played_s: float
    subscriber: IntervalFigures

    @property
    def has_failed(self) -> bool:
        """Return whether the fit does not hold for the second half."""
        return bool((self.held < HELD_MIN).any() or (self.subscriber.held < HELD_MIN).any())


def number_target(swarm: Swarm, subject: str) -> NumberTarget:
    """Return a subject of numbers; raise CalibrationError if it is invalid."""
    try:
        settings = SubjectSettings.from_values(swarm.subjects[subject])
        policy = policy_from(subject, settings, len(swarm.robots))
    except ValueError as error:
        raise CalibrationError(f'{swarm.file.name}: {error}') from error
    entries: dict[KeyPath, ClassifierEntry] = {}
    for index, robot in enumerate(swarm.robots):
        for section in ('measurements', 'inference'):
            drafts = swarm.source.robots[index].nodes[section]
            for node, draft in zip(robot.sections[section], drafts, strict=True):
                if node.parameters.get('subject') == subject and takes_deviation(node.parameters):
                    path = key_path(draft, _SENSOR_KEYS)
                    entry = ClassifierEntry(section, path, node.name, node.parameters, robots=())
                    entry = entries.get(path, entry)
                    entries[path] = replace(entry, robots=(*entry.robots, index))
    return NumberTarget(policy, tuple(x.name for x in swarm.robots), tuple(entries.values()))


def takes_deviation(parameters: Mapping[str, object]) -> bool:
    """Return whether the key `deviation` of a node holds for all its measurements."""
    is_from_model = parameters.get('deviation_from', 'setting') != 'setting'
    return not is_from_model and not any(parameters.get(key) for key in _ERROR_KEYS)


def read_reference(path: Path, policy: Policy, start_s: float) -> NumberSeries:
    """Read a table with `time` and a column for each number; `start_s` is the recording's."""
    table = read_table(path, ('time',))
    headings = [loose(heading) for heading in table.headings]
    if missing := [x.name for x in policy.numbers if loose(x.name) not in headings]:
        raise CalibrationError(f'{path} has no column "{missing[0]}"')
    columns = [headings.index(loose(quantity.name)) for quantity in policy.numbers]
    rows = {}
    for row in table.rows:
        if all(row.cells[column] for column in columns):
            time_s = row.time_s(table.columns['time'])
            time_s -= start_s if time_s >= _EPOCH_MIN_S else 0.0
            rows[time_s] = [row.number(column) for column in columns], [0.0] * len(columns)
    return series_of(rows)


def series_of(rows: Mapping[float, tuple[list[float], list[float]]]) -> NumberSeries:
    """Return the series for values and deviations by time."""
    times_s = sorted(rows)
    values, deviations = (np.array([rows[at][part] for at in times_s]) for part in (0, 1))
    return NumberSeries(np.array(times_s), values, deviations)


def study_numbers(
    swarm: Swarm,
    target: NumberTarget,
    measured: Mapping[str, NumberSeries],
    reference: NumberSeries,
) -> NumberStudy:
    """
    Fit and test a subject.

    :param measured: by robot; only those with measurements.
    :raises CalibrationError: the data are too few.
    """
    policy = target.policy
    errors = errors_of(policy, measured, reference) if len(reference.times_s) > 1 else None
    moments = 0 if errors is None else len(errors.times_s)
    if errors is None or moments < 2 * MOMENTS_MIN:
        raise CalibrationError(
            f'only {moments} times of the reference have a measurement within half of '
            f'`evidence_age_max`, and {2 * MOMENTS_MIN} are needed; do both have the same clock?'
        )
    fitted = errors.part(slice(moments // 2))
    tested = errors.part(slice(moments // 2, None))
    groups = [_rows_of(entry, target, fitted) for entry in target.classifiers]
    deviations, correlation = fit_errors(policy, fitted, groups)
    place = zip(policy.numbers, reference.values[0].tolist(), strict=True)
    estimates = [NumberEstimate(quantity.name, number, 0.0) for quantity, number in place]
    quantities = tuple(quantities_at(policy.numbers, estimates))
    edits: dict[KeyPath, KeyValues] = {}
    for entry, group in zip(target.classifiers, groups, strict=True):
        # A model's deviation is in the unit of its output.
        units = np.array([1.0 if entry.has_model else x.metres_per_unit or 1.0 for x in quantities])
        written = [_rounded_up(each) for each in deviations[group[0]] * units]
        deviations[group] = written / units
        edits[entry.path] = {'deviation': written}
    if correlation is not None:
        edits['subjects', policy.name] = {'correlation': correlation}
        policy = replace(policy, correlation=correlation)
        keys = {**swarm.subjects[policy.name], 'correlation': correlation}
        swarm = replaced(swarm, subjects={**swarm.subjects, policy.name: keys})
    claimed = {
        robot: replace(series, deviations=np.maximum(series.deviations, least))
        for (robot, series), least in zip(measured.items(), deviations, strict=True)
    }
    played_s = tested.times_s[tested.times_s <= tested.times_s[0] + PLAYED_S_MAX]
    rows = np.searchsorted(reference.times_s, played_s)
    played = NumberSeries(played_s, reference.values[rows], reference.deviations[rows])
    return NumberStudy(
        edits,
        quantities,
        fitted,
        tested,
        held=held_shares(policy, tested, deviations),
        played_s=float(played_s[-1] - played_s[0]),
        subscriber=play_measurements(virtual_robots(swarm), policy, claimed, played),
    )


def _rows_of(entry: ClassifierEntry, target: NumberTarget, errors: NumberErrors) -> list[int]:
    robots = [target.robots[index] for index in entry.robots]
    rows = [row for row, robot in enumerate(errors.robots) if robot in robots]
    if np.isfinite(errors.errors[rows]).all(axis=2).sum() < MOMENTS_MIN:
        raise CalibrationError(
            f'{entry.name} of {", ".join(robots)} has fewer than {MOMENTS_MIN} measurements beside '
            'the first half of the reference'
        )
    return rows


def _rounded_up(number: float) -> float:
    step = 10.0 ** (math.floor(math.log10(number)) - 1)
    return float(f'{math.ceil(number / step) * step:.2g}')


def number_report(study: NumberStudy) -> Iterator[str]:
    """Yield the paragraphs that describe a study."""
    fitted = study.fitted
    tested = study.tested
    subscriber = study.subscriber
    yield (
        f'{len(fitted.robots)} robots are compared with the reference. The fit has its first '
        f'{len(fitted.times_s)} moments, and the test the {len(tested.times_s)} after them.'
    )
    for index, quantity in enumerate(study.quantities):
        biases = (
            f'{robot} {quantity.shown(np.nanmean(errors), digits=3)}'
            for robot, errors in zip(fitted.robots, fitted.errors[..., index], strict=True)
            if np.isfinite(errors).any()
        )
        yield f'{quantity.name}: the mean errors are {", ".join(biases)}.'
        yield f'  In the test, the fusion holds the reference at {study.held[index]:.1%}.'
        if subscriber.answered:
            margin = quantity.shown(subscriber.margins[index], digits=3)
            yield (
                f"  A subscriber's interval holds it at {subscriber.held[index]:.1%}. Its median "
                f'margin is {margin}, and the tolerance {quantity.shown(quantity.tolerance)}.'
            )
    yield (
        f'The subscriber was simulated for {study.played_s:.0f} s of the test. It has an answer at '
        f'{subscriber.answered:.0%} of the moments, and DECIDED at {subscriber.decided:.0%}.'
    )
    yield 'A mean error is not corrected: it widens the deviation. Correct it in the driver.'
