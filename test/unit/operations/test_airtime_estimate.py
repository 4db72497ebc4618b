"""The estimate of `swarm check`, beside what the runtimes send."""

import json

import pytest
from swarm_testing.wifi.run import measure
from swarm_testing.wifi.workload import Workload

from swarm_consensus.core.base.airtime import airtime_ns
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.operations.airtime_estimate import SMALL_MESSAGE_BYTES, estimate_airtime


def estimate(robots, subjects=1, consensus=None, **policy):
    names = [f'sign_{number}' for number in range(subjects)]
    file = {
        'swarm': 'hall',
        'robots': robots,
        'subjects': {name: {'labels': ['a', 'b'], **policy} for name in names},
        'inference': [{'name': name, 'subject': name, 'model': __file__} for name in names],
        'consensus': consensus or {},
    }
    swarm = parse_swarm(json.dumps(file), 'swarm.yaml')
    return estimate_airtime(swarm)


@pytest.mark.parametrize('robots', [3, 12, pytest.param(40, marks=pytest.mark.slow)])
def test_idle_estimate_is_near_the_packets_that_robots_send(robots):
    figures = measure(Workload(robots=robots, hz=0, decisions=0, seconds=3, warm=4, drain=0))
    sent = figures.packets_per_s_by_class['election'] * airtime_ns(SMALL_MESSAGE_BYTES) / SECOND
    assert estimate(robots).heartbeats == pytest.approx(sent, rel=0.2)


@pytest.mark.parametrize(('robots', 'level'), [(5, 'fused'), (20, 'fused'), (50, 'committed')])
def test_swarms_that_fit_get_no_warning(robots, level):
    assert not list(estimate(robots, level=level).warnings())


def test_warning_about_renewals_ends_with_each_setting_that_it_names():
    (warning,) = estimate(50, 2, level='fused', evidence_age_max=2.0).warnings()
    assert '`evidence_age_max`' in warning
    assert '`level: committed`' in warning
    assert not list(estimate(50, 2, level='fused', evidence_age_max=6.0).warnings())
    assert not list(estimate(50, 2, level='committed', evidence_age_max=2.0).warnings())


def test_warning_about_averaging_names_exact_gossip():
    (warning,) = estimate(20, level='fused', gossip='averaging').warnings()
    assert '`gossip: exact`' in warning


def test_warning_about_heartbeats_ends_with_the_factor_that_it_names():
    (warning,) = estimate(150, revise='never').warnings()
    assert '`election_ticks` by 2' in warning
    timers = {'presence_period': 1, 'peer_timeout': 4, 'heartbeat_ticks': 10, 'election_ticks': 60}
    assert not list(estimate(150, revise='never', consensus=timers).warnings())


def test_summary_tells_how_often_changing_beliefs_are_sent():
    assert 'each is sent about 5.8 times a second' in estimate(20, level='fused').summary()
    assert 'steady' not in estimate(20, revise='never').summary()
