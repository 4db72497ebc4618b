"""The rate limit on airtime."""

from random import Random

import pytest
from swarm_testing.seeds import seeds

from swarm_consensus.core.base.airtime import PAYLOAD_BYTES, airtime_ns, packed_airtime_ns
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.radio.pacing.airtime_allowance import (
    SCALE_MAX,
    SCALE_MIN,
    AirtimeAllowance,
)

BURST_NS = AirtimeAllowance(0).burst_ns


def allowance(share):
    limited = AirtimeAllowance(0)
    limited.set_share(share, 0)
    return limited


def test_there_is_no_limit_without_a_share():
    unlimited = AirtimeAllowance(0)
    unlimited.spend(1000 * SECOND, 0)
    assert unlimited.is_open(0)


@seeds(5)
def test_greedy_sender_gets_its_share_one_burst_and_one_message(seed):
    random = Random(seed)
    limited = allowance(0.02)
    spent_ns = 0
    for now_ns in range(0, 10 * SECOND, MILLISECOND):
        while limited.is_open(now_ns):
            cost_ns = random.randrange(MILLISECOND, 5 * MILLISECOND)
            limited.spend(cost_ns, now_ns)
            spent_ns += cost_ns
    assert spent_ns == pytest.approx(0.02 * (10 * SECOND + BURST_NS), abs=5 * MILLISECOND)


def test_long_silence_saves_only_one_burst():
    limited = allowance(0.1)
    limited.spend(BURST_NS // 10 + MILLISECOND, 100 * SECOND)
    assert limited.opens_ns == 100 * SECOND + 10 * MILLISECOND


def test_new_rate_applies_to_an_open_debt():
    limited = allowance(0.1)
    limited.spend((BURST_NS + SECOND) // 10, 0)
    limited.rescale(2.0, 0)
    assert limited.opens_ns == SECOND // 2
    limited.set_share(0.025, 0)
    assert limited.opens_ns == 2 * SECOND


@pytest.mark.parametrize(('factor', 'limit'), [(0.5, SCALE_MIN), (2.0, SCALE_MAX)])
def test_scale_is_bounded(factor, limit):
    limited = allowance(0.1)
    for _ in range(100):
        limited.rescale(factor, 0)
    assert limited.scale == limit


def test_many_beliefs_in_a_packet_cost_far_less_than_a_packet_each():
    assert packed_airtime_ns(PAYLOAD_BYTES, 7) == airtime_ns(PAYLOAD_BYTES, 7)
    assert packed_airtime_ns(80, 7) < airtime_ns(80, 7) / 5
