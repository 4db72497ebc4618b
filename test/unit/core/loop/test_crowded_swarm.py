"""A swarm whose heartbeats take much of the channel sends no bursts, which would keep it full."""

from collections import Counter
from functools import partial

import pytest
from swarm_testing.seeds import rest_in_soak
from swarm_testing.virtual_swarm import VirtualSwarm, policy
from swarm_testing.wifi.run import Run, measure
from swarm_testing.wifi.witness import STOP
from swarm_testing.wifi.workload import Workload

from swarm_consensus.core.base.scale import Scale
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.coordinator import PARTIAL_TABLE
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.members.leader.reach import CROWDED_PINGS, NUMBER_BASE
from swarm_consensus.core.members.protocol.messages import PingRequest
from swarm_consensus.core.radio.links import Links
from swarm_consensus.core.radio.runtime.channel import SHARES, ChannelUse
from swarm_consensus.core.radio.runtime.sender import Sender
from swarm_consensus.core.radio.wire.frame import TrafficClass
from swarm_consensus.features.stop.messages import StopRequest
from swarm_consensus.simulation.access_point import ACCESS_POINT

pytestmark = pytest.mark.slow

ROBOTS = Scale.CROWDED + 2


def formed():
    animal = policy(ROBOTS, revise=True, decide_at_deadline=False, evidence_age_max_ns=60 * SECOND)
    swarm = VirtualSwarm(ROBOTS, policies=[animal], crowd=True, compress_min_bytes=0)
    swarm.elect()
    swarm.run(4)
    return swarm


def unclear_answers(swarm, subject):
    for robot in swarm.robots:
        swarm.believe(robot, 0.334, 0.333, 0.333, subject=subject)
    swarm.run(2)
    answers = [swarm.decisions(robot)[-1] for robot in swarm.robots]
    assert {(answer.subject, answer.status) for answer in answers} == {(subject, Status.UNDECIDED)}
    return answers


@pytest.fixture
def acknowledged_copies(monkeypatch):
    """The number of receivers of each batch of evidence that needs several packets."""
    copies = []
    send = Links.send

    def recording(links, traffic_class, batch, receivers, *rest):
        if traffic_class is TrafficClass.BELIEF and len(batch) > links.batch_bytes:
            copies.append(len(receivers))
        return send(links, traffic_class, batch, receivers, *rest)

    monkeypatch.setattr(Links, 'send', recording)
    return copies


def test_reports_on_many_subjects_reach_the_learners_in_single_packets(acknowledged_copies):
    swarm = formed()
    subjects = [f'animal/{"enclosure" * 10}{number}' for number in range(12)]
    for robot in swarm.robots:
        for subject in subjects:
            swarm.believe(robot, 0.9, 0.05, 0.05, subject=subject)
    swarm.run(3)
    learner = swarm.runtime(swarm.robots[-1])._core.coordinator
    assert learner.has_partial_evidence
    assert all(learner.support.recent_supports(subject) for subject in subjects)
    assert max(acknowledged_copies, default=0) <= 5


def test_learners_get_the_table_of_an_unclear_subject_in_single_packets(acknowledged_copies):
    swarm = formed()
    for subject in ('animal/first', 'animal/second'):
        answers = unclear_answers(swarm, subject)
        assert {len(answer.voters) for answer in answers} == {ROBOTS}
        assert not any(PARTIAL_TABLE in answer.reason for answer in answers)
    assert max(acknowledged_copies, default=0) <= 5


def test_learner_says_that_its_table_may_be_incomplete(monkeypatch):
    monkeypatch.setitem(SHARES, ChannelUse.TABLES, 0.0005)
    answers = unclear_answers(formed(), 'animal')
    assert any(len(answer.voters) < ROBOTS for answer in answers)
    for answer in answers:
        assert (PARTIAL_TABLE in answer.reason) == (len(answer.voters) < ROBOTS)


def test_survey_of_the_voters_reach_is_spread_and_still_moves_the_lead(monkeypatch):
    swarm = formed()
    pings_by_time = Counter()
    enqueue = Sender._enqueue

    def recording(sender, message, *arguments, **options):
        if isinstance(message, PingRequest) and message.number >= NUMBER_BASE:
            pings_by_time[sender.now_ns] += len(message.robots)
        return enqueue(sender, message, *arguments, **options)

    monkeypatch.setattr(Sender, '_enqueue', recording)
    leader = swarm.leader
    learner = next(r for r in swarm.robots if r not in swarm.status(leader).status.voters)
    swarm.world.network.cut_one_way(learner, leader)
    swarm.run(6)
    assert swarm.leader != leader
    assert 0 < max(pings_by_time.values()) < 2 * CROWDED_PINGS


def test_congestion_delays_leadership_transfer():
    swarm = formed()
    leader = swarm.leader
    sender = swarm.runtime(leader)._core.sender
    swarm.every(0.5, lambda: sender.links.repair.on_congestion(sender.now_ns))
    learner = next(r for r in swarm.robots if r not in swarm.status(leader).status.voters)
    swarm.world.network.cut_one_way(learner, leader)
    swarm.run(6)
    assert swarm.leader == leader
    swarm.run(6)
    assert swarm.leader != leader


def test_robots_that_fail_together_are_missed_within_seconds():
    swarm = formed()
    voters = swarm.status(swarm.leader).status.voters
    for robot in [robot for robot in swarm.robots if robot not in voters][: ROBOTS // 2]:
        swarm.world.crash(robot)
    swarm.run(8)
    assert {swarm.status(robot).status.alive for robot in swarm.running} == {
        tuple(sorted(swarm.running))
    }


@pytest.mark.parametrize('robots', rest_in_soak([ROBOTS, 20]))
def test_stop_that_is_requested_at_every_robot_does_not_fill_the_channel(robots):
    run = Run(Workload(robots=robots, hz=0, decisions=0, warm=1, seconds=0.6, drain=0))
    world = run.world
    began_ns = world.now_ns
    # No robot has a gate, so each request waits for the answers until its timeout.
    for number, robot in enumerate(world.robots):
        request = StopRequest(0, True, 5 * SECOND)
        world.at(began_ns + number * MILLISECOND, partial(world.put, robot, request))
    figures = run.measure()
    assert max(run.witness.waits_ms(STOP, began_ns)) < 50
    assert (figures.quorum_losses, figures.suspected, figures.new_leaders) == (0, 0, 0)
    assert figures.one_way_p50_ms < 100


@pytest.mark.soak
@pytest.mark.parametrize('stop', [True, False])
def test_hundred_robots_keep_their_quorum_if_all_are_asked_at_once(stop):
    run = Run(Workload(robots=100, decisions=0, warm=1, seconds=3, drain=0))
    for robot in run.world.robots:
        run.world.put(robot, StopRequest(0, stop, 5 * SECOND))
    figures = run.measure()
    assert (figures.quorum_losses, figures.dead, figures.new_leaders) == (0, 0, 0)


@pytest.fixture(scope='module')
def overload():
    """The figures of 100 robots whose beliefs all change."""
    load = Workload(robots=100, scenes=10, changing=True, decisions=1, seconds=3, stop=True)
    return measure(load)


@pytest.mark.soak
def test_hundred_robots_stay_alive_under_overload(overload):
    assert (overload.quorum_losses, overload.not_alive, overload.dead) == (0, 0, 0)


@pytest.mark.soak
def test_stop_reaches_hundred_robots_under_overload(overload):
    assert overload.stop_ms < 250


@pytest.mark.soak
def test_hundred_robots_recover_from_a_channel_that_others_have_filled():
    run = Run(Workload(robots=100, decisions=1, seconds=8, seed=2))
    world = run.world

    def send_foreign_burst():
        for _ in range(107):
            world.network.access_point.send(world.now_ns, ACCESS_POINT, 99, 1_400, 0, None)

    for image in range(45):
        world.at(world.now_ns + SECOND + image * SECOND // 30, send_foreign_burst)
    figures = run.measure()
    assert figures.one_way_p95_ms > 300
    assert (figures.quorum_losses, figures.dead) == (0, 0)
    assert all(len(status.alive) == 100 for status in run.witness.statuses.values())
    assert figures.decisions_ms[-1] < 500
