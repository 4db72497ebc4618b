"""The result of a calibration on a video, as text and as a time line."""

from __future__ import annotations

from collections.abc import Sequence
import math

import numpy as np
from PIL import Image, ImageDraw, ImageFont
from scipy.special import betaincinv

from swarm_consensus.operations.calibration.guarantee import things_needed
from swarm_consensus.operations.calibration.presence import VISITS_TO_SHORTEN
from swarm_consensus.operations.calibration.subscriber import (
    ABSENT,
    NEITHER,
    PRESENT,
    stretches,
    time_figures,
)
from swarm_consensus.operations.calibration.video_study import KeyTrial, VideoStudy
from swarm_consensus.operations.calibration.visits import EDGE_S, STEP_S, clock_text, missed_visits

_ROW = '{:<12}{:>15}{:>14}{:>8}{:>8}{:>11}{:>18}{:>9}'
# The report says how many visits would show that at most this share has a false all-clear.
_WANTED_SHARE = 0.01
# A smaller share of `absent` in the empty time is pointed out.
_USEFUL_SHARE_MIN = 0.5

_COLORS = {ABSENT: '#009e73', PRESENT: '#0050b2', NEITHER: 'gainsboro'}
_FALSE_ALL_CLEAR_COLOR = '#d55e00'
_LEFT_PX = 110
_WIDTH_PX = 1060
_SCORES_PX = 120
_BAND_PX = 34
_STUDY_PX = 330
_TICKS = 5


def video_summary(study: VideoStudy) -> str:
    """Describe the images and the table."""
    visits = study.visits
    return (
        f'{study.entry.name} on {len(study.camera.scores)} images: {_visits_text(visits.count)}, '
        f'{visits.time_s(PRESENT):.0f} s with the object and {visits.time_s(ABSENT):.0f} s '
        f'without. {EDGE_S:g} s before and after each change are not scored. With the video on '
        f'{study.camera.robot}, a subscriber that acts only on DECIDED would have got:'
    )


def video_table(study: VideoStudy) -> list[str]:
    """Return what a subscriber would have got, with the keys of the file and the fitted ones."""

    def row(title: str, trial: KeyTrial) -> str:
        figures = time_figures(trial.answers, study.visits.truth, STEP_S)
        lengths_s = figures.false_all_clears_s
        return _ROW.format(
            title,
            f'{trial.keys["sighting_score"]:g}',
            f'{trial.keys["absent_after"]:g} s',
            _percent(math.floor(1000 * figures.right)),
            _percent(math.ceil(1000 * figures.wrong)),
            _percent(math.ceil(1000 * figures.unanswered)),
            len(lengths_s),
            f'{max(lengths_s):.2f} s' if lengths_s else '-',
        )

    headings = ('right', 'wrong', 'no answer', 'false all-clears', 'longest')
    return [
        _ROW.format('', *study.before.keys, *headings),
        row('in the file', study.before),
        row('fitted', study.fitted),
    ]


def video_conclusion(study: VideoStudy, risk: float) -> list[str]:
    """Return paragraphs on the mistakes, and on how little the video can guarantee."""
    paragraphs = [
        _longest_false_all_clear(study, study.before, 'With the keys in the file'),
        _longest_false_all_clear(study, study.fitted, 'With the fitted keys'),
        _rare_answer(study, ABSENT, 'absent', 'without'),
        _rare_answer(study, PRESENT, 'present', 'with'),
        _bound(study, risk),
        'These figures are from the video that the keys were fitted to, so expect worse on '
        'another. They say nothing about other objects, light or places. To test the keys, write '
        'them, run this on a second video, and read the row "in the file".',
    ]
    if study.fitted is study.before:
        del paragraphs[1]
    return list(filter(None, paragraphs))


def _longest_false_all_clear(study: VideoStudy, trial: KeyTrial, opening: str) -> str:
    runs = stretches((study.visits.truth == PRESENT) & (trial.answers == ABSENT)) * STEP_S
    if not len(runs):
        return ''
    start_s, end_s = max(runs, key=lambda run: run[1] - run[0])
    return (
        f'{opening}, the longest false all-clear is from {clock_text(start_s)} to '
        f'{clock_text(end_s)}.'
    )


def _rare_answer(study: VideoStudy, truth: int, label: str, word: str) -> str:
    share = (study.fitted.answers[study.visits.truth == truth] == truth).mean()
    if share >= _USEFUL_SHARE_MIN:
        return ''
    return (
        f'With the fitted keys, the answer is `{label}` in only {share:.0%} of the time {word} the '
        'object. This detector and view do not tell the two apart quickly and safely: check the '
        'table, or use another model or view.'
    )


def _bound(study: VideoStudy, risk: float) -> str:
    """Bound the share of visits with a false all-clear (Clopper-Pearson)."""
    count = study.visits.count
    missed = missed_visits(study.visits.numbers, study.fitted.answers)
    bound = betaincinv(missed + 1, count - missed, 1.0 - risk) if missed < count else 1.0
    text = (
        f'This is no guarantee. The images of one visit share their mistakes, so only visits '
        f'count, and the fitted keys give a false all-clear in {missed} of {_visits_text(count)}. '
        f'Up to {math.ceil(100 * bound)}% of such visits may have one (at a risk of '
        f'{100 * risk:g}%). To show {_WANTED_SHARE:.0%} takes '
        f'{things_needed(1.0 - _WANTED_SHARE, risk)} visits without any.'
    )
    if count < VISITS_TO_SHORTEN:
        text += f' With fewer than {VISITS_TO_SHORTEN}, the fit never shortens `absent_after`.'
    return text


def _visits_text(count: int) -> str:
    return '1 visit' if count == 1 else f'{count} visits'


def _percent(thousandths: int) -> str:
    return f'{thousandths / 10:.1f}%'


def draw_time_lines(studies: Sequence[VideoStudy]) -> Image.Image:
    """Return the scores, the truth and the answers of each study over time."""
    height_px = _STUDY_PX * len(studies)
    image = Image.new('RGB', (_LEFT_PX + _WIDTH_PX + 40, height_px + 40), 'white')
    draw = ImageDraw.Draw(image)
    for number, study in enumerate(studies):
        _draw_study(draw, study, top_px=number * _STUDY_PX + 40)
    legend = {
        'present': _COLORS[PRESENT],
        'absent': _COLORS[ABSENT],
        'false all-clear': _FALSE_ALL_CLEAR_COLOR,
        'no answer, or not scored': _COLORS[NEITHER],
    }
    for number, (title, color) in enumerate(legend.items()):
        x_px = _LEFT_PX + 170 * number
        draw.rectangle((x_px, height_px + 6, x_px + 20, height_px + 22), color)
        _write(draw, x_px + 28, height_px + 14, title, 'lm')
    return image


def _draw_study(draw: ImageDraw.ImageDraw, study: VideoStudy, top_px: int) -> None:
    truth = study.visits.truth
    duration_s = len(truth) * STEP_S

    def x_px(time_s: float) -> float:
        return _LEFT_PX + _WIDTH_PX * time_s / duration_s

    _write(draw, _LEFT_PX, top_px - 18, f'{study.entry.name}; line: fitted sighting_score', 'lm')
    _write(draw, _LEFT_PX - 10, top_px + _SCORES_PX / 2, 'score, 0 to 1', 'rm')
    y_px = top_px + _SCORES_PX
    draw.rectangle((_LEFT_PX, top_px, _LEFT_PX + _WIDTH_PX, y_px), outline='gainsboro')
    line_px = y_px - _SCORES_PX * study.fitted.keys['sighting_score']
    draw.line((_LEFT_PX, line_px, _LEFT_PX + _WIDTH_PX, line_px), 'gray')
    for time_s, score in zip(study.camera.times_s, study.camera.scores, strict=True):
        x = x_px(time_s)
        y = y_px - _SCORES_PX * score
        draw.ellipse((x - 1, y - 1, x + 1, y + 1), 'black')
    y_px += 10
    bands = {'table': truth, 'in the file': study.before.answers, 'fitted': study.fitted.answers}
    for title, series in bands.items():
        _write(draw, _LEFT_PX - 10, y_px + 13, title, 'rm')
        masks = {color: series == answer for answer, color in _COLORS.items()}
        masks[_FALSE_ALL_CLEAR_COLOR] = (series == ABSENT) & (truth == PRESENT)
        for color, mask in masks.items():
            for start_s, end_s in stretches(mask) * STEP_S:
                draw.rectangle((x_px(start_s), y_px, x_px(end_s), y_px + _BAND_PX - 8), color)
        y_px += _BAND_PX
    for time_s in np.linspace(0.0, duration_s, _TICKS):
        _write(draw, x_px(time_s), y_px + 8, clock_text(time_s), 'mm')


def _write(draw: ImageDraw.ImageDraw, x_px: float, y_px: float, text: str, anchor: str) -> None:
    draw.text((x_px, y_px), text, 'black', ImageFont.load_default(15), anchor)
