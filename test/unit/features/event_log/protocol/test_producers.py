"""Automatic and named producers do not evict each other's share."""

from __future__ import annotations

import pytest

from swarm_consensus.features.event_log.protocol.producers import (
    PRODUCERS_MAX,
    ProducerRun,
    Producers,
)
from swarm_consensus.features.event_log.protocol.records import RecordAppend


@pytest.mark.parametrize(('quiet', 'busy'), [('p{}', '{:032x}'), ('{:032x}', 'p{}')])
def test_one_class_of_producers_does_not_evict_the_other(quiet, busy):
    kept = [quiet.format(n) for n in range(PRODUCERS_MAX // 2)]
    names = [*kept, *(busy.format(n) for n in range(2 * PRODUCERS_MAX))]
    producers = Producers(ProducerRun(name, 7, offset, 1) for offset, name in enumerate(names))
    reopened = Producers(producers.copy().runs)
    assert len(reopened.runs) == PRODUCERS_MAX
    for name in (*kept, names[-1]):
        assert reopened.repeated(RecordAppend([None], name, 7)).repeated == 1
