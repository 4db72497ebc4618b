"""The swarm's side of a push, in virtual time. The test plays the inference nodes."""

import pytest
from swarm_testing.depot import MAP, TIMEOUT_NS, Depot
from swarm_testing.finding_codes import produces

from swarm_consensus.core.base.blobs import BLOB_BYTES_MAX, Blob, cut
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen
from swarm_consensus.core.radio.wire.hashes import labels_hash
from swarm_consensus.features.rollout.messages import (
    NO_HOLDER,
    MissingFiles,
    ModelChangeRequest,
    ModelListRequest,
    RunnerUpdate,
)
from swarm_consensus.features.rollout.protocol.table import RolloutTable
from swarm_consensus.features.rollout.protocol.values import (
    EndTrial,
    FileExtension,
    PushedFile,
    PushFile,
    RollBack,
    WeightFile,
)
from swarm_consensus.features.tuning.messages import TuningRequest
from swarm_consensus.features.tuning.protocol import TuningAction
from swarm_consensus.inference.pushed.offers import RunnerStatus, describe_agreement

OLD = ('stop', 'go')
NEW = ('go', 'stop')
ROBOTS = ('robot_1', 'robot_2', 'robot_3')
BLOBS = tuple(Blob(BLOB_BYTES_MAX, bytes([number]) * 32) for number in range(4))
LARGE = PushedFile(
    'large.onnx', BLOBS[0], extension=FileExtension(BLOBS[1:], (WeightFile('a/b', 200 << 20),))
)


def fleet(policy='', **settings):
    model = MAP.parents[2] / 'models' / 'objects.onnx'
    more = f"""inference: [{{subject: sign, model: {model}, model_name: signs}}]
subjects: {{sign: {{labels: [stop, go], evidence_age_max: 0, deadline: 1 h, {policy}}}}}"""
    return Depot(3, more=more, **settings)


def push(depot, deadline_s=600.0, file=None, holds=False):
    file = file or PushedFile('new.onnx', cut(b'model')[0], labels=NEW)
    operation = PushFile('signs', file, 0.0, deadline_s, holds)
    return depot.ask(ModelChangeRequest, operation, '', TIMEOUT_NS)


def report(depot, robots, revision, accepted=True, verdict='measured', runs=0, preprocessing=''):
    status = RunnerStatus(
        'inference_node', 'sign', runs, 'ab', '', revision, accepted, verdict, preprocessing
    )
    for robot in robots:
        depot.swarm.put(robot, RunnerUpdate(status))
    depot.run(8)


def agreeing_on(images, has_same_labels=True):
    return describe_agreement(images, 20, has_same_labels=has_same_labels)


def row(depot):
    return depot.state.of(RolloutTable).models['signs']


def choice(depot):
    return depot.ask(ModelListRequest).listing.choice('signs')


def believe(depot, robot, labels):
    """Let a robot believe in the first of some labels; () leaves their hash out."""
    depot.swarm.put(robot, BeliefSeen('sign', labels_hash(labels) if labels else 0, (0.0, -9.0), 0))
    depot.run(3)


@produces('model-behind')
def test_no_decision_mixes_the_labels_of_two_files():
    depot = fleet()
    believe(depot, 'robot_1', OLD)
    report(depot, ROBOTS, push(depot).revision)
    believe(depot, 'robot_2', NEW)
    believe(depot, 'robot_3', OLD)
    believe(depot, 'robot_3', ())
    assert depot.state.ledger.current('sign') is None
    believe(depot, 'robot_3', NEW)
    decision = depot.state.ledger.current('sign')
    assert (decision.choice, decision.voters) == ('go', ('robot_2', 'robot_3'))
    assert depot.run(60, lambda: 'model-behind' in depot.findings())


def test_trial_waits_for_every_live_robot_and_one_refusal_outlasts_its_robot():
    depot = fleet()
    leader = depot.swarm.leader
    others = [each for each in ROBOTS if each != leader]
    revision = push(depot).revision
    report(depot, [leader], revision, accepted=False)
    assert choice(depot).on_trial and push(depot).revision == revision
    depot.fleet.power_off(leader)
    report(depot, others, revision)
    assert depot.run(40, lambda: not choice(depot).on_trial)
    assert (choice(depot).revision, choice(depot).refusal) == (
        0,
        f'refused by {leader}; {leader}: measured',
    )


def test_trial_ends_by_its_deadline_a_cancellation_or_a_silent_node():
    depot = fleet()
    report(depot, ROBOTS[:2], push(depot, deadline_s=5.0).revision)
    assert choice(depot).refusal == 'not tried within 5 s by robot_3'
    push(depot)
    assert depot.change(ModelChangeRequest, EndTrial('signs', 0, 'cancelled'))
    push(depot)
    assert depot.run(90, lambda: 'does not answer' in choice(depot).refusal)
    assert not depot.change(ModelChangeRequest, RollBack('signs', False))


def test_agreed_subject_keeps_its_labels():
    depot = fleet('level: agreed')
    report(depot, ROBOTS, push(depot).revision)
    assert 'only from swarm.yaml' in choice(depot).refusal


def test_choice_and_labels_are_part_of_a_backup():
    depot = fleet()
    report(depot, ROBOTS, push(depot).revision)
    depot.restore(depot.backup())
    depot.run(20)
    for robot in ROBOTS:
        believe(depot, robot, NEW)
    assert depot.state.ledger.current('sign').choice == 'go'


def test_new_labels_and_a_tuned_policy_hold_together():
    depot = fleet()
    assert depot.change(TuningRequest, TuningAction.TUNE, b'{"sign": {"quorum": "all"}}')
    believe(depot, 'robot_3', OLD)
    report(depot, ROBOTS, push(depot).revision)
    for robot in ROBOTS[:2]:
        believe(depot, robot, NEW)
    assert depot.state.ledger.current('sign') is None
    assert depot.change(TuningRequest, TuningAction.UNDO, b'')
    depot.run(3)
    assert depot.state.ledger.current('sign').choice == 'go'


def test_held_file_that_disagrees_waits_for_a_confirmation_or_its_deadline():
    depot = fleet()
    report(depot, ROBOTS, push(depot, 12.0, holds=True).revision, verdict=agreeing_on(9))
    assert choice(depot).on_trial
    assert depot.run(10, lambda: not choice(depot).on_trial)
    assert choice(depot).refusal.startswith('not confirmed within 12 s')
    assert '33 of 60' in choice(depot).refusal and choice(depot).revision == 0

    revision = push(depot, holds=True).revision
    report(depot, ROBOTS, revision, verdict=agreeing_on(0))
    depot.fleet.power_off(depot.swarm.leader)
    depot.run(20)
    assert choice(depot).on_trial and push(depot).revision == revision
    assert depot.run(5, lambda: choice(depot).revision == revision)


@pytest.mark.parametrize('verdict', [agreeing_on(15), agreeing_on(0, has_same_labels=False)])
def test_held_file_is_adopted_unless_most_images_of_the_swarm_disagree(verdict):
    depot = fleet()
    revision = push(depot, holds=True).revision
    report(depot, ROBOTS[:2], revision, verdict=verdict)
    report(depot, ROBOTS[2:], revision, verdict=agreeing_on(0, 'same' in verdict))
    assert choice(depot).revision == revision


def test_large_file_reports_its_progress_and_keeps_the_preprocessing_through_a_restore():
    depot = fleet()
    choice(depot)
    report(depot, ROBOTS[:1], 0, preprocessing='rare')
    report(depot, ROBOTS[1:], 0, preprocessing='common')
    revision = push(depot, file=LARGE).revision
    depot.swarm.put('robot_2', MissingFiles((BLOBS[2],)))
    depot.run(2)
    assert [x.fetched for x in depot.ask(ModelListRequest).listing.runners] == [100, 50, 100]
    depot.swarm.put('robot_2', MissingFiles(()))
    report(depot, ROBOTS, revision, preprocessing='common')
    depot.restore(depot.backup())
    depot.run(20)
    assert row(depot).current.file == LARGE.keeping('common')
    assert push(depot, file=LARGE).revision == revision and not choice(depot).on_trial

    # Only a node that runs the file in force knows its preprocessing.
    report(depot, ROBOTS[1:], revision, preprocessing='outdated')
    report(depot, ROBOTS[:1], revision, runs=revision, preprocessing='in force')
    push(depot)
    assert row(depot).trial.file.kept == 'in force'


def test_file_that_no_live_robot_has_is_refused_within_seconds_and_is_not_shown_as_fetched():
    depot = fleet()
    push(depot, file=LARGE)
    depot.fleet.power_off('robot_3')
    for robot in ROBOTS[:2]:
        depot.swarm.put(robot, MissingFiles(BLOBS[:1]))
    # The dead robot may have the file for as long as it counts as alive, which is 10 s here.
    assert not depot.run(8, lambda: row(depot).trial is None)
    assert depot.run(10, lambda: row(depot).trial is None)
    assert NO_HOLDER in row(depot).refusal

    revision = push(depot).revision
    for robot in ROBOTS[:2]:
        depot.swarm.put(robot, MissingFiles(()))
    report(depot, ROBOTS[:2], revision)
    assert choice(depot).revision == revision
    depot.swarm.put('robot_2', MissingFiles(row(depot).current.file.blobs))
    depot.run(6)
    assert depot.ask(ModelListRequest).listing.runners[1].problem == NO_HOLDER


def test_robot_without_room_ends_the_trial_while_the_others_still_fetch():
    depot = fleet()
    push(depot, file=LARGE)
    depot.swarm.put('robot_2', MissingFiles((), no_room=((LARGE, 'no room'),)))
    assert depot.run(6, lambda: row(depot).trial is None)
    assert row(depot).refusal == 'refused by robot_2; robot_2: no room'
