"""Draws the time after each fault of a shift as a GIF."""

from __future__ import annotations

from pathlib import Path

import numpy as np
from PIL import Image, ImageDraw, ImageFont

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.base.units import MINUTE_S, SECOND
from swarm_consensus.examples.demo.gif import save_gif
from swarm_consensus.examples.demo.shift.run import FAULT_S, UnattendedShift
from swarm_consensus.features.fleet.tasks.shift.protocol import figures
from swarm_consensus.simulation.fleet.robot import FleetRobot

# The width of the image, and the heights of the caption above the plan and the legend below it.
WIDTH_PX = 720
CAPTION_PX = 30
LEGEND_PX = 28
# The width of an entry of the legend, without its text.
LEGEND_ENTRY_PX = 30
FRAMES_MAX = 300
# Frames are recorded for this long after the start of a fault.
RECORDED_S = 1.5 * FAULT_S
GREEN = '#2e9e5b'
LIGHT_GREY = '#c4c8cf'
# The colour of a robot in each state.
COLORS = {
    'works': '#2266cc',
    'charges': GREEN,
    'waits for a charger': '#9b4fc9',
    'no task': '#8a9099',
    'no quorum': '#d98c00',
    'down': '#d11a1a',
}


class ShiftAnimation:
    """Records one frame per second while a fault lasts, and a little longer."""

    def __init__(self, shift: UnattendedShift) -> None:
        self._shift = shift
        self._font = ImageFont.load_default(14)
        self._frames: list[Image.Image] = []
        rows, columns = shift.site.floor.walls.shape
        self._px_per_cell = WIDTH_PX / columns
        self._plan_height_px = round(rows * self._px_per_cell)
        self._background = self._draw_background()
        self._record()

    def save(self, path: Path) -> None:
        """Write the GIF."""
        save_gif(self._frames or [self._frame('')], path, FRAMES_MAX)

    def _record(self) -> None:
        swarm = self._shift.swarm
        if self._shift.events:
            fault = self._shift.events[-1]
            if swarm.now_s - fault.at_s <= RECORDED_S:
                headline, _, _ = fault.text.partition(':')
                self._frames.append(self._frame(headline))
        swarm.world.at(swarm.world.now_ns + SECOND, self._record)

    def _pixel(self, place: Point) -> Point:
        column, row = self._shift.site.floor.local(place)
        bottom_px = CAPTION_PX + self._plan_height_px
        return column * self._px_per_cell, bottom_px - row * self._px_per_cell

    def _draw_background(self) -> Image.Image:
        """Draw the walls, the locations and the legend."""
        site = self._shift.site
        # The rows of the map go up, and those of an image go down.
        plan = Image.fromarray(np.where(site.floor.walls[::-1], 70, 250).astype(np.uint8))
        plan = plan.resize((WIDTH_PX, self._plan_height_px), Image.Resampling.NEAREST)
        image = Image.new('RGB', (WIDTH_PX, CAPTION_PX + plan.height + LEGEND_PX), 'white')
        image.paste(plan, (0, CAPTION_PX))
        pen = ImageDraw.Draw(image)
        for location in site.locations:
            x, y = self._pixel(location.point)
            color = GREEN if location.charger else LIGHT_GREY
            pen.rectangle((x - 11, y - 11, x + 11, y + 11), outline=color, width=2)
        y = image.height - LEGEND_PX // 2
        x = 8
        for state, color in COLORS.items():
            pen.ellipse((x, y - 6, x + 12, y + 6), color)
            self._write(pen, (x + 17, y), state, anchor='lm')
            x += LEGEND_ENTRY_PX + pen.textlength(state, self._font)
        self._write(pen, (WIDTH_PX - 8, y), 'line: held floor  bar: battery', anchor='rm')
        return image

    def _frame(self, caption: str) -> Image.Image:
        frame = self._background.copy()
        pen = ImageDraw.Draw(frame)
        minutes, seconds = divmod(int(self._shift.swarm.now_s), MINUTE_S)
        y = CAPTION_PX // 2
        self._write(pen, (8, y), f'{minutes}:{seconds:02}   {caption}', anchor='lm')
        self._write(pen, (WIDTH_PX - 8, y), f'{self._shift.done} tasks done', anchor='rm')
        for name, robot in self._shift.fleet.robots.items():
            self._draw_robot(pen, robot, self._state(name, robot))
        return frame

    def _write(self, pen: ImageDraw.ImageDraw, at: Point, text: str, *, anchor: str) -> None:
        pen.text(at, text, fill='black', font=self._font, anchor=anchor)

    def _state(self, name: str, robot: FleetRobot) -> str:
        """Return the key of COLORS for a robot."""
        swarm = self._shift.swarm
        report = swarm.status(name)
        if report is None or not report.status.has_quorum:
            return 'no quorum' if swarm.world.up(name) else 'down'
        if robot.has_task:
            return 'works'
        activity = robot.worker.activity()
        if activity == figures.QUEUEING:
            return 'waits for a charger'
        # A worker that is busy without a task is on its way to or from a charger.
        return 'charges' if activity == figures.CHARGING or robot.worker.busy else 'no task'

    def _draw_robot(self, pen: ImageDraw.ImageDraw, robot: FleetRobot, state: str) -> None:
        """Draw a robot's held floor, its body and its battery."""
        x, y = self._pixel(robot.body.position)
        if robot.routes and state != 'down':
            pen.line([(x, y), *map(self._pixel, robot.routes.held.points)], COLORS[state], 3)
        pen.ellipse((x - 8, y - 8, x + 8, y + 8), COLORS[state])
        pen.rectangle((x - 10, y - 16, x + 10, y - 13), LIGHT_GREY)
        pen.rectangle((x - 10, y - 16, x - 10 + 20 * robot.body.battery.level, y - 13), GREEN)
