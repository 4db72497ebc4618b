"""Maps, masks, route graphs and names as users have them."""

import math

import numpy as np
from PIL import Image, ImageColor
import pytest
from swarm_testing.drawn_sites import both_ways, drawn, site_of, write_graph, write_map, write_swarm
from swarm_testing.sized_fleets import MIR100

from swarm_consensus.cli.main import main
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.features.fleet.routes.fitness import map_finding
from swarm_consensus.features.fleet.site.drawing import COLORS
from swarm_consensus.features.fleet.site.graph.grid import read_floor
from swarm_consensus.features.fleet.site.graph.map_file import read_map_cells
from swarm_consensus.features.fleet.site.locations import Location, location_from

HALL = drawn(8, 5, (0.1, 0.1, 7.9, 4.9))
LANE = [(1, 1), (4, 1), (7, 1)]


def said(capsys, *arguments, code=0):
    assert main(list(map(str, arguments))) == code
    return ''.join(capsys.readouterr())


def scanned_room():
    """A room of 4 x 3 m with walls, in unexplored space."""
    shades = drawn(12, 10, (3.9, 2.9, 8.1, 6.1), background=205, shade=0)
    return shades | drawn(12, 10, (4, 3, 8, 6))


@pytest.mark.parametrize('described', [{'free_thresh': 0.25}, {'mode': 'scale'}])
def test_unexplored_grey_is_no_floor_unless_the_site_says_so(tmp_path, capsys, described):
    write_map(tmp_path / 'map.yaml', scanned_room(), **described)
    file = write_swarm(tmp_path, '')
    assert 'site.grey_is_floor' in said(capsys, 'site', file)
    floor = site_of(file).floor
    assert (~floor.walls).sum() == 80 * 60
    as_in_nav2 = site_of(write_swarm(tmp_path, 'grey_is_floor: true'))
    assert (~as_in_nav2.floor.walls).sum() > 200 * 200 and not as_in_nav2.warnings
    assert map_finding(floor.as_nav2_reads_it(), as_in_nav2.floor) is None


def test_grey_of_a_jpeg_is_no_floor(tmp_path):
    file = write_map(tmp_path / 'map.yaml', scanned_room(), 'jpg', free_thresh=0.25)
    assert read_floor(file).walls[:40].all()


def test_map_with_only_grey_floor_names_the_setting(tmp_path):
    file = write_map(tmp_path / 'map.yaml', drawn(4, 4, (1, 1, 3, 3), shade=205), free_thresh=0.25)
    with pytest.raises(ValueError, match=r'no other floor; set `site\.grey_is_floor'):
        read_floor(file)


@pytest.mark.parametrize(
    ('colour', 'cell'),
    [((63, 72, 204), 100), ((0, 102, 255), 100), ((0, 255, 0), -1), ((255, 255, 0), 0)],
)
def test_colours_count_by_their_brightness(tmp_path, colour, cell):
    file = write_map(tmp_path / 'map.yaml', drawn(2, 1, (0, 0, 1, 1), shade=colour))
    assert read_map_cells(file).cells[0, 0] == cell


def test_shade_at_a_threshold_counts(tmp_path):
    shades = np.array([[0, 128, 255]], np.uint8)
    file = write_map(tmp_path / 'map.yaml', shades, occupied_thresh=1.0, free_thresh=0.0)
    assert read_map_cells(file).cells.tolist() == [[100, -1, 0]]
    file = write_map(tmp_path / 'map.yaml', shades, occupied_thresh=0.5, free_thresh=0.5)
    assert read_map_cells(file).cells.tolist() == [[100, 0, 0]]


@pytest.mark.parametrize('mask', [HALL, drawn(8, 5, shade=(0, 0, 0, 0))], ids=['copy', 'clear'])
def test_mask_that_keeps_nothing_out_is_a_warning(tmp_path, capsys, mask):
    write_map(tmp_path / 'map.yaml', HALL)
    write_map(tmp_path / 'mask.yaml', mask)
    file = write_swarm(tmp_path, 'keepout: mask.yaml')
    assert 'mask.yaml keeps robots off no floor' in said(capsys, 'check', file)


def test_yaw_of_the_origin_is_ignored_with_a_warning(tmp_path, capsys):
    write_map(tmp_path / 'map.yaml', HALL, origin=[0, 0, 1.57])
    file = write_swarm(tmp_path, 'locations: {far: [7, 1]}')
    assert 'a yaw of 1.57 rad, which Nav2 and the site ignore' in said(capsys, 'check', file)


def test_map_file_is_read_as_editors_save_it(tmp_path):
    file = write_map(tmp_path / 'Küche.yaml', HALL, mode='Trinary')
    digest = read_floor(file).digest
    file.write_text(file.read_text().replace(': ', ':\t'), encoding='utf-8-sig', newline='\r\n')
    assert read_floor(file).digest == digest


@pytest.mark.parametrize('encoding', ['cp1252', 'utf-16'])
def test_map_file_in_another_encoding_is_refused(tmp_path, encoding):
    file = write_map(tmp_path / 'Küche.yaml', HALL)
    file.write_text(f'# Küche\n{file.read_text()}', encoding=encoding)
    with pytest.raises(ValueError, match='Küche.yaml:1: not UTF-8 text; save the file as UTF-8'):
        read_floor(file)


def test_image_is_found_beside_a_copied_map_file(tmp_path):
    write_map(tmp_path / 'map.yaml', HALL, image='/elsewhere/maps/map.png')
    (warning,) = site_of(write_swarm(tmp_path, '')).warnings
    assert 'missing image /elsewhere/maps/map.png' in warning


def test_route_graph_may_have_a_bom_but_no_other_encoding(tmp_path):
    write_map(tmp_path / 'map.yaml', HALL)
    graph = write_graph(tmp_path / 'g.json', LANE, both_ways((0, 1), (1, 2)))
    file = write_swarm(tmp_path, 'graph: g.json')
    digest = site_of(file).digest
    text = graph.read_text()
    graph.write_text(text, encoding='utf-8-sig')
    assert site_of(file).digest == digest
    graph.write_text(text, encoding='utf-16')
    with pytest.raises(ValueError, match='g.json:1: not UTF-8 text; save the file as UTF-8'):
        site_of(file)


def test_route_graph_names_what_is_not_obeyed_and_skips_other_features(tmp_path, capsys):
    write_map(tmp_path / 'map.yaml', HALL)
    given = {'operations': {'door': {}}, 'metadata': {'penalty': 2, 'speed_limit': 50}}
    more = [
        {'properties': {'id': 'zone'}, 'geometry': {'type': 'Polygon', 'coordinates': [[]]}},
        {'properties': None, 'geometry': None},
        {
            'properties': {'id': 7, 'frame': 'b'},
            'geometry': {'type': 'Point', 'coordinates': [1, 2]},
        },
    ]
    write_graph(tmp_path / 'g.json', LANE, [(0, 1, given), (1, 2)], more)
    text = said(capsys, 'site', write_swarm(tmp_path, 'graph: g.json'))
    for name, owner in (
        ('operations', 'edge 100'),
        ('metadata.penalty', 'edge'),
        ('frame: b', 'node'),
    ):
        assert f'ignores `{name}` in the route graph, at {owner}' in text
    assert 'speed_limit`' not in text and 'without site.right_of_way' in text


@pytest.mark.parametrize('given', [{'cost': -1}, {'metadata': {'speed_limit': 'slow'}}])
def test_invalid_limit_or_cost_names_its_edge(tmp_path, given):
    write_map(tmp_path / 'map.yaml', HALL)
    write_graph(tmp_path / 'g.json', LANE, [(0, 1, given)])
    with pytest.raises(ValueError, match='of edge 100 is'):
        site_of(write_swarm(tmp_path, 'graph: g.json'))


def test_locations_have_ordinary_names_and_may_have_a_yaw(tmp_path):
    write_map(tmp_path / 'map.yaml', HALL)
    names = '101: [1, 1], 3B: [2, 2, 1.5], Room 101: [3, 3, 90 deg], Ku\u0308che: [4, 4]'
    site = site_of(write_swarm(tmp_path, f'locations: {{{names}}}'))
    assert [each.name for each in site.locations] == ['101', '3B', 'Room 101', 'Küche']
    assert [each.heading for each in site.locations] == [None, 1.5, math.pi / 2, None]
    assert site.location('Ku\u0308che') == site.location('Küche')


@pytest.mark.parametrize('name', ['1 2', 'a 1.0 2.0 heading', 'charger', 'ห้อง 3'])
def test_location_survives_its_form_as_a_parameter(name):
    for location in (Location(name, 1, -2), Location(name, 1e-7, 2, 3.0, parking=True)):
        assert location_from(location.text()) == location


@pytest.mark.parametrize('name', ['', '3,4', 'a ', ' a', '-a', 'a/b', 'a\nb', 'x' * 65])
def test_invalid_location_name_is_refused(name):
    with pytest.raises(ValueError, match='invalid location name'):
        Location(name, 0, 0)


@pytest.mark.parametrize(
    ('site', 'robots', 'reason'),
    [
        ('locations: {a: {at: [1, 1, 0], heading: 1}}', 2, 'both a yaw and a heading'),
        ('locations: {a: {at: [1, 1], parking: true, charger: true}}', 2, 'cannot be both'),
        ('no_parking: {a: [1, 1]}', 2, 'two opposite corners'),
        ('footprint: [[1, 1], [2, 1], [2, 2]]', 2, 'must surround the base frame'),
        ('footprint: "[[1, 1], [2, 1]]"', 2, '3 to 64 corners'),
        ('footprint: [[.nan, 1], [2, 1], [1, 0]]', 2, 'within 10 m'),
        ('footprint: round', 2, 'a footprint must be'),
        ('', '[{name: a, site: {margin: 1}}]', r'robots\[0\].site must have `robot_radius` or'),
        ('', '[{name: a, site: {robot_radius: 50}}]', r'robots\[0\].site.robot_radius'),
    ],
)
def test_invalid_site_setting_names_the_cause(tmp_path, site, robots, reason):
    with pytest.raises(SwarmFileError, match=reason):
        site_of(write_swarm(tmp_path, site, robots))


def test_picture_is_cropped_to_the_known_floor(tmp_path, capsys):
    write_map(tmp_path / 'map.yaml', drawn(40, 40, (20, 20, 24, 23), background=205))
    said(capsys, 'site', write_swarm(tmp_path, ''))
    pixels = np.asarray(Image.open('site.png'))
    assert (pixels == ImageColor.getrgb(COLORS['wall or unknown'])).all(axis=2).mean() < 0.4


@pytest.mark.parametrize('size', [(), ('--radius', '30 cm'), ('--footprint', MIR100)])
def test_init_chooses_near_locations_that_the_robots_reach(tmp_path, capsys, size):
    # The niche at the east end is behind a gap of 0.45 m.
    shades = drawn(60, 4, (0.5, 0.5, 58, 3.5), (58, 1.6, 58.2, 2.05), (58.2, 1.4, 59.5, 2.4))
    write_map(tmp_path / 'map.yaml', shades)
    said(capsys, 'init', '--name', 'hall', '--map', 'map.yaml', *size)
    site = site_of(tmp_path / 'swarm.yaml')
    assert 5 < site.roadmap.distance(*(each.point for each in site.locations)) < 11
    assert site.robot_radius == {(): 0.25, ('--radius',): 0.3, ('--footprint',): 0.571}[size[:1]]


def test_init_refuses_a_size_without_a_map(capsys):
    assert 'need --map' in said(capsys, 'init', '--radius', '0.3', code=2)


@pytest.mark.slow
@pytest.mark.parametrize(
    ('world', 'digests'),
    [
        ('two_rooms', ('2714cdf7d15e', '35720ee62b49834f05083f3ca916e965')),
        ('warehouse', ('455c5fb25814', 'ed9f1dff42cd35cd51bcef2eb558a169')),
    ],
)
def test_unchanged_site_keeps_the_hashes_that_logs_store(repository, world, digests):
    site = site_of(repository / 'worlds' / world / 'swarm.yaml')
    assert (site.digest, site.roadmap.digest) == digests
