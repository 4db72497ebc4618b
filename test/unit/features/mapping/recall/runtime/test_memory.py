"""Tests that memory use is bounded: finished requests leave no objects behind."""

from __future__ import annotations

from collections import Counter
import gc

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.decide.beliefs.messages import DecisionReadResponse
from swarm_consensus.core.decide.values import ledger as ledger_module
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.keyvalue.messages import KeyValueResponse, RangeResponse
from swarm_consensus.features.keyvalue.protocol import watch as watch_module
from swarm_consensus.features.keyvalue.protocol.operations import Put

HOUR = 3600.0  # s
NAMES = 40


def work(swarm: VirtualSwarm, rounds: int) -> None:
    """Have each robot complete changes, proposals, reads and ranges with a one-hour timeout."""
    for _ in range(rounds):
        changes, proposals, reads, ranges = [], [], [], []
        for robot in swarm.robots:
            for number in range(NAMES):
                changes.append(swarm.change(robot, Put(f'k/{number}', b'v'), timeout=HOUR))
                proposals.append(swarm.propose(robot, 'x', f's/{number}', timeout=HOUR))
            reads.append(swarm.read(robot, 's/0', timeout=HOUR))
            ranges.append(swarm.range(robot, 'k/', timeout=HOUR))
        swarm.run(0.5)
        assert all(
            swarm.response(key, KeyValueResponse).status is Status.DECIDED for key in changes
        )  # type: ignore[union-attr]
        assert all(swarm.decision_for(key).status is Status.DECIDED for key in proposals)  # type: ignore[union-attr]
        assert all(swarm.response(key, DecisionReadResponse) is not None for key in reads)
        assert all(swarm.response(key, RangeResponse) is not None for key in ranges)
        swarm.forget_outputs()


def objects() -> Counter[str]:
    """Return the number of live objects by type."""
    gc.collect()
    return Counter(type(each).__qualname__ for each in gc.get_objects())


def test_finished_requests_are_freed_before_their_deadline(monkeypatch: pytest.MonkeyPatch) -> None:
    """Finished requests are freed early; the small history tables are full before counting."""
    monkeypatch.setattr(watch_module, 'EVENTS_MAX', 100)
    monkeypatch.setattr(ledger_module, 'HISTORY_MAX', 100)
    swarm = VirtualSwarm(3, snapshot_entries=50, trailing_entries=10)
    swarm.elect()
    work(swarm, 3)
    before = objects()
    work(swarm, 10)
    grown = objects() - before
    # After 2,400 changes and proposals and 60 reads, under a tenth as many objects remain.
    assert sum(grown.values()) < 240, grown.most_common(5)
