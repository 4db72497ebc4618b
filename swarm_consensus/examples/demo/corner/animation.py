"""Draws the drives from above, side by side, as a GIF."""

from __future__ import annotations

from collections.abc import Sequence
import math
from pathlib import Path

from PIL import Image, ImageDraw, ImageFont

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.examples.demo.corner.scene import (
    OBSTACLE_RADIUS_M,
    SUBJECT,
    WATCHER,
    ZONE,
    CornerRun,
)
from swarm_consensus.examples.demo.gif import save_gif
from swarm_consensus.simulation.embedded.arena import Wall
from swarm_consensus.simulation.embedded.model import BODY_M

PX_PER_M = 28
WIDTH_PX = 280
HEADER_PX = 64
HEIGHT_PX = HEADER_PX + 196
GAP_PX = 12
FRAME_S = 0.2
FRAMES_MAX = 200
BLACK = '#1c1f24'
BLUE = '#2266cc'
LIGHT_GREY = '#d9dce1'
# The colour of the text and that of the zone, for each answer.
COLORS = {
    'present': ('#d11a1a', '#f6c4c4'),
    'absent': ('#2e9e5b', '#c6ebd4'),
    '': ('#d98c00', '#f8e3b8'),
}
_Font = ImageFont.FreeTypeFont | ImageFont.ImageFont


def save_animation(runs: Sequence[CornerRun], path: Path) -> None:
    """Write the GIF."""
    font = ImageFont.load_default(15)
    end_s = max(run.samples[-1].time_s for run in runs)
    frames = []
    for number in range(math.ceil(end_s / FRAME_S) + 1):
        frame = Image.new('RGB', (len(runs) * (WIDTH_PX + GAP_PX) - GAP_PX, HEIGHT_PX), 'white')
        for column, run in enumerate(runs):
            frame.paste(_panel(run, number * FRAME_S, font), (column * (WIDTH_PX + GAP_PX), 0))
        frames.append(frame)
    save_gif(frames, path, FRAMES_MAX)


def _panel(run: CornerRun, time_s: float, font: _Font) -> Image.Image:
    now = min(run.samples, key=lambda sample: abs(sample.time_s - time_s))
    text_color, zone_color = COLORS[now.answer]
    panel = Image.new('RGB', (WIDTH_PX, HEIGHT_PX), 'white')
    pen = ImageDraw.Draw(panel)
    for wall in run.arena.walls:
        pen.rectangle(_rectangle(wall), LIGHT_GREY)
    pen.rectangle(_rectangle(ZONE), zone_color, text_color)
    for thing in run.arena.things:
        pen.ellipse(_circle((thing.x_m, thing.y_m), OBSTACLE_RADIUS_M), BLACK)
    if WATCHER in run.arena.starts:
        x_m, y_m, yaw = run.arena.starts[WATCHER]
        for side in (yaw - 0.6, yaw + 0.6):
            end = x_m + math.cos(side), y_m + math.sin(side)
            pen.line([_pixel((x_m, y_m)), _pixel(end)], BLUE)
        pen.ellipse(_circle((x_m, y_m), BODY_M), BLUE)
    pen.line([_pixel(run.samples[0].position), _pixel(now.position)], BLUE)
    pen.ellipse(_circle(now.position, BODY_M), BLUE)
    pen.text((0, 2), run.scene.value, BLACK, font)
    pen.text((0, 22), f'{SUBJECT}: {now.answer or "no answer"}', text_color, font)
    pen.text((0, 42), f'{now.time_s:.1f} s', BLACK, font)
    pen.text((70, 42), f'{now.speed_mps:.1f} m/s', BLUE, font)
    return panel


def _pixel(point: Point) -> Point:
    x_m, y_m = point
    return PX_PER_M * x_m, HEIGHT_PX - PX_PER_M * y_m


def _rectangle(wall: Wall) -> tuple[Point, Point]:
    return _pixel((wall.left_m, wall.top_m)), _pixel((wall.right_m, wall.bottom_m))


def _circle(centre: Point, radius_m: float) -> tuple[Point, Point]:
    x_m, y_m = centre
    return _rectangle(Wall(x_m - radius_m, y_m - radius_m, x_m + radius_m, y_m + radius_m))
