"""Calibrated keys of models that change while the robots run, in virtual time."""

import json

import pytest
from swarm_testing.depot import MAP, TIMEOUT_NS
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.decide.policy.fitted_keys import RANGES
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.tuning.differences import (
    held_subjects,
    policy_differences,
    requested_keys,
)
from swarm_consensus.features.tuning.messages import (
    CalibrationNotification,
    PolicyListRequest,
    PolicyListResponse,
    TuningRequest,
    TuningResponse,
)
from swarm_consensus.features.tuning.model_differences import unconfirmed_keys
from swarm_consensus.features.tuning.protocol import TuningAction
from swarm_consensus.inference.settings import INFERENCE_PARAMETERS
from swarm_consensus.simulation.robot_settings import settings_of

MODELS = MAP.parents[2] / 'models'
ROBOTS = ('r1', 'r2', 'r3')


def classifier_file(keys='', policy='', of_r3=None, consensus=''):
    def entry(keys):
        return f'[{{subject: door, model: {MODELS / "objects.onnx"}, {keys}}}]'

    own = '' if of_r3 is None else f'inference: {entry(of_r3)}'
    text = f"""
swarm: team
robots: [r1, r2, {{name: r3, {own}}}]
consensus: {{name_probe: 0, {consensus}}}
inference: {entry(keys)}
subjects: {{door: {{labels: [open, closed], {policy}}}}}"""
    return parse_swarm(text, 'swarm.yaml')


def detector_file(entries, policy=''):
    text = f"""
swarm: team
robots: [r1, r2, r3]
consensus: {{name_probe: 0}}
{entries}
subjects: {{barrel: {{detect: barrel, {policy}}}, cone: {{detect: cone}}}}"""
    return parse_swarm(text, 'swarm.yaml')


class Team:
    """Three robots, and what `swarm tune` does through the first."""

    def __init__(self, file):
        self.swarm = VirtualSwarm.of_settings(settings_of(file), 1, slot_ns=MILLISECOND)
        self.world = self.swarm.world
        self.swarm.elect()
        self.swarm.run(0.5)

    def listing(self):
        key = self.swarm.request('r1', PolicyListRequest)
        return self.swarm.wait_for(key, PolicyListResponse).listing

    def differences(self, file):
        listing = self.listing()
        return [*policy_differences(file, listing), *unconfirmed_keys(file, listing)]

    def change(self, action, request=None):
        fields = TuningAction[action], json.dumps(request).encode(), '', TIMEOUT_NS
        response = self.swarm.wait_for(
            self.swarm.request('r1', TuningRequest, *fields), TuningResponse
        )
        self.swarm.run(0.1)
        return response

    def apply(self, file):
        differences = self.differences(file)
        assert not held_subjects(differences)
        response = self.change('TUNE', requested_keys(differences))
        assert response.status is Status.DECIDED, response.reason
        assert not self.differences(file)

    def announced(self, robot):
        """Return the keys that the robot has last given to its only node."""
        notification = self.swarm.latest(robot, CalibrationNotification)
        nodes = notification.nodes.values() if notification else ()
        return {key: number for node in nodes for key, number in node.keys.items()}

    def temperatures(self):
        return [self.announced(robot).get('temperature') for robot in ROBOTS]

    def restart(self, robot, file):
        config = settings_of(file)[ROBOTS.index(robot)].config
        self.world.crash(robot)
        self.world.configure(robot, lambda _: config)
        self.world.start(robot)
        self.swarm.run(3)


def test_ranges_are_those_of_the_file():
    declared = {key.name: (key.minimum, key.maximum) for key in INFERENCE_PARAMETERS}
    # The file does not limit the size of these.
    declared |= {key: RANGES[key] for key in ('mean', 'std')}
    assert RANGES == {key: declared[key] for key in RANGES}


def test_temperatures_and_confidence_are_one_entry_that_can_be_undone():
    team = Team(classifier_file('temperature: 2'))
    assert not team.differences(classifier_file('temperature: 2'))
    team.apply(classifier_file('temperature: 3', 'confidence: 0.7', of_r3='temperature: 4'))
    assert team.temperatures() == [3, 3, 4]
    assert team.listing().undo_steps == 1
    team.change('RESET')
    assert team.temperatures() == [None] * 3
    team.change('UNDO')
    assert team.temperatures() == [3, 3, 4]
    team.change('UNDO')
    assert team.temperatures() == [2, 2, 2]
    assert not team.differences(classifier_file('temperature: 2'))


def test_key_that_left_the_file_follows_the_robots_files_again():
    team = Team(classifier_file())
    team.apply(classifier_file('temperature: 3'))
    team.apply(classifier_file())
    assert team.temperatures() == [None] * 3


def test_robot_with_the_edited_file_still_finds_the_others_untuned():
    team = Team(classifier_file())
    edited = classifier_file('temperature: 3')
    team.restart('r1', edited)
    (difference,) = team.differences(edited)
    assert 'on r2, r3 (file = 3.0, swarm = 1.0)' in difference.text
    team.apply(edited)
    assert team.temperatures() == [None, 3, 3]


def test_robot_that_was_never_heard_gets_its_key_by_snapshot_and_keeps_it_when_alone():
    small_log = 'snapshot_entries: 10, trailing_entries: 0'
    started = classifier_file(consensus=small_log)
    team = Team(started)
    team.world.crash('r3')
    team.restart('r1', started)
    assert team.listing().unknown_robots == ('r3',)
    assert not team.differences(started)
    team.apply(classifier_file(of_r3='temperature: 4'))
    for _ in range(25):
        team.swarm.propose('r1', subject='note', choice='x')
        team.swarm.run(0.05)
    team.world.start('r3')
    team.swarm.run_until(lambda: team.temperatures() == [None, None, 4])
    before = team.swarm.latest('r3', CalibrationNotification)
    for robot in ROBOTS:
        team.world.crash(robot)
    team.world.start('r3')
    team.swarm.run(0.05)
    after = team.swarm.latest('r3', CalibrationNotification)
    assert after == before and after is not before


def test_corrected_preprocessing_is_tuned_and_undone_with_its_temperature():
    team = Team(classifier_file())
    team.apply(classifier_file('temperature: 2'))
    team.apply(classifier_file('temperature: 3, color: bgr, mean: [0.5], std: [0.5]'))
    corrected = {'temperature': 3, 'color': 'bgr', 'scale': 0, 'mean': (0.5,), 'std': (0.5,)}
    assert [team.announced(robot) for robot in ROBOTS] == [corrected] * 3
    team.change('UNDO')
    assert not team.differences(classifier_file('temperature: 2'))
    # The temperature must not meet a preprocessing to which it was not fitted.
    team.restart('r2', classifier_file('color: bgr'))
    assert team.announced('r2') == team.announced('r1')
    assert team.announced('r2')['color'] == 'auto'


def test_temperature_holds_only_for_the_settings_that_it_was_fitted_to():
    team = Team(classifier_file())
    corrected = classifier_file('temperature: 3, fit: crop', 'confidence: 0.7')
    differences = team.differences(corrected)
    assert held_subjects(differences) == {'door'}
    assert requested_keys(differences) == {'door': {'confidence': 0.7}}
    team.apply(classifier_file('temperature: 2'))
    team.restart('r2', corrected)
    assert team.announced('r2') == {}
    assert team.listing().calibrations['r2']['inference_node'].keys['temperature'] == 3


def test_start_with_another_temperature_than_the_tuned_one_is_reported():
    team = Team(classifier_file())
    team.apply(classifier_file('temperature: 2'))
    team.restart('r2', classifier_file('temperature: 5'))
    (finding,) = team.swarm.status('r2').status.findings
    assert 'temperature of inference_node = 2.0 (file = 5.0)' in finding.text


def test_temperature_is_not_tuned_while_a_pushed_file_runs():
    listing = Team(classifier_file()).listing()
    pushed = {
        robot: {name: replace(node, is_pushed=True) for name, node in nodes.items()}
        for robot, nodes in listing.calibrations.items()
    }
    edited = classifier_file('temperature: 2')
    (difference,) = policy_differences(edited, replace(listing, calibrations=pushed))
    assert difference.needs_restart and '--set temperature=' in difference.text


@pytest.mark.parametrize(
    'entry',
    [
        f'inference: [{{model: {MODELS / "object_detector.onnx"}, %s}}]',
        'detections: [{topic: boxes, %s}]',
    ],
)
def test_keys_of_a_detector_are_tuned_unless_one_of_its_subjects_needs_a_restart(entry):
    team = Team(detector_file(entry % ''))
    fitted = entry % 'sighting_score: 0.4, absent_after: 2.5'
    differences = team.differences(detector_file(fitted, 'keep: 100'))
    assert held_subjects(differences) == {'barrel', 'cone'}
    team.apply(detector_file(fitted))
    for robot in ROBOTS:
        assert team.announced(robot) == {'sighting_score': 0.4, 'absent_after': 2.5}


def test_model_of_a_subject_that_tolerates_liars_is_not_tuned():
    def liars_file(keys=''):
        entry = f'{{subject: door, model: {MODELS / "objects.onnx"}, {keys}}}'
        text = f"""
swarm: team
robots: [r1, r2, r3, r4]
consensus: {{name_probe: 0, agreed_faults: byzantine}}
inference: [{entry}]
subjects: {{door: {{labels: [open, closed], level: agreed}}}}"""
        return parse_swarm(text, 'swarm.yaml')

    team = Team(liars_file())
    assert held_subjects(team.differences(liars_file('temperature: 2'))) == {'door'}
    response = team.change('TUNE', {'r2/inference_node': {'temperature': 2}})
    assert response.status is Status.REFUSED and 'tune_despite_liars' in response.reason


def test_invalid_request_changes_nothing():
    team = Team(classifier_file())
    for place, keys, reason in (
        ('r1/inference_node', {'temperature': 0}, 'from 0.01 to 100'),
        ('r1/inference_node', {'temperature': 'hot'}, 'Expected `float'),
        ('r1/inference_node', {'std': [1, 0, 1]}, 'std is 0.0'),
        ('r1/inference_node', {'mean': [0] * 4}, 'at most 3'),
        ('r1/inference_node', {'color': 'red'}, 'color must be'),
        ('r1/inference_node', {'sighting_score': 0.5}, 'only temperature'),
        ('r2/inference_node', {'temperature': 2, 'fingerprint': 'ab'}, 'another model'),
        ('r2/camera', {'temperature': 2}, 'no such classifier'),
        ('r9/inference_node', {'temperature': 2}, "unknown robot 'r9'"),
    ):
        response = team.change('TUNE', {'door': {'confidence': 0.7}, place: keys})
        assert response.status is Status.REFUSED and reason in response.reason
    assert team.listing().revision == 0
