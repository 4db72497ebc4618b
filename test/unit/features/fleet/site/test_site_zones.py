"""The zones of subjects in `swarm check` and `swarm site`, without running robots."""

from __future__ import annotations

from pathlib import Path

import numpy as np
from PIL import Image, ImageColor
import pytest

from swarm_consensus.cli.main import main
from swarm_consensus.core.decide.values.zones import encode_cells
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.fleet.site.checks import site_settings
from swarm_consensus.features.fleet.site.drawing import ZONE_COLORS, write_drawing
from swarm_consensus.features.fleet.site.zones import (
    NOT_SURVEYED,
    FileZone,
    SurveyedView,
    coverage_summary,
    file_zones,
    zone_summary,
)

FILE = """\
swarm: zoned
robots: [r1, r2]
inference: [{{model: 'package://swarm_consensus/models/object_detector.onnx', topic: image}}]
subjects:
  crossing: {{detect: cone, zone: {zone}}}
"""
SITE = 'site: {map: map.yaml}\n'
ZONE = [[1, 1], [2.2, 1], [2.2, 2], [1, 2]]
FIRST = 'r1', 'crossing'
SECOND = 'r2', 'crossing'


def written(directory: Path, zone: list[list[float]] = ZONE, site: str = SITE) -> str:
    """Write a map of 4 x 3 m, whose last metre is a wall."""
    pixels = np.full((30, 40), 254, np.uint8)
    pixels[:, 30:] = 0
    Image.fromarray(pixels).save(directory / 'map.png')
    (directory / 'map.yaml').write_text(
        'image: map.png\nresolution: 0.1\norigin: [0, 0, 0]\nnegate: 0\n'
        'occupied_thresh: 0.65\nfree_thresh: 0.1\n'
    )
    (directory / 'swarm.yaml').write_text(FILE.format(zone=zone) + site)
    return str(directory / 'swarm.yaml')


def seen(zone: FileZone, columns: range, is_fixed: bool | None) -> SurveyedView:
    """Return a view of some of the four columns of cells."""
    log_odds = np.where(np.isin(np.arange(zone.grid.cells) // 4, columns), -3.0, 0.0)
    return SurveyedView(zone.corners, encode_cells(log_odds), is_fixed)


def pixels_of(path: Path, kind: str) -> int:
    with Image.open(path) as image:
        below_legend = np.asarray(image)[50:]
    return int((below_legend == ImageColor.getrgb(ZONE_COLORS[kind])).all(axis=2).sum())


@pytest.mark.parametrize(('verb', 'site'), [('check', ''), ('site', SITE)])
def test_file_alone_claims_no_coverage(tmp_path, capsys, verb, site):
    assert main([verb, written(tmp_path, site=site)]) == 0
    output = capsys.readouterr().out
    assert 'zone crossing: 4 corners within x 1 to 2.2 and y 1 to 2 m; cameras: r1, r2' in output
    assert NOT_SURVEYED in output and 'warning: zone' not in output


@pytest.mark.parametrize(
    ('corners', 'warning'),
    [
        ([[11, 1], [12, 1], [12, 2]], 'is outside the map; its corners are in m'),
        ([[3.1, 1], [3.9, 1], [3.9, 2]], 'has no floor'),
        ([[-0.6, 1], [0.6, 1], [0.6, 2], [-0.6, 2]], 'is outside the map by 50 %'),
    ],
)
def test_misplaced_zone_is_a_warning(tmp_path, corners, warning):
    swarm = load_swarm(written(tmp_path, corners))
    (zone,) = file_zones(swarm)
    _, line = zone_summary(zone, site_settings(swarm).load().floor)
    assert line.startswith(f'warning: zone crossing {warning}')


def test_coverage_counts_only_cameras_that_are_known_to_be_fixed(tmp_path):
    (zone,) = file_zones(load_swarm(written(tmp_path, site='')))

    def summary(second: SurveyedView | None) -> str:
        survey = {FIRST: seen(zone, range(2), True)} | ({SECOND: second} if second else {})
        (line,) = coverage_summary(zone, survey)
        return line

    assert summary(seen(zone, range(2, 4), True)).endswith('fixed cameras see all of it: r1, r2')
    part = '50 % of the zone, within x 1.6 to 2.2 and y 1.0 to 2.0'
    assert f'no fixed camera sees {part}' in summary(seen(zone, range(4), False))
    for second, doubt in (
        (None, 'no view came from r2'),
        (seen(zone, range(4), None), 'no static transform came for the camera of r2'),
        (SurveyedView(zone.corners, b'\xe0', True), 'other corners than in this file'),
    ):
        assert f'no fixed camera is known to see {part}; {doubt}' in summary(second)


def test_drawing_hatches_what_no_fixed_camera_sees(tmp_path):
    swarm = load_swarm(written(tmp_path))
    (zone,) = zones = file_zones(swarm)
    path = tmp_path / 'site.png'
    hatched = []
    for survey in (None, {}, {FIRST: seen(zone, range(2), True)}):
        write_drawing(site_settings(swarm).load(), path, zones, survey)
        assert pixels_of(path, 'zone') > 0
        hatched.append(pixels_of(path, 'no fixed camera'))
    assert hatched[0] == 0 < hatched[1]
    assert hatched[2] == pytest.approx(hatched[1] / 2, rel=0.05)
