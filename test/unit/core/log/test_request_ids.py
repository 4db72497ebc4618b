"""Tests of the request IDs of a robot's own proposals and their acknowledgement."""

from __future__ import annotations

from random import Random

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.log.request_ids import RequestIds
from swarm_consensus.core.log.state.sessions import parse_request_id
from swarm_consensus.features.keyvalue.messages import KeyValueResponse, RangeResponse
from swarm_consensus.features.keyvalue.protocol.operations import Put
from swarm_consensus.simulation.network import Faults


def test_only_finished_requests_are_acknowledged() -> None:
    """Only finished requests are acknowledged, in whatever order they finish."""
    ids = RequestIds('r1', 4)
    assert ids.acked == 1
    first, second, third = ids.new_proposal(), ids.new_proposal(), ids.new_proposal()
    assert [parse_request_id(each) for each in (first, second, third)] == [
        ('r1:4', 1),
        ('r1:4', 2),
        ('r1:4', 3),
    ]
    assert ids.acked == 1
    ids.release(second)
    ids.release('somebody else')
    assert ids.acked == 1
    ids.release(first)
    assert ids.acked == 3
    ids.release(third)
    assert ids.acked == 4
    assert ids.new_read() != ids.new_read()


def test_acked_covers_all_ids_below_lowest_open_request() -> None:
    """`acked` matches a scan of all open requests, for any order of starts and finishes."""
    for seed in range(50):
        random = Random(seed)
        ids = RequestIds('r1', 4)
        opened: dict[str, int] = {}
        for number in range(1, 100):
            opened[ids.new_proposal()] = number
            for request_id in random.sample(sorted(opened), random.randrange(len(opened) + 1) // 2):
                del opened[request_id]
                ids.release(request_id)
                ids.release(request_id)
            lowest = min(opened.values(), default=number + 1)
            assert ids.acked == lowest, f'seed {seed}, after {number}'
            assert ids.pending == tuple(opened)


@pytest.mark.slow
def test_proposals_committed_out_of_order_are_each_applied_once() -> None:
    """Retried proposals may commit out of order, and none is mistaken for a duplicate."""
    reordered = 0
    for seed in range(6):
        faults = Faults(loss=0.3, duplication=0.3, delay_max_ns=80 * MILLISECOND)
        swarm = VirtualSwarm(3, seed=seed, faults=faults)
        leader = swarm.elect()
        other = next(robot for robot in swarm.robots if robot != leader)
        keys = []
        for n in range(60):
            keys.append(swarm.change(other, Put(f'{n % 7}', b''), timeout=20.0))
            swarm.run(0.01)
        swarm.run(20.0)
        answers = [swarm.response(key, KeyValueResponse) for key in keys]
        assert {a.status for a in answers if a is not None} == {Status.DECIDED}, f'seed {seed}'
        indexes = [a.result.index for a in answers if a is not None and a.result is not None]
        assert len(set(indexes)) == 60
        reordered += indexes != sorted(indexes)
        read = swarm.range(leader)
        swarm.run(2.0)
        answer = swarm.response(read, RangeResponse)
        assert answer is not None and sum(item.version for item in answer.items) == 60
    # Whether one seed reorders any depends on all other traffic of the swarm.
    assert reordered >= 4, 'too few runs have a proposal that was overtaken'
