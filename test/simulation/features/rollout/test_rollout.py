"""The swarm's side of a push, in virtual time. The test plays the inference nodes."""

from swarm_testing.depot import MAP, TIMEOUT_NS, Depot
from swarm_testing.finding_codes import produces

from swarm_consensus.core.base.blobs import cut
from swarm_consensus.core.subjects.messages import BeliefSeen
from swarm_consensus.core.transport.hashes import labels_hash
from swarm_consensus.features.rollout.manifest import FORMAT
from swarm_consensus.features.rollout.messages import (
    ModelChangeRequest,
    ModelListRequest,
    RunnerUpdate,
)
from swarm_consensus.features.rollout.protocol.values import (
    EndTrial,
    PushedFile,
    PushFile,
    RollBack,
)
from swarm_consensus.features.tuning.messages import TuningRequest
from swarm_consensus.features.tuning.protocol import TuningAction
from swarm_consensus.inference.pushed.offers import RunnerStatus

OLD = ('stop', 'go')
NEW = ('go', 'stop')
ROBOTS = ('robot_1', 'robot_2', 'robot_3')


def fleet(policy='', **settings):
    model = MAP.parents[2] / 'models' / 'objects.onnx'
    more = f"""inference: [{{subject: sign, model: {model}, model_name: signs}}]
subjects: {{sign: {{labels: [stop, go], evidence_age_max: 0, deadline: 1 h, {policy}}}}}"""
    return Depot(3, more=more, **settings)


def push(depot, deadline_s=600.0):
    blob, _ = cut(b'model')
    operation = PushFile('signs', PushedFile('new.onnx', blob, labels=NEW), 0.0, deadline_s)
    return depot.ask(ModelChangeRequest, operation, '', TIMEOUT_NS)


def report(depot, robots, revision, accepted=True):
    status = RunnerStatus('inference_node', 'sign', 0, 'ab', '', revision, accepted, 'measured')
    for robot in robots:
        depot.swarm.put(robot, RunnerUpdate(status))
    depot.run(8)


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


def test_push_is_refused_beside_an_older_release():
    assert 'older release' in push(fleet(consensus=f'format_max: {FORMAT - 1}')).reason
