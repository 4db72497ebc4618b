"""
Storms in which robots repeatedly restart with an older copy of their disk.

This is rare in `swarm simulate`, because a disk is rolled back only while all robots are up.
"""

from __future__ import annotations

from dataclasses import replace
from itertools import count

import pytest
from swarm_testing.seeds import seeds

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.simulation.plan import Plan, draw
from swarm_consensus.simulation.storm import Storm
from swarm_consensus.simulation.trace import Trace

# Number of plans that each seed may search; about one in ten is suitable.
PLANS = 1_000


def plan_of(seed: int) -> Plan:
    """Return a plan with disk rollbacks and without faults that keep robots down."""
    plans = map(draw, count(seed * PLANS))
    plan = next(x for x in plans if 'Rollbacks' not in x.absent and len(x.configs) >= 3)
    absent = plan.absent | {'Blackouts', 'Crashes', 'Flickers', 'FullDisks', 'Stalls'}
    return replace(plan, absent=absent, troubled_ns=6 * SECOND, vehemence=max(3, plan.vehemence))


@seeds(4, soak=10)
def test_nothing_acknowledged_is_lost_and_reads_stay_linearizable(seed: int) -> None:
    Storm(seed, plan=plan_of(seed)).run()


@pytest.mark.slow
def test_storm_actually_restores_older_disk_copies() -> None:
    trace = Trace(1_000_000)
    Storm(0, trace, plan_of(0)).run()
    assert sum('gets an older copy' in line for line in trace.lines) >= 2
