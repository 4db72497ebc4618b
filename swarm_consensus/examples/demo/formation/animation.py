"""Draws a run from above, as a GIF."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from PIL import Image, ImageDraw, ImageFont

from swarm_consensus.examples.demo.formation.world import (
    TRACK_RADIUS_M,
    FormationSnapshot,
    Point,
    place_of,
)
from swarm_consensus.examples.demo.gif import save_gif

SIDE_PX = 480
LEGEND_PX = 170
PX_PER_M = 40
FRAMES_MAX = 200
BLACK = '#1c1f24'
BLUE = '#2266cc'
GREEN = '#2e9e5b'
GREY = '#8a9099'
LIGHT_GREY = '#d9dce1'
ORANGE = '#d98c00'
RED = '#d11a1a'
LEGEND = {
    'true target': BLACK,
    'agreed position': GREEN,
    'robot, and its sighting': BLUE,
    'broken sensor': ORANGE,
    'no answer': GREY,
    'node killed': RED,
    'ideal formation': LIGHT_GREY,
}


def save_animation(run: Sequence[FormationSnapshot], path: Path) -> None:
    """Write the GIF."""
    font = ImageFont.load_default(14)
    step = 1 + len(run) // FRAMES_MAX
    save_gif([_frame(now, font) for now in run[::step]], path, FRAMES_MAX)


def _frame(
    now: FormationSnapshot, font: ImageFont.FreeTypeFont | ImageFont.ImageFont
) -> Image.Image:
    frame = Image.new('RGB', (SIDE_PX + LEGEND_PX, SIDE_PX), 'white')
    pen = ImageDraw.Draw(frame)
    pen.ellipse(_box(_pixel((0.0, 0.0)), TRACK_RADIUS_M * PX_PER_M), outline=LIGHT_GREY)
    places = [_pixel(place_of(robot, now.target)) for robot in now.positions]
    pen.polygon(places, outline=LIGHT_GREY, width=2)
    for robot, position in now.positions.items():
        at = _pixel(position)
        color = _color(now, robot)
        if robot in now.sightings and robot != now.killed:
            seen = _pixel(now.sightings[robot])
            pen.line([at, seen], color)
            pen.ellipse(_box(seen, 2), color)
        pen.ellipse(_box(at, 11), color)
        pen.text(at, robot.rpartition('_')[2], 'white', font, 'mm')
        if robot == now.leader:
            pen.text((at[0], at[1] - 21), 'leader', BLACK, font, 'mm')
    pen.ellipse(_box(_pixel(now.target), 6), BLACK)
    for answer in now.answers.values():
        pen.ellipse(_box(_pixel(answer), 9), outline=GREEN, width=3)
    pen.text((SIDE_PX, 30), f'{now.time_s:.1f} s', BLACK, font, 'lm')
    pen.text((SIDE_PX, 52), f'leader: {now.leader or "none"}', BLACK, font, 'lm')
    for row, (text, color) in enumerate(LEGEND.items()):
        y = 100 + 24 * row
        pen.ellipse(_box((SIDE_PX + 6, y), 6), color)
        pen.text((SIDE_PX + 20, y), text, BLACK, font, 'lm')
    return frame


def _color(now: FormationSnapshot, robot: str) -> str:
    if robot == now.killed:
        return RED
    if robot not in now.answers:
        return GREY
    return ORANGE if robot == now.broken else BLUE


def _pixel(point: Point) -> Point:
    return SIDE_PX / 2 + PX_PER_M * point[0], SIDE_PX / 2 - PX_PER_M * point[1]


def _box(centre: Point, radius_px: float) -> tuple[float, float, float, float]:
    x, y = centre
    return x - radius_px, y - radius_px, x + radius_px, y + radius_px
