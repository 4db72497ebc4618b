"""A decision is remembered once, also if it returns or its instance was forgotten before."""

from __future__ import annotations

from dataclasses import replace

from builtin_interfaces.msg import Time
import pytest
from swarm_testing.expiries import expiry_of, return_of, supported
from swarm_testing.virtual_swarm import policy

from swarm_consensus.core.decide.values.types import Level
from swarm_consensus.core.ros.convert import decision_to_message
from swarm_consensus.features.mapping.recall.node.services import DecisionMemories


@pytest.mark.parametrize('level', list(Level))
def test_a_return_is_no_new_memory_but_a_reused_revision_is(level):
    convert = DecisionMemories((replace(policy(3), name='door', level=level, keep_ns=1),))
    first = supported(level)
    again = replace(first, index=2 * first.index, choice='closed')
    stored = {}
    for time_ns, decision in enumerate([first, expiry_of(first), return_of(first), again]):
        if memory := convert(decision_to_message(decision, Time(sec=1)), time_ns):
            # The store keeps the first memory of each event.
            stored.setdefault(memory.event or time_ns, memory.text)
    assert list(stored.values()) == ['door/1: open', 'door/1: closed']
