"""Seeded runs with zones hold their invariant, and the checker finds planted mistakes."""

import numpy as np
import pytest

from swarm_consensus.core.decide.fusion import zone_fusion
from swarm_consensus.inference.zones.sight import Walls
from swarm_consensus.simulation.zones.checker import UnseenZoneError
from swarm_consensus.simulation.zones.run import ZoneRun


@pytest.mark.slow
def test_absent_needs_the_whole_zone_to_have_been_seen():
    totals = [ZoneRun(seed).run().totals for seed in (1, 2)]
    assert sum(each.get('moments absent', 0) for each in totals) > 0
    assert not any('moments absent with a person' in each for each in totals)


@pytest.mark.slow
@pytest.mark.parametrize('mistake', ['walls hide nothing', 'one cell speaks for all'])
def test_checker_finds_a_planted_mistake(mistake, monkeypatch):
    if mistake == 'walls hide nothing':
        monkeypatch.setattr(Walls, 'hides', lambda self, eye, points: np.zeros(len(points), bool))
    else:
        monkeypatch.setattr(zone_fusion, 'fuse_cells', lambda rows: rows.min(keepdims=True))
        monkeypatch.setattr(zone_fusion, 'unseen_cells', lambda rows: np.zeros(1, bool))
    with pytest.raises(UnseenZoneError):
        ZoneRun(3).run()
