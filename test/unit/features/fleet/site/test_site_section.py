"""The section `site`: from swarm.yaml to the nodes, its checks, its verbs and its rollout."""

from __future__ import annotations

from argparse import Namespace
from itertools import count
import json
import math
from pathlib import Path
import subprocess
import sys

import numpy as np
from PIL import Image, ImageColor
import pytest

from swarm_consensus.cli.dashboard import _map_options
from swarm_consensus.cli.main import main
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.health.finding import merge_findings
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.fleet.site.checks import site_settings
from swarm_consensus.features.fleet.site.drawing import COLORS
from swarm_consensus.features.fleet.site.loading import content_of
from swarm_consensus.features.fleet.site.locations import Location, find_location
from swarm_consensus.features.fleet.tasks.messages import TaskRequest
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask
from swarm_consensus.features.fleet.tasks.protocol.record import TaskStatus
from swarm_consensus.simulation.fleet.fleet import KinematicFleet
from swarm_consensus.simulation.in_process import InProcessSwarm
from swarm_consensus.simulation.robot_settings import settings_of
from swarm_consensus.views.view_spec import compose_view

HEAD = 'swarm: zoo\nrobots: [r1, r2, r3]\nworker: nav2\nconsensus: {name_probe: 0}\n'
SITE = """\
site:
  map: map.yaml
  robot_radius: 0.25
  locations:
    west: [1.0, 200 cm]
    dock: {at: [1, 3], heading: 90 deg, charger: true}
    east: [7.0, 2.0]
"""


def write_map(path: Path, free: np.ndarray) -> None:
    Image.fromarray(free[::-1].astype(np.uint8) * 254).save(path.with_suffix('.png'))
    path.write_text(
        f'image: {path.stem}.png\nresolution: 0.05\norigin: [0, 0, 0]\nnegate: 0\n'
        'occupied_thresh: 0.65\nfree_thresh: 0.2\n'
    )


def written(folder: Path, site: str = SITE, door: float = 1.0) -> str:
    """Write two rooms of 4 x 4 m, with a door from (4, 1.5) upwards."""
    folder.mkdir(exist_ok=True)
    free = np.zeros((80, 160), bool)
    free[2:-2, 2:-2] = True
    free[:, 79:81] = False
    free[30 : 30 + round(door * 20), 79:81] = True
    write_map(folder / 'map.yaml', free)
    free[:] = True
    free[:20, 100:120] = False
    write_map(folder / 'mask.yaml', free)
    line = {'type': 'LineString', 'coordinates': []}
    features = [
        {'properties': {'id': n}, 'geometry': {'type': 'Point', 'coordinates': at}}
        for n, at in enumerate(([1, 3], [1, 2], [7, 2]))
    ] + [
        {'properties': {'id': 10 + n, 'startid': a, 'endid': b}, 'geometry': line}
        for n, (a, b) in enumerate(((0, 1), (1, 0), (1, 2)))
    ]
    graph = {'type': 'FeatureCollection', 'features': features}
    (folder / 'graph.geojson').write_text(json.dumps(graph))
    (folder / 'swarm.yaml').write_text(HEAD + site)
    return str(folder / 'swarm.yaml')


def plus(line: str, site: str = SITE) -> str:
    return site.replace('site:\n', f'site:\n  {line}\n')


def test_site_reaches_the_nodes_with_absolute_paths(tmp_path):
    swarm = load_swarm(written(tmp_path / 'a'))
    nodes = [each for each in compose(swarm, 'r1') if each.executable != 'velocity_gate']
    specs = [*nodes, compose_view(swarm)]
    assert [each.parameters['site_map'] for each in specs] == [str(tmp_path / 'a/map.yaml')] * 3
    site = site_settings(swarm).load()
    assert site.locations[:2] == (Location('west', 1, 2), Location('dock', 1, 3, math.pi / 2, True))
    assert site.roadmap.distance((3, 3.5), (5, 3.5)) > 3


@pytest.mark.slow
def test_swarm_without_site_imports_nothing_heavy(tmp_path):
    program = (
        'import sys; from swarm_consensus.core.settings import swarm_file\n'
        'from swarm_consensus.core.ros.processes import compose\n'
        'from swarm_consensus.core.settings.consensus_parameters import with_defaults\n'
        'from swarm_consensus.core.ros.node.consensus_settings import robot_from\n'
        f'specs = compose.compose(swarm_file.load_swarm({written(tmp_path, "")!r}))\n'
        'robot_from(with_defaults(specs[0].parameters))\n'
        'assert "site_" not in str([each.parameters for each in specs])\n'
        'assert not {"scipy", "PIL"} & set(sys.modules)'
    )
    subprocess.run([sys.executable, '-c', program], check=True)


@pytest.mark.slow
@pytest.mark.parametrize(
    ('site', 'door', 'message'),
    [
        (SITE.replace('map.yaml', 'mop.yaml'), 1, 'mop.yaml; did you mean "map.yaml"?'),
        (SITE.replace('map.yaml', 'map.png'), 1, 'give the YAML file'),
        (SITE.replace('  map: map.yaml\n', ''), 1, ':7: site.map: missing'),
        (SITE.replace('90 deg', '90'), 1, ':10: site.locations.dock.heading is 90, which'),
        (SITE.replace('charger', 'charge'), 1, 'did you mean "charger"?'),
        (SITE.replace('7.0, 2.0', '7.0'), 1, ':11: site.locations.east must be `[x, y]`'),
        (SITE.replace('7.0, 2.0', '7.0, up'), 1, "site.locations.east is 'up'"),
        (SITE.replace('east', 'a/b'), 1, "invalid location name 'a/b'"),
        ('site: {map: map.yaml, locations: [a]}', 1, 'site.locations must be a mapping'),
        (SITE.replace('7.0, 2.0', '4.0, 3.5'), 1, 'east at (4.00, 3.50) is in a wall'),
        (SITE.replace('7.0, 2.0', '-4.0, 3.5'), 1, 'east at (-4.00, 3.50) is outside the map'),
        (SITE.replace('7.0, 2.0', '4.2, 3.0'), 1, 'but robot_radius is 0.25 m'),
        (plus('keepout: mask.yaml').replace('7.0, 2.0', '5.5, 0.5'), 1, 'is in a keepout zone'),
        (SITE, 0, 'east at (7.00, 2.00) is cut off from west: walls'),
        (SITE, 0.4, 'is cut off from west: the nearest narrow passage at ('),
        (plus('graph: graph.geojson'), 1, 'do not lead from east to west'),
    ],
)
@pytest.mark.parametrize('verb', ['check', 'site'])
def test_bad_input_names_cause_and_place(tmp_path, capsys, verb, site, door, message):
    assert main([verb, written(tmp_path, site, door)]) == 2
    assert message in capsys.readouterr().err


@pytest.mark.slow
def test_narrow_door_is_a_warning_and_is_drawn(tmp_path, capsys):
    file = written(tmp_path, plus('keepout: mask.yaml').replace('7.0', '3.0'), 0.4)
    for verb in ('check', 'site', 'site'):
        assert main([verb, file]) == 0
        assert 'warning: floor is cut off, because the passage at (' in capsys.readouterr().out
    with Image.open('site.png') as image:
        below_legend = image.crop((0, 50, *image.size))
        drawn = {color for _, color in below_legend.getcolors(1 << 20)}
    assert [kind for kind, color in COLORS.items() if ImageColor.getrgb(color) not in drawn] == []
    before = Path('map.png').read_bytes()
    assert main(['site', file, '--output', 'map.png']) == 1
    assert Path('map.png').read_bytes() == before


def test_route_graph_edges_without_room_are_a_warning(tmp_path, capsys):
    file = written(tmp_path, plus('graph: graph.geojson').partition('    east')[0], 0.4)
    assert main(['site', file]) == 0
    assert 'lack of room: 1; (1.00, 2.00) to (7.00, 2.00)' in capsys.readouterr().out


@pytest.mark.slow
def test_huge_map_is_refused(tmp_path, capsys):
    file = written(tmp_path)
    Image.new('1', (9000, 9000)).save('map.png')
    assert main(['check', file]) == 2
    assert 'use a coarser resolution' in capsys.readouterr().err


def test_dashboard_takes_the_map_if_this_machine_has_it(tmp_path, capsys):
    swarm = load_swarm(written(tmp_path))
    given = Namespace(described=swarm, map=None, map_topic='', map_frame='', public_map=False)
    assert _map_options(given).floor.width_m == pytest.approx(8)
    Path('map.yaml').unlink()
    given.described = load_swarm('swarm.yaml')
    assert _map_options(given).floor is None
    assert 'warning: site.map' in capsys.readouterr().err


def test_unknown_name_gets_the_nearest():
    known = [Location('shelf_b4', 0, 0), Location('inbound', 0, 0)]
    with pytest.raises(ValueError, match='did you mean "shelf_b4"'):
        find_location(known, 'shelf_4b')
    with pytest.raises(ValueError, match='the site has inbound, shelf_b4'):
        find_location(known, 'dock')


def test_init_starts_a_valid_site(tmp_path, capsys):
    written(tmp_path, door=0)
    assert main(['init', 'none', '--map', 'mop.yaml']) == 2
    assert 'did you mean "map.yaml"' in capsys.readouterr().err and not Path('none').exists()
    assert main(['init', 'new', '--map', 'map.yaml']) == 0
    assert main(['check', 'new/swarm.yaml']) == 0
    assert len(site_settings(load_swarm('new/swarm.yaml')).named()) == 2


@pytest.mark.parametrize('line', ['keepout: mask.yaml', 'graph: graph.geojson'])
def test_recorded_content_replaces_the_files(tmp_path, line):
    site = plus(line).replace('    east: [7.0, 2.0]\n', '')
    settings = site_settings(load_swarm(written(tmp_path, site)))
    loaded = settings.load()
    content = json.loads(json.dumps(content_of(loaded)))
    written(tmp_path, site, door=1.5)
    assert settings.load().digest != loaded.digest
    Path('map.yaml').unlink()
    assert settings.load(content).digest == loaded.digest
    with pytest.raises(ValueError, match='the site in the recording is damaged'):
        settings.load(content | {'masks': 'AAAA'})


def started(folder: Path) -> InProcessSwarm:
    """Start robots that each have their own copy of the files."""
    files = [load_swarm(written(folder / robot)) for robot in ('r1', 'r2', 'r3')]
    return InProcessSwarm([settings_of(file)[n] for n, file in enumerate(files)])


def reconfigure(swarm: InProcessSwarm, robot: str, file: str) -> None:
    config = next(x.config for x in settings_of(load_swarm(file)) if x.config.robot == robot)
    swarm.world.configure(robot, lambda _: config)


def differences(swarm: InProcessSwarm) -> list[str]:
    swarm.run(5)
    found = merge_findings(x for robot in swarm.robots for x in swarm.status(robot).status.findings)
    return [each.text for each in found if each.code == 'settings-differ']


@pytest.mark.slow
@pytest.mark.parametrize(
    ('site', 'named'),
    [
        (SITE.replace('0.25', '0.3'), 'site.robot_radius is 0.3, not 0.25'),
        (SITE.replace('7.0', '6.5'), '(site.locations.east is 6.5 2.0, not 7.0 2.0)'),
        (SITE.replace('east', 'far'), '(site.locations also has far and lacks east)'),
        (plus('keepout: mask.yaml'), ', not none'),
        ('', '(site.map is none, not '),
    ],
)
def test_difference_names_the_part(tmp_path, site, named):
    swarm = started(tmp_path)
    assert differences(swarm) == []
    swarm.crash('r3')
    reconfigure(swarm, 'r3', written(tmp_path / 'r3', site))
    swarm.world.start('r3')
    (text,) = differences(swarm)
    assert text.startswith('the settings of r3 differ') and named in text


@pytest.mark.slow
@pytest.mark.soak
def test_two_maps_in_a_row_are_rolled_out_while_tasks_get_done(tmp_path):
    swarm, keys = started(tmp_path), count(1)
    world = site_settings(load_swarm(written(tmp_path, door=1.5))).load().roadmap
    starts = {robot: (1.0 + n, 2.0, 0.0) for n, robot in enumerate(swarm.robots)}
    fleet = KinematicFleet(swarm, world, starts, solid=False)
    assert differences(swarm) == []
    for door in (1.5, 0.8):
        for robot, odd in (('r1', 'r1'), ('r2', 'r3'), ('r3', '')):
            key, peer = next(keys), 'r2' if robot == 'r1' else 'r1'
            task = Task(f'task_{key}', 7 if key % 2 else 1, 2)
            swarm.put(peer, TaskRequest(key, AddTask(task), task.task, 10 * SECOND))
            swarm.run(2)
            fleet.power_off(robot)
            reconfigure(swarm, robot, written(tmp_path / robot, door=door))
            fleet.power_on(robot)
            swarm.run(35)
            found = differences(swarm)
            assert len(found) == bool(odd)
            assert all(f'settings of {odd} differ' in x and 'site.map is ' in x for x in found)
            records = swarm.world.runtime(robot).state.tasks.records()
            assert [each.status for each in records] == [TaskStatus.DONE] * key


def test_location_cannot_have_the_id_of_an_object():
    with pytest.raises(ValueError, match='id of a map object'):
        Location('object_17', 0.0, 0.0)
