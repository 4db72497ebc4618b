"""The lead leaves a robot with a slow radio, unless a person or a setting keeps it there."""

from __future__ import annotations

import pytest
from swarm_testing.finding_codes import produces
from swarm_testing.seeds import rest_in_soak, seeds
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.log.raft.entry import Membership
from swarm_consensus.core.members.leader.round_trips import ROUND_NS, ROUNDS, MajorityRoundTrips
from swarm_consensus.core.members.messages import TransferResponse

pytestmark = pytest.mark.slow
# A radio that saves power gets its packets at every third beacon.
DOZE_S = 0.3072
MOVE_S = 18


class Dozing:
    """A swarm in which the robots that `slow` returns receive their packets late."""

    def __init__(self, robots=5, seed=1, **changes):
        self.swarm = VirtualSwarm(robots, seed, **changes)
        self.swarm.elect()
        self.swarm.run(6)
        self.slow = lambda: ()
        self.swarm.every(DOZE_S, self._doze)

    def _doze(self):
        world = self.swarm.world
        for receiver in self.slow():
            for sender in self.swarm.robots:
                world.network.clog(sender, receiver, world.now_ns + int(DOZE_S * 1e9))

    def slow_down_leader(self):
        leader = self.swarm.leader
        self.slow = lambda: (leader,)
        return leader

    def elections_in(self, seconds):
        before = self.swarm.status(self.swarm.leader).status.term
        self.swarm.run(seconds)
        return self.swarm.status(self.swarm.leader).status.term - before

    def findings(self):
        statuses = [self.swarm.status(robot).status for robot in self.swarm.robots]
        return [x for status in statuses for x in status.findings if x.code == 'slow-leader']


@seeds(2, costly=True)
@pytest.mark.parametrize('robots', rest_in_soak([3, 8]))
def test_slow_leader_hands_over_once(robots, seed):
    run = Dozing(robots, seed)
    slow = run.slow_down_leader()
    assert run.elections_in(MOVE_S) == 1
    assert run.swarm.leader != slow
    assert not run.elections_in(20)
    assert not run.findings()


def test_leader_stays_if_all_robots_are_slow():
    run = Dozing(3)
    run.slow = lambda: run.swarm.robots
    assert not run.elections_in(40)
    assert not run.findings()


def test_lead_does_not_wander_if_leading_makes_a_robot_slow():
    run = Dozing(3, failover='fixed')
    run.slow = lambda: filter(None, [run.swarm.leader])
    assert run.elections_in(70) == 1
    assert 'the load may be the cause' in run.findings()[0].text


@produces('slow-leader')
@pytest.mark.parametrize(
    ('changes', 'reason'),
    [({'own': {'r2': {'priority': 1}}}, 'priority'), ({'move_slow_leader': False}, 'move_slow')],
)
def test_setting_keeps_a_slow_leader_and_a_finding_names_it_until_it_recovers(changes, reason):
    run = Dozing(3, **changes)
    slow = run.slow_down_leader()
    assert not run.elections_in(MOVE_S)
    (finding,) = run.findings()
    assert finding.about == slow and reason in finding.text
    run.slow = lambda: ()
    run.swarm.run(25)
    assert not run.findings()


@pytest.mark.parametrize('asked', ['r1', 'r3'])
@pytest.mark.parametrize('target', ['r2', 'r3'])
def test_leader_that_a_person_chose_stays(asked, target):
    run = Dozing(3)
    response = run.swarm.wait_for(run.swarm.transfer(asked, target), TransferResponse)
    assert response.status.answered
    run.swarm.run(1)
    assert run.slow_down_leader() == target
    assert not run.elections_in(MOVE_S)
    assert 'a person chose it' in run.findings()[0].text


def test_lead_does_not_move_to_voters_that_miss_a_robot():
    run = Dozing(4, voters_max=3)
    slow = run.slow_down_leader()
    others = [voter for voter in ('r1', 'r2', 'r3') if voter != slow]
    run.swarm.world.network.miss([link for x in others for link in ((x, 'r4'), ('r4', x))])
    assert not run.elections_in(MOVE_S + 5)
    assert 'reaches fewer robots' in run.findings()[0].text


@pytest.mark.parametrize(('late_rounds', 'expected_ms'), [(0, 2), (10, 2), (11, 300)])
def test_result_ignores_a_quarter_of_the_rounds_and_the_slowest_voter(late_rounds, expected_ms):
    voters = Membership(('a', 'b', 'c'))
    round_trips = MajorityRoundTrips('a', 0)
    for place in range(ROUNDS):
        sent_ns = place * ROUND_NS
        number = round_trips.begin_round(sent_ns)
        delay_ms = 300 if place < late_rounds else 2
        round_trips.on_answer('b', number, voters, sent_ns + delay_ms * MILLISECOND)
        round_trips.on_answer('c', number, voters, sent_ns + 900 * MILLISECOND)
    assert round_trips.result_ns(ROUNDS * ROUND_NS) == expected_ms * MILLISECOND
    assert round_trips.result_ns(3 * ROUNDS * ROUND_NS) is None
