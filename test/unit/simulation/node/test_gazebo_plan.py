"""Tests of turning a swarm.yaml into the files and processes of a Gazebo run."""

from dataclasses import astuple
from itertools import combinations
import math
from pathlib import Path
import subprocess
import sys

import numpy as np
import pytest
from swarm_testing import gazebo
import yaml

from swarm_consensus.cli.main import main
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.simulation.gazebo import floor_plan, installation, sdf
from swarm_consensus.simulation.gazebo.bodies import GazeboBodies
from swarm_consensus.simulation.gazebo.plan import BRIDGE_FILE, WORLD_FILE, GazeboOptions, prepare
from swarm_consensus.simulation.node.settings import arena_from
from swarm_consensus.simulation.node.simulated import simulated

ROOT = Path(__file__).resolve().parents[4]
WORLD, MODEL = str(ROOT / 'worlds/search.sdf'), str(ROOT / 'models/swarm_robot/model.sdf')


def swarm_of(text):
    return parse_swarm(f'swarm: s\nrobots: [a, b]\n{text}\n', 'swarm.yaml')


@pytest.fixture
def plan(tmp_path):
    found = gazebo.require()
    return lambda text='', **options: prepare(
        swarm_of(text), found, GazeboOptions(**options), tmp_path
    )


@pytest.mark.slow
def test_gazebo_world_matches_the_sim_node_world_for_the_same_settings(plan, tmp_path):
    text = 'simulation: {seed: 5, objects: 3, real_time_factor: 2, image_width: 96, scan_rate: 0}'
    plan(text)
    arena = arena_from(simulated(swarm_of(text))[0].parameters)
    world = sdf.read(tmp_path / WORLD_FILE)[0]
    walls = floor_plan.arena_of(world, ['a'], ()).walls[: len(arena.walls)]
    assert np.allclose([*map(astuple, walls)], [*map(astuple, arena.walls)])
    for number, thing in enumerate(arena.things):
        place = sdf.frame_pose(world, f'arena-{thing.label}-{number}').translation
        assert place[:2] == pytest.approx((thing.x_m, thing.y_m))
    poses = [sdf.pose_in(world, each) for each in world.findall('include')]
    starts = [(*pose.translation[:2], sdf.angles(pose)[2]) for pose in poses]
    assert np.allclose(starts, list(arena.starts.values()))
    assert world.findtext('physics/real_time_factor') == '2.0'
    robot = sdf.read(tmp_path / 'b.sdf')
    assert [each.findtext('.//width') for each in robot.iter('sensor')] == ['96', '96']


@pytest.mark.slow
@pytest.mark.parametrize('world', ['', WORLD], ids=['arena', 'own'])
def test_gazebo_accepts_the_files_without_a_warning(plan, tmp_path, world):
    plan(world=world, overview=True)
    assert gazebo.gz('sdf', '-k', tmp_path / WORLD_FILE).strip() == 'Valid.'


@pytest.mark.slow
def test_settings_without_effect_in_gazebo_are_reported(plan):
    text = 'simulation: {objects: 3, camera_rate: 2, radio_range: 5}'

    def named(**options):
        return [note.split()[0] for note in plan(text, **options).notes if 'no effect' in note]

    assert named() == []
    assert named(world=WORLD) == ['simulation.objects']
    assert named(model=MODEL) == ['simulation.camera_rate']


@pytest.mark.slow
def test_amcl_needs_a_map_frame_and_uses_the_seed_in_any_world(plan):
    with pytest.raises(ValueError, match='needs a map_frame'):
        plan('simulation: {localization: amcl}')
    made = plan('simulation: {localization: amcl, map_frame: map, seed: 2}', world=WORLD)
    assert not any('no effect' in note for note in made.notes)


@pytest.mark.slow
def test_custom_world_limits_radio_range_only_if_configured(plan):
    assert plan(world=WORLD).nodes[0].parameters['radio_range'] == 1000.0
    assert plan('simulation: {radio_range: 5}', world=WORLD).nodes[0].parameters['radio_range'] == 5


@pytest.mark.slow
def test_built_in_navigator_can_be_disabled_for_nav2(plan):
    assert plan('worker: nav2').nodes[0].parameters['navigator'] == 'cmd_vel_in'
    assert plan("worker: nav2\nsimulation: {navigator: ''}").nodes[0].parameters['navigator'] == ''


@pytest.mark.slow
def test_bridge_follows_renamed_topics_and_stays_on_loopback(plan, tmp_path, monkeypatch):
    monkeypatch.delenv('GZ_IP', raising=False)
    monkeypatch.delenv('GZ_PARTITION', raising=False)
    made = plan('network: {domain_id: 7}\ntopics: {odom: {name: wheels}}', ros_gz=True)
    entries = yaml.safe_load((tmp_path / BRIDGE_FILE).read_text())
    names = {each['gz_topic_name']: each['ros_topic_name'] for each in entries}
    assert (names['/b/odom'], names['/clock']) == ('/b/wheels', '/gazebo/clock')
    bridge, (server,) = made.nodes[1], made.programs
    assert (bridge.package, bridge.environment['ROS_DOMAIN_ID']) == ('ros_gz_bridge', '7')
    for process in (bridge, server):
        assert process.environment['GZ_IP'] == '127.0.0.1'
        assert process.environment['GZ_PARTITION'].endswith(':swarm_7')
    # Gazebo's transport has no keys, so only an open swarm lets other hosts reach it.
    assert plan('network: {discovery: subnet}').programs[0].environment['GZ_IP'] == '127.0.0.1'
    assert 'GZ_IP' not in plan('network: {discovery: subnet, open: true}').programs[0].environment


@pytest.mark.slow
def test_a_missing_egl_driver_is_named_before_the_server_starts(plan, monkeypatch, tmp_path):
    monkeypatch.setenv('__EGL_VENDOR_LIBRARY_FILENAMES', str(tmp_path / 'none.json'))
    monkeypatch.delenv('DISPLAY', raising=False)
    monkeypatch.delenv('WAYLAND_DISPLAY', raising=False)
    with pytest.raises(ValueError, match='install libegl-mesa0'):
        plan()
    assert plan('simulation: {camera_rate: 0, scan_rate: 0}').programs


@pytest.mark.slow
def test_gazebo_does_not_share_its_shader_cache_with_another_mesa(plan, monkeypatch, tmp_path):
    monkeypatch.setenv('XDG_CACHE_HOME', str(tmp_path))
    monkeypatch.delenv('MESA_SHADER_CACHE_DIR', raising=False)
    (cache,) = {x.environment.get('MESA_SHADER_CACHE_DIR') for x in plan().programs} - {None}
    assert [cache] == [str(each) for each in (tmp_path / 'swarm_consensus').glob('mesa_*')]


@pytest.mark.slow
def test_worlds_that_come_with_gazebo_are_found_by_name(plan):
    assert 'does not load gz-sim-sensors-system' in plan(world='shapes.sdf').notes[0]
    with pytest.raises(ValueError, match='cannot read nowhere.sdf'):
        plan(world='nowhere.sdf')


def test_world_copy_keeps_relative_uris_and_xml_prefixes(tmp_path):
    (tmp_path / 'shelf.dae').touch()
    text = '<!-- a -- b --><?xml version="1.0"?><sdf><uri gz:type="a">shelf.dae</uri></sdf>'
    (tmp_path / 'w.sdf').write_text(text, encoding='utf-8-sig')
    sdf.write(sdf.read(tmp_path / 'w.sdf'), tmp_path / 'copy.sdf')
    assert f'<uri gz:type="a">{tmp_path}/shelf.dae<' in (tmp_path / 'copy.sdf').read_text()


@pytest.mark.slow
def test_robots_start_apart_and_outside_the_inner_wall():
    world = sdf.read(Path(WORLD))[0]
    for count in range(1, 41):
        starts = floor_plan.arena_of(world, [f'r{n}' for n in range(count)], ()).starts.values()
        assert len(starts) == count
        assert all(math.dist(a[:2], b[:2]) > 0.75 for a, b in combinations(starts, 2))
        assert not any(abs(x) < 1.41 and abs(y + 1.6) < 0.26 for x, y, _ in starts)
    with pytest.raises(ValueError, match='within 0.2 m of a wall'):
        floor_plan.arena_of(world, ['a'], [(0.0, -1.6, 0.0)])


def test_a_diagonal_wall_blocks_only_its_own_strip():
    world = sdf.parse("""<world><model name="m"><pose>0 0 0.5 0 0 0.785</pose><link name="l">
      <collision><geometry><box><size>8 0.1 1</size></box></geometry></collision>
      </link></model></world>""")
    on, beside = floor_plan.arena_of(world, ['a'], ()).wall_distance(np.array([[2, 2], [2, -2]]))
    assert on == 0.0 and beside > 2.5


def test_localization_pairs_odometry_with_the_true_pose_of_the_same_time():
    bodies = GazeboBodies()
    bodies.add_truth('a', 1.0, (0.0, 0.0, 3.0))
    bodies.add_odometry('a', 1.5, (7.0, 0.0, 0.0))
    assert bodies.take_pair('a') is None
    bodies.add_truth('a', 2.0, (2.0, 4.0, -3.0))
    assert bodies.take_pair('a') == (1.5, pytest.approx((1.0, 2.0, math.pi)), (7.0, 0.0, 0.0))
    assert bodies.take_pair('a') is None


def test_missing_or_stale_scan_is_not_treated_as_free_space():
    bodies = GazeboBodies()
    bodies.add_truth('a', 9.0, (0.0, 0.0, 0.0))
    assert not bodies.is_current('a', 9.0)
    for time_s, current in ((5.0, False), (9.0, True)):
        bodies.add_scan('a', time_s, np.array([[0.0, -2.0, 0.0]]))
        assert bodies.is_current('a', 9.0) == current and bodies.scan('a')[270] == 2.0


@pytest.mark.parametrize(
    ('arguments', 'why'),
    [
        ('--gui', '--gui requires --gazebo'),
        ('--gazebo --ros', '--ros cannot be combined'),
        ('--gazebo --world w.sdf', '--world needs a swarm.yaml'),
        ('f.yaml --gazebo --seconds 3', '--seconds is for the search'),
        ('--gazebo', 'contains no bin/gz: check SWARM_GAZEBO'),
    ],
)
def test_invalid_options_are_refused(arguments, why, capsys, monkeypatch, tmp_path):
    monkeypatch.setenv(installation.VARIABLE, str(tmp_path))
    assert main(['sim', *arguments.split()]) == 2
    assert why in capsys.readouterr().err


@pytest.mark.slow
def test_missing_package_manager_gives_a_short_install_hint(tmp_path):
    program = (
        'import pathlib, sys, install_gazebo as i;'
        'i.installation.LOCAL = pathlib.Path(sys.argv[1]); sys.exit(i.main())'
    )
    done = subprocess.run(
        [sys.executable, '-c', program, tmp_path / 'gazebo'],
        cwd=ROOT / 'build_support',
        env={'PATH': str(tmp_path)},
        capture_output=True,
        text=True,
    )
    assert done.returncode == 2 and len(done.stderr.splitlines()) == 2
    assert 'micromamba, mamba, conda, pixi' in done.stderr
