"""Turns recorded beliefs into examples: those of a table, or the logits of a .npz file."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.fusion.rules import Floats
from swarm_consensus.inference.labels import abridged
from swarm_consensus.inference.likelihood import SUM_TOLERANCE
from swarm_consensus.operations.calibration.archives import read_arrays
from swarm_consensus.operations.calibration.examples import (
    UNKNOWN,
    CalibrationError,
    Examples,
    Note,
    random_split,
)
from swarm_consensus.operations.calibration.label_names import LabelMatcher, loose
from swarm_consensus.operations.calibration.limits import COLUMNS_MAX, NUMBERS_MAX, THINGS_MAX
from swarm_consensus.operations.calibration.tables import read_table
from swarm_consensus.operations.calibration.target import CalibrationTarget

# The largest team is the one for which at least this share of the things has enough beliefs.
COMPLETE_SHARE_MIN = 0.8
_ARRAY_SIZES_MAX = {
    'logits': NUMBERS_MAX,
    'truth': THINGS_MAX,
    'calibration': THINGS_MAX,
    'labels': COLUMNS_MAX,
}


@value
class RecordedThings:
    """
    Beliefs and true labels, by the name of the thing.

    :param beliefs: the log-likelihoods of each thing, by the index of the robot.
    """

    beliefs: Mapping[str, Mapping[int, Floats]]
    labels: Mapping[str, str]


def read_belief_table(
    path: Path, truth: Path | None, target: CalibrationTarget, matcher: LabelMatcher, note: Note
) -> RecordedThings:
    """
    Read a table with a row of probabilities for each thing and robot.

    :param truth: the table of true labels; None if they are a column of this one.
    :raises CalibrationError: a table is invalid.
    """
    keys = ('thing', 'robot') if truth else ('thing', 'robot', 'label')
    table = read_table(path, keys)
    taken = {table.columns[key] for key in keys}
    headings = ['' if column in taken else name for column, name in enumerate(table.headings)]
    columns = _label_columns(path, headings, target, matcher)
    robots = {loose(name): index for index, name in enumerate(target.robots)}
    beliefs: dict[str, dict[int, Floats]] = defaultdict(dict)
    repeated = []
    for row in table.rows:
        name = row.required(table.columns['robot'])
        robot = robots.get(loose(name))
        if robot is None:
            raise CalibrationError(
                f'{row.place}: the swarm has no robot "{name}"; it has {abridged(target.robots)}'
            )
        probabilities = np.array([row.number(column) for column in columns])
        if probabilities.min() < 0.0 or abs(probabilities.sum() - 1.0) > SUM_TOLERANCE:
            raise CalibrationError(f'{row.place}: the numbers must be probabilities that sum to 1')
        of_thing = beliefs[row.required(table.columns['thing'])]
        if robot in of_thing:
            repeated.append(row.place)
        of_thing.setdefault(robot, probabilities)
    if repeated:
        note(f"Skipped, as only a robot's first belief on a thing counts: {abridged(repeated)}")
    labelled = table if truth is None else read_table(truth, ('thing', 'label'))
    return RecordedThings(_logarithms(beliefs, note), labelled.labels_by_thing(note))


def _logarithms(beliefs: dict[str, dict[int, Floats]], note: Note) -> dict[str, dict[int, Floats]]:
    rows = np.array([row for of_thing in beliefs.values() for row in of_thing.values()])
    # A probability of 0 comes from rounding. Its infinite logarithm would dominate the fit.
    floor = rows[rows > 0.0].min(initial=1.0) / 2
    if not rows.all():
        note(f'Probabilities of 0 are read as {floor:.1g}. More digits give truer figures.')
    return {
        thing: {robot: np.log(np.maximum(row, floor)) for robot, row in of_thing.items()}
        for thing, of_thing in beliefs.items()
    }


def recorded_examples(
    recorded: RecordedThings, matcher: LabelMatcher, random: np.random.Generator, note: Note
) -> Examples:
    """
    Join beliefs and labels. The result has log-likelihoods; see `without_temperature`.

    :raises CalibrationError: no thing has both.
    """
    beliefs = recorded.beliefs
    truths = matcher.truths(recorded.labels.values())
    if unlabelled := sorted(beliefs.keys() - recorded.labels.keys()):
        note(f'Skipped, as they have no true label: {abridged(unlabelled)}')
    if unseen := sorted(recorded.labels.keys() - beliefs.keys()):
        note(f'Skipped, as they have no beliefs: {abridged(unseen)}')
    names = sorted(name for name in beliefs if recorded.labels.get(name) in truths)
    if not names:
        raise CalibrationError('no thing has both beliefs and a true label')
    counts = np.array([len(beliefs[name]) for name in names])
    views = int(np.quantile(counts, 1.0 - COMPLETE_SHARE_MIN, method='lower'))
    if incomplete := [name for name in names if len(beliefs[name]) < views]:
        note(f'Skipped, as fewer than {views} robots saw them: {abridged(incomplete)}')
    teams = {
        name: random.permutation(sorted(beliefs[name]))[:views].tolist()
        for name in names
        if len(beliefs[name]) >= views
    }
    return Examples(
        logits=np.array([[beliefs[name][robot] for robot in team] for name, team in teams.items()]),
        robots=np.array(list(teams.values())),
        truth=np.array([truths[recorded.labels[name]] for name in teams]),
        is_fitting=random_split(len(teams), random),
    )


def without_temperature(
    examples: Examples, target: CalibrationTarget, temperatures: Sequence[float]
) -> Examples:
    """
    Turn the beliefs of classifiers back into logits.

    :param temperatures: of each classifier during the recording; may be empty if all are 1.
    :raises CalibrationError: they are needed, because swarm.yaml may have changed since.
    """
    in_file = [entry.temperature for entry in target.classifiers]
    if not temperatures and set(in_file) <= {1.0}:
        temperatures = in_file
    if not in_file and temperatures:
        raise CalibrationError('--recorded-temperature needs a classifier under `inference`')
    if len(temperatures) != len(in_file):
        raise CalibrationError(
            'beliefs do not say at which temperature they were recorded. If swarm.yaml has not '
            f'changed since, give `--recorded-temperature {" ".join(map(str, in_file))}`'
        )
    logits = examples.logits.copy()
    for entry, temperature in zip(target.classifiers, temperatures, strict=True):
        is_own = np.isin(examples.robots, entry.robots)
        logits[is_own] = entry.rule(temperature).to_logits(logits[is_own])
    return replace(examples, logits=logits)


def read_logits(
    path: Path, target: CalibrationTarget, matcher: LabelMatcher, random: np.random.Generator
) -> Examples:
    """
    Read a .npz file, in which view k belongs to robot k; docs/calibration.md lists its arrays.

    :raises CalibrationError: the file is invalid.
    """
    arrays = _arrays(path)
    logits = arrays['logits']
    things, views, width = logits.shape
    names = [str(name) for name in np.ravel(arrays.get('labels', target.policy.labels))]
    if lacking := [name for name in names if matcher.index(name) is None]:
        raise CalibrationError(f'{path}: the subject has no label {abridged(lacking)}')
    if len(names) != width:
        raise CalibrationError(f'{path}: `logits` has {width} numbers for {len(names)} labels')
    columns = _label_columns(path, names, target, matcher)
    label_of = {column: label for label, column in enumerate(columns)} | {UNKNOWN: UNKNOWN}
    truth = arrays['truth'].tolist()
    if not label_of.keys() >= set(truth):
        raise CalibrationError(f'{path}: `truth` must have indices from -1 to {width - 1}')
    observers = np.array(target.observers[:views])
    order = np.array([random.permutation(len(observers)) for _ in range(things)])
    return Examples(
        logits=logits[np.arange(things)[:, None], order][..., columns].astype(np.float64),
        robots=observers[order],
        truth=np.array([label_of[column] for column in truth]),
        is_fitting=arrays.get('calibration', random_split(things, random)).astype(bool),
    )


def _arrays(path: Path) -> dict[str, NDArray[Any]]:
    arrays = read_arrays(path, _ARRAY_SIZES_MAX)
    if not arrays.keys() >= {'logits', 'truth'}:
        raise CalibrationError(f'{path} needs the arrays `logits` and `truth`')
    logits = arrays['logits']
    if logits.ndim != 3 or not logits.size:
        raise CalibrationError(
            f'{path}: `logits` has the shape {logits.shape}; expected (things, views, labels)'
        )
    if logits.dtype.kind not in 'fiu' or not np.isfinite(logits).all():
        raise CalibrationError(f'{path}: `logits` must have finite numbers')
    for name in arrays.keys() & {'truth', 'calibration'}:
        if arrays[name].shape != (len(logits),) or arrays[name].dtype.kind not in 'bfiu':
            raise CalibrationError(f'{path}: `{name}` must have one number for each thing')
    return arrays


def _label_columns(
    path: Path, headings: Sequence[str], target: CalibrationTarget, matcher: LabelMatcher
) -> list[int]:
    """Return the column of each label of the subject."""
    labels = target.policy.labels
    indices = [matcher.index(heading) for heading in headings]
    if wrong := [label for index, label in enumerate(labels) if indices.count(index) != 1]:
        raise CalibrationError(f'{path} needs exactly one column for each of: {abridged(wrong)}')
    return [indices.index(index) for index in range(len(labels))]
