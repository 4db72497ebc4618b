"""Once a disturbance has ended, traffic returns to its level, and no robot is called dead."""

from random import Random

import pytest
from swarm_testing.seeds import BASE, TIMES, rest_in_soak
from swarm_testing.virtual_swarm import VirtualSwarm
from swarm_testing.wifi.run import measure
from swarm_testing.wifi.workload import Workload

from swarm_consensus.core.base.scale import Scale
from swarm_consensus.core.members.messages import KnownVoters
from swarm_consensus.core.members.overlay import Overlay
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES

pytestmark = pytest.mark.slow

BOTH_SIDES = [robots for scale in Scale if scale for robots in (scale - 1, int(scale))]
SEEDS = rest_in_soak(list(range(BASE, BASE + 3 * TIMES)))


def check_recovery(robots, seed, complete_s, **disturbance):
    random = Random(f'{robots}/{seed}')
    load = {'hz': random.choice((0, 3)), 'scene_level': random.choice(('fused', 'committed'))}
    workload = Workload(robots=robots, seed=seed, decisions=0, seconds=2, **load, **disturbance)
    figures = measure(workload)
    assert figures.late_deaths == 0, workload
    assert figures.complete_s <= complete_s and figures.calm_s <= complete_s, workload
    assert figures.final_packets_per_s < 1.3 * figures.packets_per_s, workload


@pytest.mark.parametrize('seed', SEEDS)
@pytest.mark.parametrize('robots', BOTH_SIDES)
def test_swarm_recovers_from_an_outage(robots, seed):
    outage_s = Random(f'{seed}/{robots}').choice((6, 10, 20))
    check_recovery(robots, seed, 5, outage=outage_s, recovery=6)


@pytest.mark.soak
@pytest.mark.parametrize('seed', range(BASE, BASE + TIMES))
@pytest.mark.parametrize('robots', BOTH_SIDES)
def test_swarm_recovers_from_a_split(robots, seed):
    check_recovery(robots, seed, 15, outage=20, split=True, recovery=30)


def test_robots_that_lose_their_quorum_together_do_not_all_broadcast():
    swarm = VirtualSwarm(Scale.LARGE + 5, crowd=True, record=False)
    swarm.elect()
    swarm.run(2)
    swarm.record_frames()
    for voter in swarm.robots[:3]:
        swarm.world.crash(voter)
    swarm.run(11)
    senders = {
        sent.place
        for sent in swarm.frames
        if KnownVoters in map(type, MESSAGES.decode_batch(sent.frame.batch))
    }
    assert 1 <= len(senders) <= 3


def test_checker_detects_robots_that_do_not_doubt_themselves(monkeypatch):
    monkeypatch.setattr(Overlay, 'is_cut_off', lambda self, now_ns: False)
    with pytest.raises(AssertionError):
        check_recovery(int(Scale.LARGE), 1, 1, outage=10, recovery=3)
