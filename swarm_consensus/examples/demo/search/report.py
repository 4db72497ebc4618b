"""Search report: a comparison with single robots and central tracking, and an image."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection
from pathlib import Path
import statistics

import numpy as np
from PIL import Image, ImageDraw, ImageFont
from rich.table import Table

from swarm_consensus.core.base.confidence import format_confidence
from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.base.quantities import floor_percent
from swarm_consensus.examples.demo.search.mission import (
    SPLIT_FROM_S,
    SPLIT_TO_S,
    FoundObject,
    SearchOutcome,
)
from swarm_consensus.features.fleet.search.listing import QuestionState
from swarm_consensus.simulation.embedded.arena import HEIGHT_M, WIDTH_M
from swarm_consensus.simulation.embedded.model import TOP_FOV_DEG, TOP_HEIGHT_M

# One colour per robot, chosen to stand out against the grey floor.
_COLORS = ('#ffd24a', '#59c2ff', '#ff7fb0', '#7ee081', '#c79bff', '#ff9f5a', '#8ff0e6', '#e6e6e6')
_RIGHT = '#37d67a'
_WRONG = '#ff4d4d'
_TEXT_PX = 15


def conditions(outcome: SearchOutcome) -> str:
    """Describe the network conditions of the search."""
    options = outcome.options
    parts = [f'{options.loss:.0%} of the frames lost' if options.loss else 'no frames lost']
    if options.split:
        parts.append(f'cut in two from {SPLIT_FROM_S:g} to {SPLIT_TO_S:g} s')
    return ', '.join(parts)


def table(outcome: SearchOutcome) -> Table:
    """Return the table of scores for a search."""
    options = outcome.options
    title = f'{options.objects} objects'
    if options.moving:
        title += f', of which {options.moving} move'
    scores = Table(title=f'{title}, {conditions(outcome)}', title_justify='left')
    scores.add_column('', justify='left')
    scores.add_column('found', justify='right')
    scores.add_column('right', justify='right')
    alone = outcome.alone.values()
    for name, score in (
        ('swarm, committed', outcome.swarm),
        ('central fusion of all observations', outcome.central),
        ('the best single robot', max(alone, key=lambda each: each.right)),
    ):
        scores.add_row(name, str(score.found), str(score.right))
    mean_found = statistics.mean(each.found for each in alone)
    mean_right = statistics.mean(each.right for each in alone)
    scores.add_row('single robots, mean', f'{mean_found:.1f}', f'{mean_right:.1f}')
    return scores


def second_looks(questions: Collection[QuestionState], ordered: int) -> str:
    """Describe the questions about uncertain objects, and how they ended."""
    words = {'ASKING': 'left to a person', 'NOT_THERE': 'not there'}
    phases = Counter(words.get(x.phase.name, x.phase.name.lower()) for x in questions)
    ends = ''.join(f', {phase}: {count}' for phase, count in sorted(phases.items()))
    return f'questions: {len(questions)}{ends}; second looks ordered: {ordered}'


def lines(outcome: SearchOutcome) -> list[str]:
    """Return the remaining lines of the report."""
    done = ', '.join(f'{name} {count}' for name, count in outcome.done.items())
    texts = [
        f'{outcome.seconds:.0f} s of search in {outcome.real_s:.0f} s '
        f'({outcome.seconds / max(outcome.real_s, 1e-9):.1f} times real time)',
        f'{floor_percent(outcome.share)}% of the floor seen; looks: {done}',
        second_looks(outcome.questions, outcome.second_looks),
        f'{outcome.reach:.0%} of the pairs of robots heard each other; the radio had them in '
        f'{outcome.parts_max} part{"s" if outcome.parts_max > 1 else ""} at most',
    ]
    texts.append(f'{outcome.agreeing} of {outcome.options.robots} robots have the same map')
    false = [each.name for each in outcome.things if not each.truth]
    if false:
        texts.append(f'false objects on the map: {", ".join(false)}')
    if not outcome.complete:
        texts.append('the search did not finish within the time limit')
    texts += [
        f'FAULT: robots reported different answers on {each}' for each in outcome.contradictions
    ]
    return texts


def draw(outcome: SearchOutcome, path: Path) -> None:
    """Write a top-down image with the robots' trails and the swarm's decisions."""
    image = Image.fromarray(outcome.top)
    layer = Image.new('RGBA', image.size, (0, 0, 0, 0))
    pen = ImageDraw.Draw(layer)
    font = ImageFont.load_default(_TEXT_PX)
    size = image.size
    ends = {name: trail[-1] for name, trail in outcome.trails.items() if trail}
    for one, other in outcome.links:
        if one < other and {one, other} <= set(ends):
            pen.line([_pixel(ends[one], 0.3, size), _pixel(ends[other], 0.3, size)],
                     fill=(255, 255, 255, 60))  # fmt: skip
    for number, (name, trail) in enumerate(outcome.trails.items()):
        color = _COLORS[number % len(_COLORS)]
        if len(trail) > 1:
            pen.line([_pixel(place, 0.0, size) for place in trail], fill=color, width=2)
            _label(pen, font, _pixel(trail[-1], 0.4, size), name, color)
    for each in outcome.things:
        right = bool(each.truth) and each.choice == each.truth
        color = _RIGHT if right else _WRONG
        x, y = _pixel((each.x_m, each.y_m), 0.2, size)
        pen.ellipse([x - 26, y - 26, x + 26, y + 26], outline=color, width=3)
        _label(pen, font, (x, y + 34), _caption(each), color)
    image = Image.alpha_composite(image.convert('RGBA'), layer).convert('RGB')
    path.parent.mkdir(parents=True, exist_ok=True)
    image.save(path)


def _caption(found: FoundObject) -> str:
    if not found.choice:
        return 'undecided'
    return f'{found.choice} {format_confidence(found.confidence)} ({len(found.voters)})'


def _label(
    pen: ImageDraw.ImageDraw,
    font: ImageFont.FreeTypeFont | ImageFont.ImageFont,
    at: tuple[float, float],
    text: str,
    color: str,
) -> None:
    left, top, right, bottom = pen.textbbox(at, text, font=font, anchor='mm')
    pen.rectangle([left - 3, top - 2, right + 3, bottom + 2], fill=(20, 22, 26, 190))
    pen.text(at, text, fill=color, font=font, anchor='mm')


def _pixel(place: Point, height_m: float, size: tuple[int, int]) -> tuple[float, float]:
    """Project a position at a given height into the top-down image."""
    x_m, y_m = place
    width_px, height_px = size
    focal_px = height_px / 2.0 / np.tan(np.radians(TOP_FOV_DEG) / 2.0)
    px_per_m = focal_px / (TOP_HEIGHT_M - height_m)
    return (
        float(width_px / 2.0 + px_per_m * (x_m - WIDTH_M / 2)),
        float(height_px / 2.0 - px_per_m * (y_m - HEIGHT_M / 2)),
    )
