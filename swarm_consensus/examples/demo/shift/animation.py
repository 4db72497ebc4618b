"""Draws the time after each fault of a shift as a GIF."""

from __future__ import annotations

from pathlib import Path

import numpy as np
from PIL import Image, ImageDraw, ImageFont

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.geometry.types import Point
from swarm_consensus.examples.demo.gif import save_gif
from swarm_consensus.examples.demo.shift.run import FAULT_S, UnattendedShift

WIDTH, TOP, BOTTOM, FRAMES_MAX = 720, 30, 28, 300
COLORS = {
    'works': '#2266cc',
    'charges': '#2e9e5b',
    'no task': '#8a9099',
    'no quorum': '#d98c00',
    'down': '#d11a1a',
}


class ShiftAnimation:
    """Records one frame per second while a fault lasts, and a little longer."""

    def __init__(self, shift: UnattendedShift) -> None:
        self._shift, self._font = shift, ImageFont.load_default(14)
        self._frames: list[Image.Image] = []
        walls = shift.site.floor.walls[::-1]
        self._zoom = WIDTH / walls.shape[1]
        self._height = round(walls.shape[0] * self._zoom)
        plan = Image.fromarray(np.where(walls, 70, 250).astype(np.uint8))
        self._floor = Image.new('RGB', (WIDTH, TOP + self._height + BOTTOM), 'white')
        self._floor.paste(plan.resize((WIDTH, self._height), Image.Resampling.NEAREST), (0, TOP))
        pen, y = ImageDraw.Draw(self._floor), self._floor.height - BOTTOM // 2
        for each in shift.site.locations:
            (x, row), color = self._pixel(each.point), '#2e9e5b' if each.charger else '#c4c8cf'
            pen.rectangle((x - 11, row - 11, x + 11, row + 11), outline=color, width=2)
        for number, (text, color) in enumerate(COLORS.items()):
            pen.ellipse((8 + 96 * number, y - 6, 20 + 96 * number, y + 6), color)
            pen.text((25 + 96 * number, y), text, 'black', self._font, 'lm')
        pen.text((WIDTH - 8, y), 'line: held floor    bar: battery', 'black', self._font, 'rm')
        self._record()

    def save(self, path: Path) -> None:
        """Write the GIF."""
        save_gif(self._frames or [self._frame('')], path, FRAMES_MAX)

    def _record(self) -> None:
        swarm, events = self._shift.swarm, self._shift.events
        if events and swarm.now_s - events[-1][0] <= 1.5 * FAULT_S:
            self._frames.append(self._frame(events[-1][1].partition(':')[0]))
        swarm.world.at(swarm.world.now_ns + SECOND, self._record)

    def _pixel(self, place: Point) -> Point:
        column, row = self._shift.site.floor.local(place)
        return column * self._zoom, TOP + self._height - row * self._zoom

    def _frame(self, caption: str) -> Image.Image:
        frame, swarm = self._floor.copy(), self._shift.swarm
        pen, (minutes, seconds) = ImageDraw.Draw(frame), divmod(int(swarm.now_s), 60)
        pen.text((8, TOP // 2), f'{minutes}:{seconds:02}   {caption}', 'black', self._font, 'lm')
        pen.text((WIDTH - 8, TOP // 2), f'{self._shift.done} tasks done', 'black', self._font, 'rm')
        for name, robot in self._shift.fleet.robots.items():
            body, report = robot.body, swarm.status(name)
            state = 'works' if robot.has_task else 'charges' if body.battery.charging else 'no task'
            if report is None or not report.status.has_quorum:
                state = 'no quorum' if swarm.world.up(name) else 'down'
            x, y = self._pixel(body.at[:2])
            if robot.routes and state != 'down':
                pen.line([(x, y), *map(self._pixel, robot.routes.held.points)], COLORS[state], 3)
            pen.ellipse((x - 8, y - 8, x + 8, y + 8), COLORS[state])
            pen.rectangle((x - 10, y - 16, x + 10, y - 13), '#c4c8cf')
            pen.rectangle((x - 10, y - 16, x - 10 + 20 * body.battery.level, y - 13), '#2e9e5b')
        return frame
