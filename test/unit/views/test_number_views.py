"""The views show measurements and intervals, and mark real disagreement only."""

from __future__ import annotations

import math

import pytest

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.decide.values.types import Level, Status, no_answer
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.views.foxglove import foxglove_json
from swarm_consensus.views.numbers import measured_numbers
from swarm_consensus.views.subjects import SubjectViews

ANSWER = replace(no_answer('level', Level.FUSED, Status.DECIDED, ''), revision=1)


@pytest.mark.parametrize(
    ('values', 'apart'),
    [
        ({'a': 1.0, 'b': 1.05, 'c': 9.0}, ['c']),
        ({'a': 1.0, 'b': 9.0}, []),
        ({'a': 3.13, 'b': 3.14, 'c': -3.13}, []),
        ({'a': 10.0, 'b': 10.0, 'c': 10.0 + math.tau}, ['c']),
    ],
)
def test_measurement_far_from_most_others_is_apart(values, apart):
    views = SubjectViews(SECOND)
    for robot, number in values.items():
        views.tell_measurement(robot, 'level', measured_numbers(['x'], [number], [0.02]), 0)
    (subject,) = views.look(values, 0)
    assert [row.robot for row in subject.beliefs if row.apart] == apart
    (later,) = views.look(values, 2 * SECOND)
    assert not any(row.apart or row.fresh for row in later.beliefs)


@pytest.mark.parametrize(('other', 'at_one'), [('x=1.15 ± 0.10', True), ('x=1.25 ± 0.10', False)])
def test_answers_are_at_one_while_their_intervals_overlap(other, at_one):
    views = SubjectViews(SECOND)
    views.tell_answer('a', replace(ANSWER, choice='x=1.00 ± 0.10'))
    views.tell_answer('b', replace(ANSWER, choice=other))
    assert views.look(['a', 'b'], 0)[0].at_one is at_one


@pytest.mark.parametrize(('values', 'deviations'), [([math.nan], [1]), ([1], [0]), ([1], [])])
def test_invalid_measurement_is_not_shown(values, deviations):
    assert not measured_numbers(['x'], values, deviations)


def test_foxglove_plots_measurements_and_the_estimate(tmp_path):
    text = 'swarm: s\nrobots: [a]\nsubjects: {level: {numbers: [x], tolerance: 1}}'
    layout = foxglove_json(parse_swarm(text, tmp_path / 'swarm.yaml'))
    assert '/a/measurement{subject==$subject}.values[$label]' in layout
    assert '/a/estimate{subject==$subject}.values[$label]' in layout
