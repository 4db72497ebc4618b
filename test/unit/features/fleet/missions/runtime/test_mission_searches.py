"""Tests of `mission.search()` in virtual time."""

from dataclasses import asdict
import json
from types import SimpleNamespace

import pytest
from swarm_testing.simulations import search as simulation

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.log.state.snapshots import encode_state, restore_state
from swarm_consensus.features.fleet.fleet_state.state import FleetState
from swarm_consensus.features.fleet.missions.engine.payload import pack
from swarm_consensus.features.fleet.missions.engine.searches import read_search
from swarm_consensus.features.fleet.missions.messages import MissionRequest, MissionResponse
from swarm_consensus.features.fleet.missions.protocol import bounds
from swarm_consensus.features.fleet.missions.protocol.operations import (
    BeginMission,
    CancelMission,
    Signal,
)
from swarm_consensus.features.fleet.missions.protocol.searches import search_input
from swarm_consensus.features.fleet.missions.runtime.requests import view
from swarm_consensus.features.fleet.search.protocol import rows
from swarm_consensus.features.fleet.search.protocol.operations import EndSearch, StartSearch
from swarm_consensus.features.fleet.search.protocol.table import SEARCHES_MAX, SearchTable
from swarm_consensus.missions import Registry, SearchPhase
from swarm_consensus.simulation.robot_settings import RobotSettings, settings_of

GRID = rows.SearchGrid(0.0, 0.0, 0.2, 4, 2)


async def find(mission, given):
    return asdict(await mission.search(**given))


async def several(mission, orders):
    ends = await mission.gather(*[mission.search(**x) for x in orders], return_errors=True)
    return [str(x) if isinstance(x, Exception) else x.phase.name for x in ends]


async def raw(mission, inputs):
    steps = [mission.activity('swarm_consensus.search', x, robot='*') for x in inputs]
    return [x.kind for x in await mission.gather(*steps, return_errors=True)]


@pytest.fixture(autouse=True)
def mission_code(monkeypatch):
    def with_code(file):
        code = Registry({'find': find, 'several': several, 'raw': raw})
        return [RobotSettings(each.config, None, code) for each in settings_of(file)]

    monkeypatch.setattr(simulation, 'settings_of', with_code)


class Site:
    """Searchers, and the mission 'm' that sends them out."""

    def __init__(self, folder, name, given, **settings):
        crate = simulation.scripted((6.0, 6.0, lambda _: {'crate': 0.95}))
        self.searchers = simulation.Searchers(folder, crate, side=8.0, **settings)
        self.swarm = self.searchers.swarm
        self.tell(BeginMission('m', name, pack(given, 'the input')))
        self.searchers.until(lambda: self.row.activities or self.row.status.closed)

    def tell(self, operation):
        self.searchers.ask(MissionRequest, MissionResponse, operation, '', 5 * SECOND)

    @property
    def row(self):
        return self.searchers.state().missions.get('m')

    def end(self):
        self.searchers.until(lambda: self.row.status.closed)
        seen = view(self.row)
        return json.loads(seen.result) if seen.result else seen.status.name


@pytest.mark.slow
@pytest.mark.soak
def test_search_runs_once_through_a_failover_and_a_snapshot(tmp_path):
    site = Site(tmp_path, 'find', {'label': 'crate'})
    site.searchers.until(lambda: site.searchers.table().looks)
    site.swarm.simulation.crash(first := site.row.worker)
    for robot in filter(site.swarm.world.up, site.swarm.robots):
        restore_state(site.searchers.state(robot), encode_state(site.searchers.state(robot)))
    site.searchers.until(lambda: site.swarm.simulation.leader not in ('', first))
    result = site.end()
    (search,) = site.searchers.listing().searches
    assert site.row.worker != first
    assert (result['name'], result['phase']) == (search.name, SearchPhase.FINISHED)
    assert result['share'] == search.share > 0.8
    assert result['gaps'] == [asdict(each) for each in search.gaps]
    assert [(x['label'], round(x['x']), round(x['y'])) for x in result['found']] == [
        ('crate', 6, 6)
    ]
    site.swarm.world.start(first)
    site.searchers.until(
        lambda: (
            site.searchers.state(first).missions.image() == site.searchers.state().missions.image()
        )
    )


@pytest.mark.slow
@pytest.mark.parametrize('status', ['CANCELLED', 'FAILED'])
def test_search_and_its_looks_end_with_the_mission(tmp_path, monkeypatch, status):
    site = Site(tmp_path, 'find', {})
    site.searchers.until(lambda: site.searchers.table().looks)
    looks = list(site.searchers.table().looks)
    if status == 'FAILED':
        monkeypatch.setattr(bounds, 'HISTORY_EVENTS_LIMIT', 1)
    site.tell(Signal('m', 'any', b'0') if status == 'FAILED' else CancelMission('m', ''))
    assert site.end() == status
    assert [each.phase for each in site.searchers.listing().searches] == [SearchPhase.CANCELLED]
    site.searchers.until(lambda: not site.searchers.state().tasks.live)
    assert 'CANCELLED' in {site.searchers.state().tasks.record(each).status.name for each in looks}


@pytest.mark.slow
def test_each_search_returns_its_phase_or_raises_its_refusal(tmp_path):
    orders = [{}, *[{'limit': 2}] * SEARCHES_MAX, {'area': [20, 20, 30, 30]}]
    site = Site(tmp_path, 'several', orders)
    site.searchers.change(EndSearch('search_1'))
    *phases, full, outside = site.end()
    assert phases == ['CANCELLED'] + ['TIMED_OUT'] * (SEARCHES_MAX - 1)
    assert 'searches are running' in full and 'the area has no floor' in outside


@pytest.mark.slow
def test_malformed_steps_do_not_enter_the_state(tmp_path):
    good = search_input(StartSearch('', '', '', GRID, b'\xff', 1000))
    wrong = (0, '\0'), (0, 'x' * 300), (1, 1), (2, -1), (5, 9.0), (6, 40), (8, 'AAAA'), (8, '?')
    inputs = [None, {}, *([*good[:at], each, *good[at + 1 :]] for at, each in wrong)]
    site = Site(tmp_path, 'raw', inputs)
    assert site.end() == ['SearchRefused'] * len(inputs) and not site.searchers.table().count


def test_result_says_what_is_left_out_or_lost():
    core = SimpleNamespace(state=FleetState())
    with pytest.raises(LookupError, match='the result is lost'):
        read_search(core, 1)
    row = rows.SearchRow(1, 's', '', '', GRID, b'\xff', b'\x0f', 0, 0, 0)
    objects = (rows.SeenObject('object_1', 'ä' * 50, 0.9, 0.0, 0.0, 0.0),) * rows.FOUND_MAX
    core.state.of(SearchTable).searches[1] = replace(row, found=rows.FoundObjects(objects))
    *_, found, _, notes = json.loads(pack({'value': read_search(core, 1)}, 'it'))['value']
    assert found and notes == [f'the mission keeps only the {len(found)} likeliest objects']
