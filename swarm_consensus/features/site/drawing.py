"""Draws a site as a PNG, with coordinates along its edges."""

from __future__ import annotations

from contextlib import suppress
import math
from pathlib import Path

import numpy as np
from PIL import Image, ImageDraw, ImageFont, PngImagePlugin

from swarm_consensus.features.site.graph.survey import narrow_passages, unreachable_floor
from swarm_consensus.features.site.problems import start_of
from swarm_consensus.features.site.site import Site

COLORS = {
    'floor': '#ffffff',
    'wall or unknown': '#3c4048',
    'keepout': '#f3d98b',
    'unreachable': '#f2b3ad',
    'graph': '#8fb4dd',
    'parking spot': '#2e9e5b',
    'location': '#6a30b8',
    'charger': '#d96c00',
    'too narrow': '#d11a1a',
}
_SIDE, _BORDER = 1600, 50
_SOFTWARE = 'swarm site'


def write_drawing(site: Site, path: Path) -> None:
    """
    Draw a site.

    :raises OSError: the file cannot be written, or it exists and is not such a drawing.
    """
    if path.exists() and not _is_drawing(path):
        # It may be the image of the map.
        raise FileExistsError('it exists and is no drawing of a site; choose another --output')
    start = start_of(site)
    canvas = _Canvas(site, start)
    points = [canvas.pixel(each) for each in site.graph.points]
    edges = {(a, b) for a, b in site.graph.edges.tolist()}
    for a, b in edges:
        canvas.draw.line((points[a], points[b]), COLORS['graph'])
        if (b, a) not in edges:
            canvas.arrow(points[a], points[b], 'graph')
    parking = site.roadmap.parking_spots([each.point for each in site.locations], corridors=True)
    for index in parking:
        canvas.dot(points[index], min(4.0, canvas.scale * site.graph.spacing / 4), 'parking spot')
    for passage in narrow_passages(site.roadmap, start):
        canvas.label(canvas.pixel(passage.at), f'{passage.width:.2f} m', 'too narrow')
    for each in site.locations:
        kind, at = 'charger' if each.charger else 'location', canvas.pixel(each.point)
        if each.heading is not None:
            reach = 26 / canvas.scale
            tip = each.x + reach * math.cos(each.heading), each.y + reach * math.sin(each.heading)
            canvas.arrow(at, canvas.pixel(tip), kind)
        canvas.label(at, each.name, kind)
    info = PngImagePlugin.PngInfo()
    info.add_text('Software', _SOFTWARE)
    canvas.image.save(path, 'PNG', pnginfo=info)


def _is_drawing(path: Path) -> bool:
    with suppress(OSError, Image.DecompressionBombError), Image.open(path) as image:
        return image.info.get('Software') == _SOFTWARE
    return False


class _Canvas:
    """The floor with its axes and legend; `scale` is in pixels per metre."""

    def __init__(self, site: Site, start: tuple[float, float] | None) -> None:
        floor = self._floor = site.floor
        kinds = (unreachable_floor(site.roadmap, start) * 3).astype(np.uint8)
        kinds[floor.blocked] = 2
        kinds[floor.walls] = 1
        plan = Image.fromarray(kinds[::-1])
        plan.putpalette(bytes.fromhex(''.join(color[1:] for color in COLORS.values())))
        zoom = max(_SIDE / max(plan.size), min(1.0, 4 * _SIDE / max(plan.size)))
        width, self._height = (max(1, round(side * zoom)) for side in plan.size)
        self.scale = zoom / floor.resolution
        size = max(width, 1100) + 2 * _BORDER, self._height + 2 * _BORDER
        self.image = Image.new('RGB', size, 'white')
        self.image.paste(plan.resize((width, self._height)), (_BORDER, _BORDER))
        self.draw, self._font = ImageDraw.Draw(self.image), ImageFont.load_default(15)
        for number, kind in enumerate(list(COLORS)[1:]):
            self.label((_BORDER + 140 * number, 28), kind, kind, 'black')
        step = next(10**n * m for n in range(7) for m in (1, 2, 5) if 10**n * m * self.scale > 60)
        x, y, yaw = floor.origin
        # The edges of a rotated map are not the axes of its frame.
        for n in () if yaw else range(_SIDE // 10):
            along, up = (step * (math.ceil(low / step) + n) for low in (x, y))
            column, row = self.pixel((along, up))
            if column <= _BORDER + width:
                self._text((column, _BORDER + self._height + 4), f'|\n{along}', 'black', 'ma')
            if row >= _BORDER:
                self._text((_BORDER - 2, row), f'{up} -', 'black', 'rm')

    def pixel(self, point: tuple[float, float]) -> tuple[float, float]:
        x, y, yaw = self._floor.origin
        turned = complex(point[0] - x, point[1] - y) * complex(math.cos(yaw), -math.sin(yaw))
        return _BORDER + turned.real * self.scale, _BORDER + self._height - turned.imag * self.scale

    def dot(self, at: tuple[float, float], radius: float, kind: str) -> None:
        x, y = at
        self.draw.ellipse((x - radius, y - radius, x + radius, y + radius), COLORS[kind])

    def label(self, at: tuple[float, float], text: str, kind: str, color: str = '') -> None:
        self.dot(at, 7, kind)
        self._text((at[0] + 10, at[1] - 4), text, color or COLORS[kind], 'ls')

    def arrow(self, start: tuple[float, float], tip: tuple[float, float], kind: str) -> None:
        angle = math.atan2(start[1] - tip[1], start[0] - tip[0])
        left, right = (
            (tip[0] + 11 * math.cos(angle + turn), tip[1] + 11 * math.sin(angle + turn))
            for turn in (-0.45, 0.45)
        )
        self.draw.line((start, tip, left, right, tip), COLORS[kind], 2)

    def _text(self, at: tuple[float, float], text: str, color: str, anchor: str) -> None:
        self.draw.text(
            at, text, color, self._font, anchor, 0, 'center', stroke_width=2, stroke_fill='white'
        )
