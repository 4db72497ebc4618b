"""Fast repair of lost frames, its limits on a full channel, and robots that roam."""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from itertools import product
from random import Random

import pytest
from swarm_testing.finding_codes import produces
from swarm_testing.seeds import rest_in_soak
from swarm_testing.virtual_swarm import VirtualSwarm, policy

from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.decide.beliefs.messages import DecisionMade
from swarm_consensus.core.decide.values.types import Level, Status
from swarm_consensus.core.loop.values.events import StatusReport
from swarm_consensus.core.members.runtime.roaming import Roaming
from swarm_consensus.core.radio import links
from swarm_consensus.core.radio.links import Links
from swarm_consensus.features.keyvalue.messages import KeyValueResponse
from swarm_consensus.features.keyvalue.protocol.operations import Put

LEVELS = (Level.FUSED, Level.AGREED, Level.COMMITTED)


def started(level=Level.COMMITTED, robots=5, seed=1, loss=0.0, **changes):
    swarm = VirtualSwarm(robots, seed, policies=[policy(robots, level=level)], **changes)
    swarm.elect()
    swarm.run(1)
    set_radio(swarm, loss=loss)
    swarm.run(4 if loss else 0)
    return swarm


def set_radio(swarm, **faults):
    swarm.world.network.faults = replace(swarm.world.network.faults, **faults)


def decide(swarm, seconds=0.3):
    """Give all robots a belief; return the ms until all have decided, or the whole time."""
    began_ns, known = swarm.world.now_ns, len(swarm.told)
    subject = f'animal/{began_ns}'
    for robot in swarm.robots:
        swarm.believe(robot, 0.98, 0.01, 0.01, subject=subject)
    swarm.run(seconds)
    times = dict.fromkeys(swarm.robots, swarm.world.now_ns)
    for at_ns, robot, output in reversed(swarm.told[known:]):
        if isinstance(output, DecisionMade) and output.decision.subject == subject:
            if output.decision.status is Status.DECIDED:
                times[robot] = at_ns
    return (max(times.values()) - began_ns) / MILLISECOND


def bytes_of_decisions(swarm, count=10, seconds=0.3):
    before = swarm.world.network.bytes
    for _ in range(count):
        decide(swarm, seconds)
    return swarm.world.network.bytes - before


def findings(swarm):
    return {each.code for robot in swarm.robots for each in swarm.status(robot).status.findings}


@pytest.mark.slow
@pytest.mark.parametrize('level', LEVELS)
def test_repair_at_least_halves_the_time_to_a_decision_at_30_percent_loss(level):
    swarms = [started(level, loss=0.3, loss_repair=repair) for repair in (False, True)]
    slow, fast = ([decide(swarm) for _ in range(6)] for swarm in swarms)
    assert max(fast) < 150 and 2 * sum(fast) < sum(slow)


@pytest.mark.slow
@pytest.mark.soak
def test_far_fewer_writes_of_a_follower_wait_for_a_heartbeat_at_one_percent_loss(monkeypatch):
    def late_writes(seed):
        swarm = started(robots=3, seed=seed)
        # Among the first few frames, a single loss would exceed any limit.
        swarm.run(20)
        set_radio(swarm, loss=0.01)
        swarm.run(5)
        follower = next(robot for robot in swarm.robots if robot != swarm.leader)
        late = 0
        for _ in range(150):
            key = swarm.change(follower, Put('key', b'value'))
            late += swarm.run_until(partial(swarm.response, key, KeyValueResponse)) > 0.03
            swarm.run(0.11)
        return late

    after = sum(map(late_writes, range(4)))
    # With the limits of other links, the repair between voters starts later.
    monkeypatch.setattr(links, 'VOTERS_LOSSY', links.LOSSY)
    monkeypatch.setattr(links, 'VOTERS_CLEAN', links.CLEAN)
    before = sum(map(late_writes, range(4)))
    assert 3 * after < before


@pytest.mark.slow
def test_lossless_links_carry_no_more_bytes_before_and_after_a_lossy_period():
    # The span has many beats, whose phase would otherwise matter.
    without_repair = started(robots=3, loss_repair=False)
    plain = bytes_of_decisions(without_repair, 40)
    swarm = started(robots=3)
    assert bytes_of_decisions(swarm, 40) < 1.03 * plain
    set_radio(swarm, loss=0.3)
    swarm.run(4)
    assert bytes_of_decisions(swarm, 40) > 1.2 * plain
    set_radio(swarm, loss=0.0)
    lossy = [swarm.runtime(robot)._core.sender.links.lossy for robot in swarm.robots]
    swarm.run_until(lambda: not any(lossy), seconds=120, step_s=1)
    # Measure both swarms at the same time, so that both include the rare periodic messages.
    without_repair.run_to(swarm.now_s)
    assert bytes_of_decisions(swarm, 40) < 1.03 * bytes_of_decisions(without_repair, 40)


@pytest.mark.slow
@pytest.mark.soak
@pytest.mark.parametrize('queue_packets', [1000, 10])
def test_a_full_channel_is_offered_about_as_many_packets_as_without_repair(queue_packets):
    offered = {False: 0, True: 0}
    # The ratio of a single seed varies by a tenth.
    for repair, seed in product(offered, (1, 2, 3)):
        swarm = started(Level.FUSED, 3, seed, loss=0.1, loss_repair=repair)
        network = swarm.world.network
        # About four fifths of what the swarm sends without repair.
        network.bits_per_second, network.queue_packets = 350_000, queue_packets
        bytes_of_decisions(swarm, 40, 0.1)
        before = network.packets + network.overflows
        bytes_of_decisions(swarm, 40, 0.1)
        offered[repair] += network.packets + network.overflows - before
    assert offered[True] < 1.1 * offered[False]


@pytest.mark.slow
@produces('radio-congested')
def test_congestion_is_reported_and_repair_resumes_after_it_each_time():
    swarm = started(robots=3, loss=0.2)
    for _ in range(2):
        set_radio(swarm, delay_min_ns=30 * MILLISECOND, delay_max_ns=40 * MILLISECOND)
        swarm.run(26)
        assert 'radio-congested' in findings(swarm)
        set_radio(swarm, delay_min_ns=0, delay_max_ns=MILLISECOND)
        swarm.run(12)
        assert 'radio-congested' not in findings(swarm)
        assert max(decide(swarm) for _ in range(8)) < 45


@pytest.mark.slow
def test_a_crash_is_still_detected_on_an_overloaded_channel():
    swarm = started()
    set_radio(swarm, delay_min_ns=80 * MILLISECOND, delay_max_ns=100 * MILLISECOND)
    swarm.run(23)
    assert 'radio-congested' in findings(swarm)
    victim = next(each for each in swarm.robots if each != swarm.leader)
    swarm.world.crash(victim)
    swarm.run(10)
    assert set(swarm.status(swarm.leader).status.alive) == set(swarm.robots) - {victim}


def test_entries_for_idle_learners_of_a_large_swarm_are_not_repeated(monkeypatch):
    swarm, repaired, send = started(robots=12, loss=0.2, voters_max=3), set(), Links.send

    def spy(links, traffic_class, batch, receivers, now_ns, urgent=False):
        repaired.update(receivers if urgent else ())
        return send(links, traffic_class, batch, receivers, now_ns, urgent)

    monkeypatch.setattr(Links, 'send', spy)
    for number in range(10):
        swarm.change(swarm.leader, Put(f'key{number}', b''))
        swarm.run(0.1)
    assert repaired == set(swarm.status(swarm.leader).status.voters)


@pytest.mark.slow
def test_a_learners_proposal_is_repaired_in_a_large_swarm():
    swarm = started(robots=12, loss=0.2, voters_max=3)
    learner = next(r for r in swarm.robots if r not in swarm.status(r).status.voters)
    for number in range(15):
        key = swarm.change(learner, Put(f'key{number}', b''))
        swarm.run(0.05)
        assert swarm.response(key, KeyValueResponse).status is Status.DECIDED
        swarm.run(0.1)


@pytest.mark.slow
@pytest.mark.parametrize('level', LEVELS)
@pytest.mark.parametrize('leads', rest_in_soak([True, False]))
def test_a_roaming_robot_catches_up_within_100_ms_without_an_election(level, leads):
    random = Random(f'{level.name}{leads}')
    # With adaptive timers, the first roam of a leader may replace it.
    swarm = started(level, failover='fixed' if leads else 'auto')
    leader, known = swarm.leader, len(swarm.told)
    robot = next(each for each in swarm.robots if (each == leader) == leads)
    for gap_ms in (500, 100, random.randint(100, 500), 500):
        swarm.run(random.uniform(0, 0.1))
        now_ns = swarm.world.now_ns
        swarm.world.network.roam(robot, now_ns, now_ns + gap_ms * MILLISECOND)
        swarm.run(0.02)
        assert 0 <= decide(swarm, 0.8) + 20 - gap_ms < 100
    reports = [each.status for _, _, each in swarm.told[known:] if isinstance(each, StatusReport)]
    assert {each.leader for each in reports} == {leader}
    assert len({each.term for each in reports}) == 1


@pytest.mark.slow
@pytest.mark.soak
@pytest.mark.parametrize(('failover', 'elections'), [('fixed', 0), ('adaptive', 1)])
def test_a_leader_keeps_its_term_through_500_ms_at_every_phase_of_its_heartbeat(
    failover, elections
):
    swarm = started(robots=3, failover=failover)
    world = swarm.world
    term = swarm.status(swarm.leader).status.term + elections
    swarm.run(0.0005)
    for _ in range(100):
        world.network.roam(swarm.leader, world.now_ns, world.now_ns + 500 * MILLISECOND)
        swarm.run(0.701)
    assert {swarm.status(robot).status.term for robot in swarm.robots} == {term}


@pytest.mark.slow
@pytest.mark.parametrize('level', rest_in_soak([Level.COMMITTED, Level.FUSED]))
def test_a_roaming_learner_catches_up_within_100_ms(level):
    swarm = started(level, robots=12, voters_max=3)
    # The learners announce their format every 5 s.
    swarm.run(6)
    learner = next(r for r in swarm.robots if r not in swarm.status(r).status.voters)
    # The first gaps make the link lossy, after which the learner also notices short ones.
    for gap_ms in (230, 410, 110, 150, 190, 120):
        now_ns = swarm.world.now_ns
        swarm.world.network.roam(learner, now_ns, now_ns + gap_ms * MILLISECOND)
        assert 0 <= decide(swarm, 0.8) - gap_ms < 100


@pytest.mark.slow
def test_learners_do_not_mistake_the_pause_after_an_append_for_a_gap(monkeypatch):
    swarm, random, requests = started(robots=12, voters_max=3), Random(1), []
    swarm.run(6)
    monkeypatch.setattr(Roaming, '_catch_up', lambda _, silence_ns: requests.append(silence_ns))
    for number in range(20):
        swarm.change(swarm.leader, Put(f'key{number}', b''))
        swarm.run(random.uniform(0.3, 0.7))
    assert not requests
