"""Evidence takes only its share of the radio, whatever the cameras do."""

from random import Random

import numpy as np
import pytest
from swarm_testing.finding_codes import produces
from swarm_testing.seeds import rest_in_soak
from swarm_testing.virtual_swarm import VirtualSwarm, policy
from swarm_testing.watched_door import Site
from swarm_testing.wifi.run import Run, measure
from swarm_testing.wifi.workload import Workload

from swarm_consensus.core.base.airtime import PAYLOAD_BYTES
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.exchange.evidence_items import ItemSigner
from swarm_consensus.core.decide.fusion.rules import fuse
from swarm_consensus.core.decide.protocol.messages import Items
from swarm_consensus.core.decide.values.types import Gossip, Level
from swarm_consensus.core.loop.values.events import FlowNotification
from swarm_consensus.core.radio.runtime import channel
from swarm_consensus.core.radio.runtime.channel import SHARES, ChannelUse
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.radio.wire.frame import SIGNATURE_BYTES
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.simulation.access_point import AccessPoint
from swarm_consensus.simulation.cameras.answers import REPUBLISH_STEP
from swarm_consensus.simulation.network import Faults

STOP_MS_MAX = 250


def flickering(robots, hz, *, faults=Faults(), **changes):  # noqa: B008
    """Return a swarm whose cameras all change their label on each image, and ignore `flow`."""
    animal = policy(robots, level=Level.FUSED, **changes)
    swarm = VirtualSwarm(robots, faults=faults, policies=[animal], crowd=True)
    swarm.elect()
    swarm.run(2)
    random = Random(1)

    def capture():
        for robot in swarm.robots:
            swarm.believe(robot, *random.sample([0.9, 0.07, 0.03], 3))

    swarm.every(1 / hz, capture)
    return swarm


def packets_per_s(swarm, seconds):
    before = swarm.world.network.packets
    swarm.run(seconds)
    return (swarm.world.network.packets - before) / seconds


def paced_findings(swarm):
    findings = [each for robot in swarm.robots for each in swarm.status(robot).status.findings]
    return [each.text for each in findings if each.code == 'evidence-paced']


def test_three_cameras_at_30_hz_are_never_held_back():
    swarm = flickering(3, 30)
    swarm.run(4)
    assert not any(swarm.outputs(robot, FlowNotification) for robot in swarm.robots)
    assert not paced_findings(swarm)


@pytest.mark.slow
def test_fast_network_soon_carries_every_belief():
    swarm = flickering(8, 30)
    swarm.record_frames()

    def items_in_a_second():
        swarm.frames.clear()
        swarm.run(1)
        messages = (one for each in swarm.frames for one in MESSAGES.decode_batch(each.frame.batch))
        items = (item for each in messages if isinstance(each, Items) for item in each.items)
        return len({(item.origin, item.version) for item in items})

    at_first = items_in_a_second()
    swarm.run(2)
    assert items_in_a_second() > 1.1 * at_first
    assert packets_per_s(swarm, 1) > 8 * 7 * 30


@pytest.mark.slow
@produces('evidence-paced')
def test_slow_channel_lowers_the_pace_and_the_cameras_and_is_reported():
    swarm = flickering(8, 30)
    # This carries about 800 packets a second; the shares of the reference channel would be 1,300.
    swarm.world.network.bits_per_second = 2_000_000
    swarm.run(6)
    assert all(swarm.status(robot).status.has_quorum for robot in swarm.robots)
    write = swarm.propose('r8', 'dock')
    swarm.run(1)
    assert swarm.decision_for(write).status.answered
    assert all(swarm.latest(robot, FlowNotification).belief_rate_max_hz for robot in swarm.robots)
    assert any('the radio delays packets' in text for text in paced_findings(swarm))


@pytest.mark.slow
@pytest.mark.soak
def test_random_loss_and_a_path_that_is_always_slow_are_no_queue():
    slow = Faults(loss=0.2, delay_min_ns=60 * MILLISECOND, delay_max_ns=62 * MILLISECOND)
    swarm = flickering(5, 100, faults=slow)
    swarm.run(8)
    # The reference channel would allow about 750.
    assert packets_per_s(swarm, 1) > 1000


@pytest.mark.slow
def test_noisy_subject_slows_only_itself_and_is_named():
    run = Run(Workload(robots=5, dissenters=2, hz=30, decisions=3, seconds=3, keys=True))
    figures = run.measure()
    assert figures.airtime_percent < 25 and figures.p95_ms < 25
    assert not any(run.witness.rates_max_hz.values())
    findings = [each for status in run.witness.statuses.values() for each in status.findings]
    assert {each.about for each in findings if each.code == 'evidence-paced'} == {'scene_0'}


@pytest.mark.parametrize('subject', ['door', 'door/' + 'ä' * 200])
@pytest.mark.parametrize(
    'keys',
    [
        'level: committed',
        'revise: never',
        'fusion: median',
        'level: fused, gossip: robust',
        'level: agreed, fusion: median',
    ],
)
def test_belief_among_many_labels_fits_into_a_packet(subject, keys, monkeypatch):
    sizes = []
    sign = ItemSigner.sign

    def measured(self, item):
        sizes.append(len(MESSAGES.encode(Items((item,)))) + SIGNATURE_BYTES)
        return sign(self, item)

    monkeypatch.setattr(ItemSigner, 'sign', measured)
    count = 500 if 'agreed' in keys else 1000
    labels = ', '.join(f'label_{number}' for number in range(count))
    site = Site(keys, robots=5, labels=labels)
    random = Random(1)
    for _ in range(3):
        for place, robot in enumerate(site.robots):
            scores = [random.gauss(0, 1) for _ in range(count)]
            scores[count - 1 - (place < 2)] = 12.0
            site.believe(robot, tuple(scores), subject)
        site.run(0.3)
    assert PAYLOAD_BYTES // 2 < max(sizes) <= PAYLOAD_BYTES


def test_median_of_summaries_is_not_surer_than_that_of_whole_beliefs():
    labels = ', '.join(f'label_{number}' for number in range(1000))
    site = Site('level: fused, fusion: median, confidence: 0.5', robots=5, labels=labels)
    random = np.random.default_rng(1)
    for spread in (0.5, 1.5, 2.5):
        scene = random.normal(0, spread, 1000)
        scene[7] = scene.max() + 6
        rows = scene + random.normal(0, 1, (5, 1000))
        for robot, row in zip(site.robots, rows, strict=True):
            site.believe(robot, tuple(row.tolist()), 'door')
        site.run(2.0)
        whole = fuse('median', rows, np.ones(5))[7]
        for robot in site.robots:
            answer = site.swarm.decisions(robot)[-1]
            assert answer.choice == 'label_7'
            assert whole - 0.06 <= answer.confidence <= whole + REPUBLISH_STEP


@pytest.mark.parametrize(
    ('keys', 'most'),
    [
        ('level: agreed', 555),
        ('level: fused, gossip: averaging', 510),
        ('level: fused, gossip: averaging, fusion: linear', 1020),
        ('level: fused, gossip: robust', 1024),
    ],
)
def test_most_labels_that_a_file_may_have_are_decided(keys, most):
    labels = [f'label_{number}' for number in range(most + 1)]
    with pytest.raises(SwarmFileError, match=f'takes at most {most} labels'):
        Site(keys, robots=5, labels=', '.join(labels))
    site = Site(f'{keys}, evidence_age_max: 30', robots=5, labels=', '.join(labels[:most]))
    for robot in site.robots:
        site.believe(robot, (20.0, *[0.0] * (most - 1)), 'door')
    site.swarm.run_until(lambda: site.swarm.decisions(site.robots[0]), 20)
    assert site.swarm.decisions(site.robots[0])[0].choice == 'label_0'


def test_belief_that_waited_arrives_with_its_true_age(monkeypatch):
    monkeypatch.setitem(SHARES, ChannelUse.BELIEFS, 0.0005)
    swarm = VirtualSwarm(3, policies=[policy(3, level=Level.FUSED, quorum=1)])
    swarm.elect()
    swarm.believe('r1', 0.9, 0.05, 0.05)
    swarm.run(0.1)
    swarm.believe('r1', 0.05, 0.9, 0.05)
    swarm.believe('r1', 0.05, 0.05, 0.9)
    seen_s = swarm.now_s
    swarm.run_until(lambda: swarm.decisions('r2')[-1].choice != 'cat', 5)
    assert swarm.decisions('r2')[-1].choice == 'fox'
    assert swarm.now_s - seen_s > 0.1
    assert swarm.decisions('r2')[-1].oldest_age_s == pytest.approx(swarm.now_s - seen_s, abs=0.03)


def test_rounds_of_averaging_do_not_delay_a_quiet_subject(monkeypatch):
    # With these tiny shares, one round of averaging uses up an allowance for seconds.
    monkeypatch.setitem(SHARES, ChannelUse.BELIEFS, 0.0005)
    monkeypatch.setitem(SHARES, ChannelUse.CHANGES, 0.0005)
    monkeypatch.setattr(channel, 'SPEED_MAX', 1.0)
    rounds = policy(3, level=Level.FUSED, gossip=Gossip.AVERAGING, evidence_age_max_ns=20 * SECOND)
    swarm = VirtualSwarm(3, policies=[rounds, policy(3, name='door', level=Level.FUSED)])
    swarm.elect()
    for robot in swarm.robots:
        swarm.believe(robot, 0.9, 0.05, 0.05)
    swarm.run(5)
    for robot in swarm.robots:
        swarm.believe(robot, 0.9, 0.05, 0.05, subject='door')
    swarm.run(0.1)
    for robot in swarm.robots:
        assert ('door', 'cat') in {(each.subject, each.choice) for each in swarm.decisions(robot)}


@pytest.mark.slow
@pytest.mark.soak
def test_rounds_of_averaging_do_not_flood_an_access_point():
    swarm = flickering(20, 2, gossip=Gossip.AVERAGING, evidence_age_max_ns=20 * SECOND)
    swarm.world.network.access_point = AccessPoint(Random(1))
    swarm.run(3)
    # Five rounds a second from all to all would be 1,900 more than the idle 400.
    assert packets_per_s(swarm, 3) < 1_900
    assert all(swarm.status(robot).status.has_quorum for robot in swarm.robots)


@pytest.mark.slow
@pytest.mark.parametrize(
    'load',
    rest_in_soak(
        [
            {'robots': 10, 'scene_level': 'fused', 'hz': 100},
            {'robots': 20, 'scene_level': 'fused', 'scenes': 2, 'hz': 30},
            {'robots': 32, 'scenes': 5},
        ]
    ),
    ids=['direct', 'gathered', 'committed'],
)
def test_overload_of_an_access_point_costs_neither_quorum_nor_stop(load):
    figures = measure(Workload(changing=True, seconds=3, warm=1, drain=1, stop=True, **load))
    assert (figures.quorum_losses, figures.not_alive, figures.dead) == (0, 0, 0)
    assert figures.stop_ms < STOP_MS_MAX
    assert figures.airtime_percent < 70
    assert figures.unanswered_percent == 0


@pytest.mark.slow
@pytest.mark.soak
def test_agreement_of_50_robots_costs_neither_quorum_nor_stop():
    figures = measure(Workload(robots=50, level='agreed', hz=0, decisions=10, seconds=3, stop=True))
    assert (figures.quorum_losses, figures.not_alive, figures.dead) == (0, 0, 0)
    assert figures.stop_ms < STOP_MS_MAX


@pytest.mark.slow
def test_stop_of_a_learner_passes_a_video_stream():
    figures = measure(Workload(robots=12, hz=0, decisions=0, video=36, seconds=1, stop=True))
    assert figures.one_way_p95_ms > 100
    assert figures.stop_ms < 50
