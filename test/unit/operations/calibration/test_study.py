"""The fit finds known settings, and the report claims only what the data show."""

from dataclasses import replace

import numpy as np
import pytest
from swarm_testing.calibration import SWARM, gaussian_examples, target_in

from swarm_consensus.operations.calibration.answers import NEVER, team_answers
from swarm_consensus.operations.calibration.examples import UNKNOWN
from swarm_consensus.operations.calibration.report import conclusion
from swarm_consensus.operations.calibration.study import Requirement, calibrate

FIVE_ROBOTS = SWARM.replace('robots: 3', 'robots: 5')


def study_of(examples, text=SWARM, known_only=False):
    return calibrate(target_in(text), examples, Requirement(0.9, 0.05, known_only), print)


def test_fit_finds_the_true_temperature_and_correlation():
    study = study_of(replace(gaussian_examples(1000), is_fitting=np.arange(1000) < 700))
    assert study.fits[0]['temperature'] == pytest.approx(2.0, abs=0.2)
    assert study.correlation == pytest.approx(0.6, abs=0.1)
    assert 'from 2 (the quorum) to 3' in conclusion(study)[-1]


def test_held_out_things_do_not_change_the_fit():
    examples = gaussian_examples(90)
    first = study_of(examples)
    second = study_of(replace(examples, truth=np.where(examples.is_fitting, examples.truth, 0)))
    assert (first.fits, first.correlation) == (second.fits, second.correlation)


def test_absence_of_mistakes_does_not_make_the_robots_surer():
    study = study_of(gaussian_examples(30, signal=9.0))
    assert (study.fits, study.correlation) == (({'temperature': 1.0},), 1.0)


def test_decided_unknown_things_are_wrong_unless_left_out():
    examples = gaussian_examples(90, signal=9.0)
    examples.truth[::4] = UNKNOWN
    assert study_of(examples).has_failed
    assert not study_of(examples, known_only=True).has_failed


@pytest.mark.parametrize(
    ('things', 'signal', 'text', 'expected'),
    [
        (30, 9.0, SWARM, 'things are too few: 20 are held out'),
        (150, 0.7, SWARM, 'model is too poor'),
        (60, 9.0, SWARM.replace('robots: 3', 'robots: 7'), 'the quorum needs 4'),
        (60, 9.0, FIVE_ROBOTS, 'nothing about more than 3 robots'),
        (60, 9.0, FIVE_ROBOTS + '    level: fused\n    gossip: robust\n', 'It is no guarantee'),
    ],
    ids=['few', 'poor', 'quorum', 'larger', 'robust'],
)
def test_report_states_what_is_not_guaranteed(things, signal, text, expected):
    study = study_of(gaussian_examples(things, signal=signal), text)
    assert expected in ' '.join(conclusion(study))


@pytest.mark.parametrize(
    ('keys', 'unanimous'),
    [
        (['level: committed'], 0.9188),
        (['fusion: median'], 0.8),
        (['level: fused', 'gossip: averaging'], 0.9188),
        (['level: fused', 'gossip: robust'], 0.8),
        (['level: agreed'], 0.9188),
        (['level: agreed', 'fusion: plurality'], 1.0),
    ],
)
def test_answers_follow_the_policy_and_contradiction_is_never_decided(keys, unanimous):
    target = target_in(FIVE_ROBOTS + ''.join(f'    {key}\n' for key in keys))
    beliefs = np.log([[[0.8, 0.1, 0.1]] * 3, 0.01 + 0.97 * np.eye(3)])
    answers = team_answers(target, gaussian_examples(2), beliefs, size=3, correlation=0.5)
    assert answers.confidence == pytest.approx([unanimous, NEVER], abs=1e-3)
