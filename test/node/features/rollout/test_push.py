"""`swarm models` with real robots, whose classifiers see one tensor all the time."""

import asyncio
from functools import partial
import threading

import numpy as np
import pytest
from std_msgs.msg import Float32MultiArray
from swarm_testing.commands import swarm as command
from swarm_testing.node_probe import NodeProbe
from swarm_testing.onnx_models import linear_model, split_weights, with_ballast
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until
from swarm_testing.smoke_swarms import ready_swarm, run_command

from swarm_consensus.client.swarm_client import SwarmClient
from swarm_consensus.core.radio.wire.hashes import labels_hash
from swarm_consensus.core.ros.qos import latched_qos
from swarm_consensus.inference.model_files import hash_model
from swarm_consensus.msg import Belief, Decision

SWARM = """
swarm: push
robots: 3
consensus: {election_ticks: 100, heartbeat_ticks: 20}
inference:
  - {subject: sign, model: signs.onnx, input: tensor, held_out: batch.npz}
subjects:
  sign: {labels: [stop, go]}
"""


def classifier(path, weights):
    return linear_model(path, [1, 2], np.array(weights, np.float32))


@pytest.fixture(scope='module')
def swarm_file(tmp_path_factory):
    return tmp_path_factory.mktemp('push') / 'swarm.yaml'


@pytest.fixture(scope='module')
def swarm(swarm_file):
    directory = swarm_file.parent
    classifier(directory / 'signs.onnx', [[9, 0], [0, 9]])
    np.savez(directory / 'batch.npz', inputs=np.eye(2), labels=[0, 1])
    with ready_swarm(directory, SWARM) as robots:
        yield robots


@pytest.fixture(scope='module', autouse=True)
def beliefs(swarm):
    """Feed the sensors, and collect the beliefs by robot."""
    finished = threading.Event()
    with NodeProbe('/') as probe:
        for robot in swarm.names:
            sensor = probe.publisher(Float32MultiArray, f'/{robot}/tensor')
            probe.node.create_timer(
                0.2, partial(sensor.publish, Float32MultiArray(data=[1.0, 0.0]))
            )
        found = {robot: probe.collect(Belief, f'/{robot}/belief') for robot in swarm.names}
        spinner = threading.Thread(target=probe.wait_for, args=(finished.is_set, 10 * WAIT_S))
        spinner.start()
        yield found
        finished.set()
        spinner.join()


def models(words='', expected_code=0):
    return run_command(f'swarm models {words} --robot robot_1', expected_code)


def wait_for_labels(beliefs, robots, labels):
    for robot in robots:
        beliefs[robot].clear()
    wait_until(lambda: all(beliefs[x] and beliefs[x][-1].labels == labels for x in robots))


def wait_for_log_odds(beliefs, robots, log_odds):
    wanted = pytest.approx(log_odds, abs=0.01)
    wait_until(lambda: all(np.ptp(beliefs[x][-1].log_likelihood) == wanted for x in robots))


def wait_for_choice(choice):
    wait_until(lambda: choice in command('decide', 'sign', '--robot', 'robot_1')[1])


def switch_off_robot_3(swarm):
    # Only a robot that has reported its model is listed as away.
    models()
    swarm.kill(['robot_3'])
    # It may have been the leader. A write succeeds only after the election.
    wait_until(lambda: command('kv', 'put', 'ready', 'yes', '--robot', 'robot_1')[0] == 0)
    wait_until(lambda: 'away' in command('models', '--robot', 'robot_1')[1])


@pytest.mark.soak
def test_bad_files_are_refused_with_their_cause_and_nothing_changes(beliefs, tmp_path):
    good = classifier(tmp_path / 'good.onnx', [[8, 0], [0, 8]])
    (tmp_path / 'cut.onnx').write_bytes(good.read_bytes()[:100])
    causes = {
        tmp_path / 'cut.onnx': 'truncated',
        f'{good} --set topic=other': "cannot set 'topic'",
        classifier(tmp_path / 'wide.onnx', np.ones((2, 3))): 'labels has 2 entries',
        classifier(tmp_path / 'wrong.onnx', [[0, 9], [9, 0]]): 'accuracy 0.0000',
        f'{with_ballast(good, tmp_path / "slow.onnx", loops=10_000)} --time-max 1ms': 'too slow',
    }
    wait_for_labels(beliefs, beliefs, ['stop', 'go'])
    for file, cause in causes.items():
        assert cause in models(f'push signs {file}', 1)
    assert 'refused by robot_1, robot_2, robot_3' in models()
    assert len({each.model_hash for seen in beliefs.values() for each in seen}) == 1


def test_new_labels_reach_a_robot_that_was_off_outlast_a_power_cut_and_roll_back(
    swarm, swarm_file, beliefs, tmp_path
):
    """So does a tuned temperature, which holds only for the file of swarm.yaml."""
    labels = ['slow', 'halt', 'drive']
    small = classifier(tmp_path / 'small.onnx', [[0, 9, 0], [0, 0, 9]])
    file = with_ballast(small, tmp_path / 'new one.onnx', size=500_000)
    (tmp_path / 'labels.txt').write_text('\n'.join(labels))
    assert models().count('runs the file of swarm.yaml') == 3
    switch_off_robot_3(swarm)
    wait_for_choice('stop')
    calibrated = swarm_file.with_name('calibrated.yaml')
    calibrated.write_text(swarm_file.read_text().replace('input:', 'temperature: 3, input:'))
    tune = f'swarm tune {calibrated} --robot robot_1'
    assert 'Committed' in run_command(tune)
    wait_for_log_odds(beliefs, ['robot_1', 'robot_2'], 9 / 3)
    output = models(f'push signs "{file}" --set temperature=2')
    assert 'accuracy unknown' in output and 'agrees on 0 of' in output
    assert output.count('runs new_one.onnx') == 2 and 'will catch up: robot_3' in output
    wait_for_choice('halt')
    assert np.ptp(beliefs['robot_1'][-1].log_likelihood) == pytest.approx(4.5)
    assert 'not in force: the tuned temperature' in run_command(tune)
    swarm.start('robot_3')
    wait_for_labels(beliefs, ['robot_3'], labels)

    swarm.kill(swarm.names)
    swarm.start('robot_3')
    wait_for_labels(beliefs, ['robot_3'], labels)
    swarm.start_all()
    swarm.wait_for_quorum()
    assert models('rollback').count('runs the file of swarm.yaml') == 3
    wait_for_choice('stop')
    wait_for_log_odds(beliefs, swarm.names, 9 / 3)
    assert 'on robot_3 is now 1.0, was 3.0' in run_command(f'{tune} --reset')
    wait_for_log_odds(beliefs, swarm.names, 9)

    async def roll_back_twice():
        async with SwarmClient.connect('robot_2') as client:
            return [await client.rollout.roll_back('signs', request_id='again') for _ in range(2)]

    first, repeated = asyncio.run(roll_back_twice())
    assert first.revision == repeated.revision > 0
    wait_for_choice('halt')
    assert models('rollback signs --original').count('runs the file of swarm.yaml') == 3


@pytest.mark.soak
def test_split_model_keeps_the_preprocessing_and_disagreement_needs_consent(
    swarm, beliefs, tmp_path
):
    """With a mean of [2] and a scale of -1, the sensor's [1, 0] becomes [-3, -2]: `go`."""
    first = classifier(tmp_path / 'first.onnx', [[2, 0], [0, 2]])
    questions = []

    async def confirm(warning):
        questions.append(warning)
        return len(questions) > 1

    async def decline_and_confirm():
        async with SwarmClient.connect('robot_2') as client:
            settings = {'scale': -1.0, 'mean': [2.0]}
            push = partial(client.rollout.push, 'signs', first, settings=settings, timeout=WAIT_S)
            return [await push(), await push(confirm=confirm), await push(confirm=confirm)]

    async def leave_question_open():
        async def crash(warning):
            raise ConnectionError

        other = classifier(tmp_path / 'other.onnx', [[0, 5], [5, 0]])
        async with SwarmClient.connect('robot_2') as client:
            with pytest.raises(ConnectionError):
                await client.rollout.push('signs', other, confirm=crash, timeout=WAIT_S)

    from_script = f'push signs {first} --set scale=-1 --set mean=[2]'
    assert 'pass --accept-disagreement' in models(from_script, 1)
    asyncio.run(leave_question_open())
    assert models(f'{from_script} --accept-disagreement').count('runs first.onnx') == 3
    models('rollback signs --original')
    wait_for_choice('stop')
    unasked, declined, confirmed = asyncio.run(decline_and_confirm())
    assert not unasked.done and 'disagrees' in unasked.reason
    assert not declined.done and declined.reason == questions[0] and 'disagrees' in questions[0]
    assert confirmed.done and confirmed.warning == questions[1]

    split = split_weights(classifier(tmp_path / 'split.onnx', [[3, 0], [0, 3]]))
    switch_off_robot_3(swarm)
    output = models(f'push signs {split} --refuse-disagreement')
    assert 'scale -1, mean 2 kept from --set for first.onnx' in output
    swarm.start('robot_3')

    def all_run(path, margin):
        wait_until(lambda: all(x[-1].model_hash == hash_model(path) for x in beliefs.values()))
        for seen in beliefs.values():
            assert np.diff(seen[-1].log_likelihood) == pytest.approx(margin)

    all_run(split, 3.0)
    models('rollback')
    all_run(first, 2.0)
    models('rollback signs --original')


def test_no_decision_mixes_labels_whose_order_a_push_has_swapped(swarm, beliefs, tmp_path):
    """Both files see `stop`. Read with the new labels, one old belief would outweigh the others."""
    file = classifier(tmp_path / 'swapped.onnx', [[0, 1], [1, 0]])
    (tmp_path / 'labels.txt').write_text('go\nstop')
    wait_for_choice('stop')
    with NodeProbe('/robot_1') as probe:
        decisions = probe.collect(Decision, 'decision', latched_qos(100))
        probe.wait_for(lambda: decisions)
        probe.turn(1.0)
        del decisions[:-1]
        publisher = probe.publisher(Belief, '/robot_3/belief')
        labels = ['stop', 'go']

        def believe_in_first_label():
            belief = Belief(subject='sign', labels=labels, log_likelihood=[0.0, -9.0])
            belief.labels_hash = labels_hash(labels)
            belief.header.stamp = probe.node.get_clock().now().to_msg()
            publisher.publish(belief)

        # Robot 3 returns with the old labels, and keeps publishing them after it has switched.
        probe.node.create_timer(0.05, believe_in_first_label)
        switch_off_robot_3(swarm)
        models(f'push signs {file}')
        swarm.start('robot_3')
        probe.wait_for(lambda: any(x.labels == ['go', 'stop'] for x in beliefs['robot_3']))
        probe.turn(3.0)
        assert {each.choice for each in decisions if each.choice} == {'stop'}

        # The same numbers count once they have the new labels.
        labels.reverse()
        probe.wait_for(lambda: any(each.choice == 'go' for each in decisions))


def test_push_whose_robot_dies_during_the_upload_ends_and_does_not_block_the_next(swarm, tmp_path):
    small = classifier(tmp_path / 'small.onnx', [[7, 0], [0, 7]])
    large = with_ballast(small, tmp_path / 'large.onnx', size=2_000_000)
    # Another test may have swapped the labels; if none has, this is refused.
    command('models', 'rollback', 'signs', '--original', '--robot', 'robot_1')

    async def push():
        async with SwarmClient.connect('robot_3') as client:
            # The push must not wait for this timeout.
            return await client.rollout.push(
                'signs', large, timeout=100 * WAIT_S, on_progress=lambda _: swarm.kill(['robot_3'])
            )

    outcome = asyncio.run(asyncio.wait_for(push(), WAIT_S))
    assert not outcome.done and 'the upload has failed' in outcome.reason
    wait_until(lambda: command('kv', 'put', 'ready', 'yes', '--robot', 'robot_1')[0] == 0)
    assert models(f'push signs {small} --accept-disagreement').count('runs small.onnx') == 2
