"""Draws stated against true confidence, and decided against right, for the held-out things."""

from __future__ import annotations

from collections.abc import Sequence
import math

import numpy as np
from PIL import Image, ImageDraw, ImageFont

from swarm_consensus.core.base.values import value
from swarm_consensus.operations.calibration.answers import TeamAnswers
from swarm_consensus.operations.calibration.guarantee import right_at_least, right_at_most
from swarm_consensus.operations.calibration.report import robots_text
from swarm_consensus.operations.calibration.study import Study

_Point = tuple[float, float]

# The image is drawn at twice its size and then reduced, because Pillow's lines have hard edges.
_SIZE_PX = (2400, 1340)
_PANEL_PX = 940
_TOP_PX = 150
_LEFTS_PX = (160, 1360)
_FONT_PX = 32
_BIN_EDGES = (0.2, 0.4, 0.6, 0.8, 0.9, 0.97)
# A share among fewer answers is mostly noise.
_ANSWERS_MIN = 5
_DECIDED_SHARE_MIN = 0.05
_BAR_RISK = 0.05


@value
class _Series:
    title: str
    color: str
    answers: TeamAnswers
    threshold: float


class _Panel:
    """Axes for shares: x from 0 to 1, and y from `y_min` to 1."""

    def __init__(self, draw: ImageDraw.ImageDraw, left_px: int, y_min: float) -> None:
        self._draw = draw
        self._left_px = left_px
        self._y_min = y_min

    def axes(self, title: str, x_title: str, y_title: str) -> None:
        for x in np.linspace(0.0, 1.0, 6):
            y = self._y_min + x * (1.0 - self._y_min)
            self.line([(x, self._y_min), (x, 1.0)], 'gainsboro', 2)
            self.line([(0.0, y), (1.0, y)], 'gainsboro', 2)
            self.text((x, self._y_min), (0, 36), f'{x:.0%}', 'mm')
            self.text((0.0, y), (-16, 0), f'{y:.0%}', 'rm')
        self.text((0.5, 1.0), (0, -105), title, 'mm')
        self.text((0.5, self._y_min), (0, 86), x_title, 'mm')
        self.text((0.0, 1.0), (-100, -48), y_title, 'lm')

    def line(self, points: Sequence[_Point], color: str, width_px: int) -> None:
        if len(points) > 1:
            self._draw.line([self._pixel(point) for point in points], color, width_px)

    def dot(self, point: _Point, color: str) -> None:
        x, y = self._pixel(point)
        self._draw.ellipse((x - 13, y - 13, x + 13, y + 13), color, 'white', 2)

    def text(self, point: _Point, offset_px: _Point, text: str, anchor: str) -> None:
        x, y = self._pixel(point)
        _write(self._draw, (x + offset_px[0], y + offset_px[1]), text, anchor)

    def _pixel(self, point: _Point) -> _Point:
        x, y = point
        return self._left_px + x * _PANEL_PX, _TOP_PX + (1 - y) / (1 - self._y_min) * _PANEL_PX


def draw_study(study: Study) -> Image.Image:
    """Return both plots in one image."""
    counted = study.requirement.counted
    size = max(study.teams)
    team = robots_text(size)
    all_series = [
        _Series(
            f'{team}, before', '#d55e00', counted(study.before), study.target.policy.confidence
        ),
        _Series('1 robot alone, calibrated', '#009e73', counted(study.single), study.threshold),
        _Series(f'{team}, calibrated', '#0050b2', counted(study.teams[size]), study.threshold),
    ]
    image = Image.new('RGB', _SIZE_PX, 'white')
    draw = ImageDraw.Draw(image)
    _draw_reliability(draw, all_series)
    _draw_coverage(draw, all_series, study.requirement.right)
    _draw_legend(draw, all_series)
    return image.reduce(2)


def _write(draw: ImageDraw.ImageDraw, pixel: _Point, text: str, anchor: str) -> None:
    draw.text(pixel, text, 'black', ImageFont.load_default(_FONT_PX), anchor)


def _draw_reliability(draw: ImageDraw.ImageDraw, all_series: Sequence[_Series]) -> None:
    panel = _Panel(draw, _LEFTS_PX[0], 0.0)
    panel.axes('Stated against true confidence', 'stated confidence (bars: 90% intervals)', 'right')
    panel.line([(0.0, 0.0), (1.0, 1.0)], 'gray', 3)
    panel.text((1.0, 0.0), (-16, -30), 'below the diagonal: overconfident', 'rm')
    for series in all_series:
        answers = series.answers.decided(0.0)
        bins = np.digitize(answers.confidence, _BIN_EDGES)
        points = []
        for number in np.flatnonzero(np.bincount(bins) >= _ANSWERS_MIN):
            group = answers.subset(bins == number)
            stated = group.confidence.mean()
            ends = (right_at_least(group, _BAR_RISK), right_at_most(group, _BAR_RISK))
            panel.line([(stated, end) for end in ends], series.color, 2)
            points.append((stated, group.is_right.mean()))
        panel.line(points, series.color, 5)
        for point in points:
            panel.dot(point, series.color)


def _draw_coverage(
    draw: ImageDraw.ImageDraw, all_series: Sequence[_Series], wanted: float | None
) -> None:
    curves = [
        _coverage(series.answers, np.unique(series.answers.decided(0.0).confidence).tolist())
        for series in all_series
    ]
    lowest = min([wanted or 1.0, *(right for curve in curves for _, right in curve)])
    panel = _Panel(draw, _LEFTS_PX[1], max(0, math.ceil(lowest * 10) - 1) / 10)
    panel.axes('Decided against right', 'things decided (dots: at the set confidence)', 'right')
    if wanted is not None:
        panel.line([(0.0, wanted), (1.0, wanted)], 'gray', 3)
        panel.text((1.0, wanted), (-10, -24), f'wanted: {100 * wanted:g}%', 'rm')
    for series, curve in zip(all_series, curves, strict=True):
        panel.line(curve, series.color, 5)
    for series in all_series:
        for point in _coverage(series.answers, [series.threshold]):
            panel.dot(point, series.color)


def _coverage(answers: TeamAnswers, thresholds: Sequence[float]) -> list[_Point]:
    return [
        (len(decided) / len(answers), decided.is_right.mean())
        for decided in map(answers.decided, thresholds)
        if len(decided) >= max(_ANSWERS_MIN, _DECIDED_SHARE_MIN * len(answers))
    ]


def _draw_legend(draw: ImageDraw.ImageDraw, all_series: Sequence[_Series]) -> None:
    y_px = _SIZE_PX[1] - 70
    for number, series in enumerate(all_series):
        x_px = _LEFTS_PX[0] + 480 * number
        draw.line([(x_px, y_px), (x_px + 50, y_px)], series.color, 10)
        _write(draw, (x_px + 66, y_px), series.title, 'lm')
    answers = all_series[0].answers
    caption = f'{len(answers)} held-out things, {(~answers.is_known).sum()} unknown'
    _write(draw, (_LEFTS_PX[1] + _PANEL_PX, y_px), caption, 'rm')
