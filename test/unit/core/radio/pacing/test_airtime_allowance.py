"""The rate limit on airtime."""

from random import Random

import pytest
from swarm_testing.seeds import seeds

from swarm_consensus.core.base.airtime import (
    PAYLOAD_BYTES,
    airtime_ns,
    packed_airtime_ns,
    take_packet,
)
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.radio.pacing.airtime_allowance import AirtimeAllowance

BURST_NS = AirtimeAllowance(1.0, 0).burst_ns


def allowance(share):
    return AirtimeAllowance(share, 0)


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
    limited.set_rate(0.2, 0)
    assert limited.opens_ns == SECOND // 2
    limited.set_rate(0.05, 0)
    assert limited.opens_ns == 2 * SECOND


@pytest.mark.parametrize(
    ('sizes', 'taken'), [([], []), ([4, 6, 1], [4, 6]), ([4, 7, 1], [4]), ([11, 1], [11])]
)
def test_packet_has_the_first_items_that_fit_or_one_larger(sizes, taken):
    assert take_packet(sizes, int, 10) == taken


def test_many_beliefs_in_a_packet_cost_far_less_than_a_packet_each():
    assert packed_airtime_ns(PAYLOAD_BYTES, 7) == airtime_ns(PAYLOAD_BYTES, 7)
    assert packed_airtime_ns(80, 7) < airtime_ns(80, 7) / 5
