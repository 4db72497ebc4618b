"""Stops in a crowded swarm reach every robot in time, and few robots broadcast them."""

import pytest
from swarm_testing.seeds import seeds
from swarm_testing.simulations.crowded_stops import CrowdedStops, LeaderFault

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.stop.runtime import broadcasts
from swarm_consensus.features.stop.runtime.routes import StopRoutes
from swarm_consensus.simulation.checks.facts import InvariantBroken

pytestmark = pytest.mark.slow


@seeds(2, soak=10, costly=True)
def test_stop_is_in_time_and_few_robots_broadcast(seed):
    CrowdedStops(seed).run()


def test_checker_detects_an_origin_that_relies_on_the_leader(monkeypatch):
    monkeypatch.setattr(broadcasts, 'LEADER_TIME_NS', SECOND)
    with pytest.raises(InvariantBroken, match='is late'):
        CrowdedStops(1).stop(['r9'], LeaderFault.CRASH)


def test_checker_detects_robots_that_do_not_wait_for_their_turn(monkeypatch):
    monkeypatch.setattr(StopRoutes, 'is_crowded', False)
    stops = CrowdedStops(1)
    with pytest.raises(InvariantBroken, match='broadcast at once'):
        stops.stop(list(stops.swarm.robots), LeaderFault.NONE)
