"""Draws a site as a PNG, with coordinates along its edges."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from itertools import pairwise
import math
from pathlib import Path

import numpy as np
from PIL import Image, ImageChops, ImageDraw, ImageFont, PngImagePlugin

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.features.fleet.site.graph.survey import narrow_passages, unreachable_floor
from swarm_consensus.features.fleet.site.locations import Location
from swarm_consensus.features.fleet.site.problems import start_of
from swarm_consensus.features.fleet.site.site import Site
from swarm_consensus.features.fleet.site.zones import CameraSurvey, FileZone, unseen_by_fixed

COLORS = {
    'floor': '#ffffff',
    'wall or unknown': '#3c4048',
    'keepout': '#f3d98b',
    'unreachable': '#f2b3ad',
    'graph': '#8fb4dd',
    'parking spot': '#2e9e5b',
    'reserve spot': '#a5d6b7',
    'location': '#6a30b8',
    'charger': '#d96c00',
    'too narrow': '#d11a1a',
}
# These are in the legend only if the drawing has them.
ZONE_COLORS = {'zone': '#007c89', 'no fixed camera': '#c2479b'}
_ALL_COLORS = COLORS | ZONE_COLORS
# The position of each kind in the palette of the floor's image.
_PALETTE_INDEX = {kind: index for index, kind in enumerate(COLORS)}

# A small map is enlarged until its longer side has this length.
_SIDE_MIN_PX = 1600
# A large map keeps one pixel for each cell, up to this length.
_SIDE_MAX_PX = 4 * _SIDE_MIN_PX
# The picture shows this much of the map around the known floor.
_AROUND_FLOOR_M = 0.5
# The border holds the legend and the coordinates.
_BORDER_PX = 50
_LEGEND_ITEM_PX = 140
_LEGEND_Y_PX = 28
_FONT_PX = 15
# Ticks are further apart than this, so that their numbers do not overlap.
_TICK_GAP_MIN_PX = 60
# No edge of the floor has room for more ticks.
_TICKS_MAX = 160
_LABEL_DOT_PX = 7
_PARKING_DOT_MAX_PX = 4.0
_HEADING_ARROW_PX = 26
_ARROW_HEAD_PX = 11
_ARROW_HEAD_RAD = 0.45
_ZONE_LINE_PX = 3
_HATCH_GAP_PX = 12

# This entry of the PNG's metadata marks a file as a drawing that may be replaced.
_SOFTWARE = 'swarm site'

# x to the right and y downwards, from the upper left corner of the image.
_Pixel = tuple[float, float]


def write_drawing(
    site: Site, path: Path, zones: Sequence[FileZone] = (), survey: CameraSurvey | None = None
) -> None:
    """
    Draw a site.

    :param survey: if given, what no fixed camera sees of the zones is hatched.
    :raises OSError: the file cannot be written, or it exists and is not such a drawing.
    """
    if path.exists() and not _is_drawing(path):
        # It may be the image of the map.
        raise FileExistsError('it exists and is no drawing of a site; choose another --output')
    start = start_of(site)
    legend = [kind for kind in COLORS if kind != 'floor']
    if zones:
        legend += ['zone'] if survey is None else list(ZONE_COLORS)
    canvas = _Canvas(site, start, zones, legend)
    _draw_graph(canvas, site)
    for zone in zones:
        _draw_zone(canvas, zone, survey)
    for passage in narrow_passages(site.roadmap, start):
        canvas.label(canvas.pixel(passage.at), f'{passage.width_m:.2f} m', 'too narrow')
    for location in site.locations:
        _draw_location(canvas, location)
    info = PngImagePlugin.PngInfo()
    info.add_text('Software', _SOFTWARE)
    canvas.image.save(path, 'PNG', pnginfo=info)


def _draw_graph(canvas: _Canvas, site: Site) -> None:
    """Draw the edges, with an arrow on the one-way ones, and the parking spots."""
    pixels = [canvas.pixel(point) for point in site.graph.points]
    edges = {(pixels[start], pixels[end]) for start, end in site.graph.edges.tolist()}
    for start, end in edges:
        canvas.line(start, end, 'graph')
        if (end, start) not in edges:
            canvas.arrow(start, end, 'graph')
    radius_px = min(_PARKING_DOT_MAX_PX, canvas.px_per_m * site.graph.spacing / 4)
    for spot, point in site.parking.points().items():
        in_reserve = site.parking.spots[spot].is_reserve
        canvas.dot(canvas.pixel(point), radius_px, 'reserve spot' if in_reserve else 'parking spot')
    for area in site.no_parking:
        ax, ay, bx, by = area.corners
        corners = [canvas.pixel(each) for each in ((ax, ay), (bx, ay), (bx, by), (ax, by))]
        for start, end in pairwise([*corners, corners[0]]):
            canvas.line(start, end, 'too narrow')
        canvas.label(corners[0], f'no parking: {area.name}', 'too narrow')


def _draw_zone(canvas: _Canvas, zone: FileZone, survey: CameraSurvey | None) -> None:
    corners = [canvas.pixel((x, y)) for x, y in zone.grid.polygon.tolist()]
    if survey is not None:
        unseen = zone.grid.rectangles[unseen_by_fixed(zone, survey)].tolist()
        boxes = [(*canvas.pixel((ax, by)), *canvas.pixel((bx, ay))) for ax, ay, bx, by in unseen]
        canvas.hatch(boxes, corners, 'no fixed camera')
    for start, end in pairwise([*corners, corners[0]]):
        canvas.line(start, end, 'zone', _ZONE_LINE_PX)
    canvas.label(min(corners, key=lambda corner: corner[::-1]), zone.subject, 'zone')


def _draw_location(canvas: _Canvas, location: Location) -> None:
    kind = 'charger' if location.charger else 'location'
    at = canvas.pixel(location.point)
    if location.heading is not None:
        tip = location.ahead(_HEADING_ARROW_PX / canvas.px_per_m)
        canvas.arrow(at, canvas.pixel(tip), kind)
    canvas.label(at, location.name, kind)


def _window(site: Site, zones: Sequence[FileZone]) -> tuple[slice, slice]:
    """Return the rows and columns that hold the known floor, the locations and the zones."""
    floor = site.floor
    shown = ~floor.walls
    corners = [(x, y) for zone in zones for x, y in zone.grid.polygon.tolist()]
    for point in (*(location.point for location in site.locations), *corners):
        if floor.contains(point):
            shown[floor.cell(point)] = True
    around = math.ceil(_AROUND_FLOOR_M / floor.resolution)
    used = (np.flatnonzero(shown.any(axis=axis)).tolist() for axis in (1, 0))
    rows, columns = (slice(max(0, each[0] - around), each[-1] + 1 + around) for each in used)
    return rows, columns


def _floor_image(site: Site, start: Point | None, window: tuple[slice, slice]) -> Image.Image:
    """Return a part of the floor with one pixel for each cell."""
    floor = site.floor
    kinds = np.full(floor.walls.shape, _PALETTE_INDEX['floor'], np.uint8)
    kinds[unreachable_floor(site.roadmap, start)] = _PALETTE_INDEX['unreachable']
    kinds[floor.blocked] = _PALETTE_INDEX['keepout']
    kinds[floor.walls] = _PALETTE_INDEX['wall or unknown']
    # The grid begins with its bottom row, and an image with its top row.
    image = Image.fromarray(kinds[window][::-1])
    image.putpalette(bytes.fromhex(''.join(color.removeprefix('#') for color in COLORS.values())))
    return image


def _is_drawing(path: Path) -> bool:
    with suppress(OSError, Image.DecompressionBombError), Image.open(path) as image:
        return image.info.get('Software') == _SOFTWARE
    return False


class _Canvas:
    """The floor with its axes and legend. A `kind` is a key of COLORS or ZONE_COLORS."""

    def __init__(
        self, site: Site, start: Point | None, zones: Sequence[FileZone], legend: Sequence[str]
    ) -> None:
        rows, columns = _window(site, zones)
        # The lower left corner of the picture, in the frame of the map.
        self._corner = site.floor.point(rows.start - 0.5, columns.start - 0.5)
        plan = _floor_image(site, start, (rows, columns))
        longer_side = max(plan.size)
        px_per_cell = max(_SIDE_MIN_PX / longer_side, min(1.0, _SIDE_MAX_PX / longer_side))
        self.px_per_m = px_per_cell / site.floor.resolution
        # The size of the floor, without the border.
        self._width_px = max(1, round(plan.width * px_per_cell))
        self._height_px = max(1, round(plan.height * px_per_cell))
        image_width_px = max(self._width_px, _LEGEND_ITEM_PX * len(legend)) + 2 * _BORDER_PX
        image_height_px = self._height_px + 2 * _BORDER_PX
        self.image = Image.new('RGB', (image_width_px, image_height_px), 'white')
        self.image.paste(plan.resize((self._width_px, self._height_px)), (_BORDER_PX, _BORDER_PX))
        self._draw = ImageDraw.Draw(self.image)
        self._font = ImageFont.load_default(_FONT_PX)
        self._draw_legend(legend)
        self._draw_ticks()

    def pixel(self, point: Point) -> _Pixel:
        """Return where a point of the map is drawn."""
        x_m, y_m = point
        left_m, bottom_m = self._corner
        x_px = _BORDER_PX + (x_m - left_m) * self.px_per_m
        y_px = _BORDER_PX + self._height_px - (y_m - bottom_m) * self.px_per_m
        return x_px, y_px

    def line(self, start: _Pixel, end: _Pixel, kind: str, width_px: int = 1) -> None:
        self._draw.line((start, end), _ALL_COLORS[kind], width_px)

    def hatch(self, boxes: Sequence[Sequence[float]], outline: Sequence[_Pixel], kind: str) -> None:
        """Hatch the parts of boxes (left, top, right, bottom) that are inside an outline."""
        in_boxes, in_outline, stripes = (Image.new('1', self.image.size) for _ in range(3))
        for box in boxes:
            ImageDraw.Draw(in_boxes).rectangle(box, 1)
        ImageDraw.Draw(in_outline).polygon(outline, 1)
        for offset_px in range(0, sum(self.image.size), _HATCH_GAP_PX):
            ImageDraw.Draw(stripes).line(((offset_px, 0), (0, offset_px)), 1, 2)
        mask = ImageChops.logical_and(ImageChops.logical_and(in_boxes, in_outline), stripes)
        self.image.paste(_ALL_COLORS[kind], mask=mask)

    def dot(self, at: _Pixel, radius_px: float, kind: str) -> None:
        x, y = at
        box = x - radius_px, y - radius_px, x + radius_px, y + radius_px
        self._draw.ellipse(box, _ALL_COLORS[kind])

    def label(self, at: _Pixel, text: str, kind: str, text_color: str | None = None) -> None:
        """Draw a dot, and a text to the right of it."""
        x, y = at
        self.dot(at, _LABEL_DOT_PX, kind)
        self._text((x + 10, y - 4), text, text_color or _ALL_COLORS[kind], anchor='ls')

    def arrow(self, start: _Pixel, tip: _Pixel, kind: str) -> None:
        start_x, start_y = start
        tip_x, tip_y = tip
        backwards = math.atan2(start_y - tip_y, start_x - tip_x)
        left, right = (
            (tip_x + _ARROW_HEAD_PX * math.cos(angle), tip_y + _ARROW_HEAD_PX * math.sin(angle))
            for angle in (backwards - _ARROW_HEAD_RAD, backwards + _ARROW_HEAD_RAD)
        )
        self._draw.line((start, tip, left, right, tip), _ALL_COLORS[kind], width=2)

    def _draw_legend(self, kinds: Sequence[str]) -> None:
        for index, kind in enumerate(kinds):
            at = _BORDER_PX + _LEGEND_ITEM_PX * index, _LEGEND_Y_PX
            self.label(at, kind, kind, text_color='black')

    def _draw_ticks(self) -> None:
        """Write coordinates along the bottom edge and the left edge."""
        left_m, bottom_m = self._corner
        round_gaps_m = (digit * 10**power for power in range(7) for digit in (1, 2, 5))
        gap_m = next(each for each in round_gaps_m if each * self.px_per_m > _TICK_GAP_MIN_PX)
        for index in range(_TICKS_MAX):
            x_m = gap_m * (math.ceil(left_m / gap_m) + index)
            y_m = gap_m * (math.ceil(bottom_m / gap_m) + index)
            x_px, y_px = self.pixel((x_m, y_m))
            if x_px <= _BORDER_PX + self._width_px:
                below_floor_px = _BORDER_PX + self._height_px + 4
                self._text((x_px, below_floor_px), f'|\n{x_m}', 'black', anchor='ma')
            if y_px >= _BORDER_PX:
                self._text((_BORDER_PX - 2, y_px), f'{y_m} -', 'black', anchor='rm')

    def _text(self, at: _Pixel, text: str, color: str, *, anchor: str) -> None:
        """Write with a white outline; `anchor` is Pillow's code for the point that is at `at`."""
        self._draw.text(
            at,
            text,
            fill=color,
            font=self._font,
            anchor=anchor,
            spacing=0,
            align='center',
            stroke_width=2,
            stroke_fill='white',
        )
