"""`swarm sim` on a site: the tutorial, the seed, and an honest report."""

from __future__ import annotations

import math
from pathlib import Path
import re
import shlex
import shutil

import pytest

from swarm_consensus.cli._support.simulation_dashboard import fleet_survey
from swarm_consensus.cli.main import main
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.fleet.site.checks import site_settings
from swarm_consensus.simulation.fleet.shift import TransportShift

ROOT = Path(__file__).parents[5]
FILE = f"""
swarm: a
robots: 3
site:
  map: {ROOT}/worlds/two_rooms/map.yaml
  locations: {{a: [2.0, 2.0], b: [4.0, 6.0]}}
"""
STOCK_NAV2 = {'localization': 'amcl', 'amcl_deviation': 0.25, 'controller': 'mppi'}


@pytest.fixture(autouse=True)
def _own_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv('XDG_CACHE_HOME', str(tmp_path))


def shift_of(more=''):
    file = parse_swarm(FILE + more, 'swarm.yaml')
    file = file.with_sections(simulation=STOCK_NAV2 | dict(file.simulation))
    return TransportShift(file, site_settings(file).load())


@pytest.mark.slow
def test_tutorial_leads_to_a_transport_in_four_commands(capsys):
    page = (ROOT / 'docs/first-transport.md').read_text()
    *names, directory = re.search(r'copy `(.+?)` and `(.+?)` from `(.+?)`', page).groups()
    for name in names:
        shutil.copy(ROOT / directory / name, name)
    commands = ''.join(re.findall(r'```sh\n(.*?)```', page, re.DOTALL)).splitlines()
    assert len(commands) == 4
    for command in commands:
        capsys.readouterr()
        assert main(shlex.split(command)[1:]) == 0, command
    printed, shown = capsys.readouterr().out, re.search(r'```text\n(.*?)```', page, re.DOTALL)[1]
    assert re.search(r'tasks +[1-9]\d* done, 0 failed', printed)
    # The padding of a number depends on its digits.
    assert re.sub(r' *[\d.]+', '', printed) == re.sub(r' *[\d.]+', '', shown)
    assert Path('site.png').exists()


def test_seed_determines_the_run():
    runs = []
    for seed in (1, 1, 2):
        shift = shift_of(f'simulation: {{seed: {seed}}}')
        shift.swarm.run(12.0)
        runs.append((shift.lines(), shift.records, fleet_survey(shift.fleet)()))
    assert runs[0] == runs[1]
    assert runs[0][2].poses != runs[2][2].poses
    assert runs[0][2].routes and runs[0][2].floor.width_m == pytest.approx(14.0)


@pytest.mark.slow
def test_load_on_a_dead_robot_stays_unfinished_until_it_is_back():
    shift = shift_of('simulation: {starts: [2, 3, 0, 4, 5, 0, 5, 1, 0]}')
    swarm, fleet = shift.swarm, shift.fleet
    rows = swarm.world.runtime('robot_1').state.tasks.itineraries
    while not (loaded := [row for row in rows.values() if row.step == 'dropoff']):
        assert swarm.now_s < 60.0
        swarm.run(0.5)
    task, carrier, goal = loaded[0].task, loaded[0].carrier, loaded[0].place
    swarm.run(3.0)
    fleet.power_off(carrier)
    swarm.run(30.0)
    assert not shift.records[task].status.ended
    assert any(line.startswith('finding') and task in line for line in shift.lines())
    fleet.power_on(carrier)
    while shift.records[task].status.name != 'DONE':
        assert swarm.now_s < 150.0
        swarm.run(0.5)
    assert math.dist(fleet.robots[carrier].body.at[:2], (goal.x, goal.y)) < 1.2


@pytest.mark.slow
@pytest.mark.parametrize(
    ('more', 'options', 'code', 'text'),
    [
        ('simulation: {battery_start: 0.1}', '', 1, '0 done, 0 failed, 3 unfinished: 0 done'),
        ('', '--loss 1', 1, 'no task could be added'),
        ('simulation: {starts: [2, 3, 0, 7, 1, 0, 5, 1, 0]}', '', 2, 'touches a wall'),
        ('', '--robots 60', 2, 'parking spots'),
    ],
)
def test_run_without_a_delivery_fails(more, options, code, text, capsys):
    Path('swarm.yaml').write_text(FILE + more)
    assert main(['sim', 'swarm.yaml', '--seconds', '9', *options.split()]) == code
    assert text in ''.join(capsys.readouterr())
