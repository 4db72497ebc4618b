"""Policies that change while the robots run, in virtual time."""

import json
from random import Random

import pytest
from swarm_testing.depot import MAP, TIMEOUT_NS, Depot
from swarm_testing.finding_codes import produces
from swarm_testing.seeds import rest_in_soak
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.policy.settings import SUBJECT_PARAMETERS
from swarm_consensus.core.decide.policy.tuning import RANGES
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.event_log.messages import EvidenceNotification, TrailRequest
from swarm_consensus.features.tuning.differences import (
    policy_differences,
    policy_findings,
    requested_keys,
)
from swarm_consensus.features.tuning.messages import (
    PolicyListRequest,
    PolicyListResponse,
    TuningRequest,
    TuningResponse,
)
from swarm_consensus.features.tuning.protocol import UNDO_STEPS_MAX, TuningAction
from swarm_consensus.simulation.network import Faults
from swarm_consensus.simulation.probe import Probe
from swarm_consensus.simulation.robot_settings import settings_of

LEVELS = ['level: committed', 'level: agreed', 'level: fused']
MODEL = MAP.parents[2] / 'models' / 'objects.onnx'


def swarm_file(policy='', consensus='', robots=3, more=''):
    text = f"""
swarm: team
robots: {robots}
consensus: {{name_probe: 0, {consensus}}}
subjects: {{door: {{labels: [open, closed], on_deadline: give_up, {policy}}}}}
{more}"""
    return parse_swarm(text, 'swarm.yaml')


class Team:
    """Robots with the subject `door`, whose file has the default confidence of 0.9."""

    def __init__(self, policy='', consensus='', robots=3, seed=1, more='', file=None):
        settings = settings_of(file or swarm_file(policy, consensus, robots, more))
        self.swarm = VirtualSwarm.of_settings(settings, seed, slot_ns=MILLISECOND)
        self.world = self.swarm.world
        self.robots = self.swarm.robots
        self.swarm.elect()

    def send(self, robot, action='TUNE', data=b'', request_id='', **keys):
        data = data or json.dumps({'door': keys}).encode()
        fields = TuningAction[action], data, request_id, TIMEOUT_NS
        return self.swarm.request(robot, TuningRequest, *fields)

    def change(self, action='TUNE', robot='robot_1', **options):
        response = self.swarm.wait_for(self.send(robot, action, **options), TuningResponse)
        self.swarm.run(0.1)
        return response

    def apply(self, file):
        """Do what `swarm tune FILE --partial` does, and return its request."""
        differences = policy_differences(file, self.listing(self.robots[0]))
        subjects = requested_keys(found for found in differences if not found.needs_restart)
        if subjects:
            response = self.change(robot=self.robots[0], data=json.dumps(subjects).encode())
            assert response.status is Status.DECIDED, response.reason
        return subjects

    def listing(self, robot='robot_1'):
        key = self.swarm.request(robot, PolicyListRequest)
        return self.swarm.wait_for(key, PolicyListResponse).listing

    def policies(self):
        return {Probe(self.swarm.runtime(robot)).policy('door') for robot in self.swarm.running}

    def confidences(self):
        return {policy.confidence for policy in self.policies()}

    def restart(self, robots, policy='', file=None):
        for robot in robots:
            config = settings_of(file or swarm_file(policy))[self.robots.index(robot)].config
            self.world.crash(robot)
            self.world.configure(robot, lambda _, config=config: config)
            self.world.start(robot)
        self.swarm.run(3)

    def show(self, subject='door', probability=0.7):
        for robot in self.swarm.running:
            self.swarm.believe(robot, probability, 1 - probability, subject=subject)

    def decided(self, robot):
        answers = self.swarm.decisions(robot)
        return {one.subject: one.confidence for one in answers if one.status is Status.DECIDED}

    def findings(self, robot):
        return {finding.code for finding in self.swarm.status(robot).status.findings}


def test_ranges_are_those_of_the_file():
    declared = {key.name: (key.minimum, key.maximum) for key in SUBJECT_PARAMETERS}
    assert RANGES == {key: declared[key] for key in RANGES}


@pytest.mark.parametrize(
    'policy',
    [
        *LEVELS,
        'level: agreed, revise: on_change',
        'level: fused, gossip: averaging',
        'level: fused, gossip: robust',
    ],
)
def test_open_subject_is_judged_again_with_the_evidence_that_it_has(policy):
    robots = 5 if 'robust' in policy else 3
    team = Team(f'{policy}, confidence: 0.99, evidence_age_max: 0, deadline: 60', robots=robots)
    team.swarm.world.put('robot_1', TrailRequest())
    team.show()
    team.swarm.run(1)
    assert not team.decided('robot_1')
    assert team.change(confidence=0.6, correlation=1).status is Status.DECIDED
    team.swarm.run_until(lambda: all(map(team.decided, team.robots)), 5)
    for robot in team.robots:
        assert team.decided(robot) == {'door': pytest.approx(0.7, abs=0.01)}
    assert team.swarm.latest('robot_1', EvidenceNotification).tuned_policy.confidence == 0.6


def test_tuned_policy_equals_that_of_a_file_with_the_same_keys():
    fixed = 'level: agreed, revise: on_change, expires_after: 4'
    keys = {'confidence': 0.7, 'correlation': 0.5, 'quorum': 'all', 'settle': 0.123}
    keys |= {'deadline': 3, 'evidence_age_max': 9, 'fusion': 'linear', 'support': 2}
    team = Team(fixed)
    team.change(**keys)
    edited = swarm_file(f'{fixed}, {json.dumps(keys)[1:-1]}')
    assert team.policies() == set(settings_of(edited)[0].config.policies)
    assert not list(policy_findings(edited, team.listing()))


def detector_file(detectors, keys=''):
    node = '[{model: "package://swarm_consensus/models/object_detector.onnx", topic: image}]'
    robots = [f'{{name: r{n}, inference: {node if n < detectors else []}}}' for n in range(4)]
    subjects = f'{{door: {{detect: barrel, {keys}}}}}'
    text = f'swarm: team\nrobots: [{", ".join(robots)}]\nsubjects: {subjects}'
    return parse_swarm(text, 'swarm.yaml')


def test_quorum_that_nobody_wrote_follows_the_detectors_of_the_file():
    team = Team(file=detector_file(2))

    def restart_with(detectors):
        team.restart(team.robots, file=detector_file(detectors))
        return {(policy.quorum, policy.confidence) for policy in team.policies()}

    assert team.apply(detector_file(2, 'confidence: 0.7')) == {'door': {'confidence': 0.7}}
    assert not team.apply(detector_file(3, 'confidence: 0.7'))
    assert restart_with(3) == {(3, 0.7)}
    team.apply(detector_file(3, 'confidence: 0.7, quorum: 1'))
    team.change('UNDO', 'r0')
    assert restart_with(4) == {(4, 0.7)}
    team.apply(detector_file(4, 'confidence: 0.7, quorum: 1'))
    assert team.apply(detector_file(4)) == {'door': {'confidence': None, 'quorum': None}}
    assert not team.listing('r0').subjects['door'].is_tuned


@pytest.mark.parametrize(
    ('policy', 'age_max_s', 'expires_after_s'),
    [
        ('level: committed', 10, 12),
        ('level: agreed', 1, 3),
        ('level: fused, gossip: averaging', 10, 20),
        ('level: fused', 0, 0),
        ('expires_after: 5', 10, 5),
        ('revise: never', 10, 0),
    ],
)
def test_default_expiry_follows_a_tuned_evidence_age(policy, age_max_s, expires_after_s):
    team = Team(policy)
    edited = swarm_file(f'{policy}, evidence_age_max: {age_max_s}')
    assert team.apply(edited) == {'door': {'evidence_age_max': age_max_s}}
    assert team.policies() == set(settings_of(edited)[0].config.policies)
    assert {each.expires_after_ns for each in team.policies()} == {expires_after_s * SECOND}
    assert not policy_differences(edited, team.listing())


def test_answer_lasts_as_long_as_a_tuned_age_says():
    team = Team()
    team.change(evidence_age_max=10)
    team.show(probability=0.99)
    team.swarm.run(11)
    assert team.swarm.decisions('robot_1')[-1].status is Status.DECIDED
    team.swarm.run(2)
    assert team.swarm.decisions('robot_1')[-1].status is Status.UNDECIDED


@pytest.mark.parametrize('keys', ['revise: never', 'evidence_age_max: 10, expires_after: 5'])
def test_change_of_the_expiry_itself_needs_a_restart(keys):
    differences = policy_differences(swarm_file(keys), Team().listing())
    assert any(found.needs_restart and 'expires_after' in found.text for found in differences)


def test_undo_steps_back_through_changes_but_not_through_repeats():
    team = Team()
    for confidence in (0.8, 0.95, 0.95):
        team.change(confidence=confidence)
    team.change('RESET')
    assert team.confidences() == {0.9}
    for number, confidence in enumerate((0.95, 0.8, 0.9)):
        for robot in team.robots[:2]:
            assert team.change('UNDO', robot, request_id=f'undo{number}').status is Status.DECIDED
        assert team.confidences() == {confidence}
    assert team.change('UNDO').reason == 'there is no change to undo'
    for number in range(UNDO_STEPS_MAX + 1):
        team.change(settle=number)
    assert team.listing().undo_steps == UNDO_STEPS_MAX


def test_invalid_request_changes_nothing():
    team = Team()
    for options, reason in (
        ({'confidence': 1.5}, 'from 0 to 1'),
        ({'confidence': 'high'}, 'Expected `float'),
        ({'quorum': 4}, 'the 3 robots'),
        ({'quorum': '\0'}, 'whole number'),
        ({'support': 4}, 'needs 4 robots'),
        ({'level': 'fused'}, 'needs a restart'),
        ({'fusion': 'os:system'}, 'needs a restart'),
        ({'temperature': 2}, 'cannot tune'),
        ({'data': b'{"door": {"confidence": 0.9}, "gate": {}}'}, "unknown subject 'gate'"),
        ({'data': b'{"\xff": {}}'}, 'JSON'),
    ):
        response = team.change(**options)
        assert response.status is Status.REFUSED and reason in response.reason
    assert team.listing().revision == 0


@produces('policy-overridden')
@pytest.mark.parametrize('level', LEVELS)
def test_log_overrides_old_and_edited_files(level):
    team = Team(level)
    team.change(confidence=0.6)
    team.restart(['robot_1'], f'{level}, confidence: 0.6')
    team.restart(['robot_2'], f'{level}, confidence: 0.99')
    assert [team.findings(robot) for robot in team.robots] == [set(), {'policy-overridden'}, set()]
    team.show(probability=0.65)
    team.swarm.run_until(lambda: all(map(team.decided, team.robots)), 2)
    team.change('UNDO')
    assert team.confidences() == {0.9}


def test_absent_robot_gets_the_tuning_by_snapshot_and_keeps_it_when_alone():
    team = Team(consensus='snapshot_entries: 10, trailing_entries: 0')
    team.world.crash('robot_3')
    team.change(confidence=0.7)
    for _ in range(25):
        team.swarm.propose('robot_1', subject='note', choice='x')
        team.swarm.run(0.05)
    team.world.start('robot_3')
    team.swarm.run_until(lambda: team.confidences() == {0.7})
    for robot in team.robots:
        team.world.crash(robot)
    team.world.start('robot_3')
    assert team.confidences() == {0.7}
    assert team.listing('robot_3').status is Status.NO_QUORUM


def test_restarted_robot_has_its_tuning_before_it_hears_a_leader():
    team = Team('level: fused')
    team.change(confidence=0.7)
    for robot in team.robots:
        team.world.crash(robot)
    team.world.start('robot_1')
    assert team.confidences() == {0.7}


@pytest.mark.slow
def test_backup_has_the_tuning_and_its_undo():
    depot = Depot(3, more='subjects: {door: {labels: [open, closed]}}')

    def confidence():
        return depot.ask(PolicyListRequest).listing.subjects['door'].keys['confidence']

    assert depot.change(TuningRequest, TuningAction.TUNE, b'{"door": {"confidence": 0.7}}')
    depot.restore(depot.backup())
    depot.run(20)
    assert confidence() == 0.7
    assert depot.change(TuningRequest, TuningAction.UNDO, b'')
    assert confidence() == 0.9


@produces('policy-differs', 'policy-needs-restart')
def test_differences_name_the_keys_and_those_that_need_a_restart():
    inference = f'inference: [{{subject: door, model: {MODEL}, temperature: %s}}]'
    team = Team(more=inference % 2)
    assert not list(policy_findings(swarm_file(more=inference % 2), team.listing()))
    edited = swarm_file('level: fused, deadline: 500 ms', more=inference % 1)
    tunable, restart = policy_findings(edited, team.listing())
    assert tunable.text.startswith('subjects.door.deadline (file = 0.5, swarm = 1.0); temperature')
    assert 'level (file = fused' in restart.text
    # The asked robot alone has the edited file, so there is still something to tune.
    team.restart(['robot_1'], 'confidence: 0.7')
    (disputed,) = policy_findings(swarm_file('confidence: 0.7'), team.listing())
    assert 'confidence differs between the files' in disputed.text
    assert team.apply(swarm_file('confidence: 0.7')) == {'door': {'confidence': 0.7}}
    assert not policy_differences(swarm_file('confidence: 0.7'), team.listing())


@pytest.mark.slow
@pytest.mark.parametrize('seed', rest_in_soak(range(3)))
def test_agreed_outcomes_are_equal_while_policies_change_and_the_leader_dies(seed):
    random = Random(seed)
    team = Team('level: agreed, confidence: 0.6, revise: never', robots=3 + seed % 3, seed=seed)
    team.world.network.faults = Faults(loss=0.1)
    leader = team.swarm.leader
    subjects = [f'door/{number}' for number in range(20)]
    for subject in subjects:
        team.show(subject)
        team.swarm.run(random.uniform(0, 0.01))
        team.send(random.choice(team.swarm.running), correlation=random.random())
        team.swarm.run(random.uniform(0, 0.05))
        if subject == 'door/14':
            team.world.crash(leader)
    team.swarm.run(2)
    team.world.start(leader)
    team.swarm.run_until(lambda: all(len(team.decided(r)) == len(subjects) for r in team.robots))
    team.swarm.run_until(lambda: len(team.policies()) == 1)
    assert all(team.decided(robot) == team.decided(leader) for robot in team.robots)
    assert len(set(team.decided(leader).values())) > 3


def test_agreed_level_goes_on_while_one_robot_cannot_get_the_entry():
    team = Team('level: agreed, confidence: 0.6', 'voters_max: 1')
    voter = team.swarm.leader
    ahead, behind = (robot for robot in team.robots if robot != voter)
    team.world.crash(behind)
    team.change(robot=ahead, correlation=1)
    team.world.crash(voter)
    team.world.start(behind)
    team.swarm.run(2)
    team.show()
    team.swarm.run(1)
    assert len(team.policies()) == 2
    assert team.decided(ahead) == team.decided(behind) == {'door': pytest.approx(0.7)}
