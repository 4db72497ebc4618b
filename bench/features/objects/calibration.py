"""
Calibration of the object map's probabilities.

    python -m bench.features.objects.calibration [bench/results/calibration.png]

calibration_world.py describes the simulation. The reliability diagram goes to the given file.
"""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
import sys
from typing import Any

import numpy as np

from bench.features.objects.calibration_world import QUALITIES, Floats, run
from bench.rows import row

PLOT = Path('build/calibration.png')
SURE, RIGHT_GOAL, ERROR_GOAL = 0.9, 85.0, 0.1
BINS = 10
SEEDS = 6
# The map cannot correct a detector whose scores are wrong; its rows only show the effect.
WITHOUT_GOALS = 'overconfident'


@dataclass(frozen=True, slots=True)
class Sample:
    """
    Objects sampled from maps.

    :param right: 1 for each object that is real and has the right label, else 0.
    :param real: how many objects a perfect map would have had.
    """

    probabilities: Floats
    right: Floats
    real: int

    def bins(self) -> tuple[Floats, Floats, Floats]:
        """Return the count, the mean probability and the share of right objects in each bin."""
        bins = np.minimum(self.probabilities * BINS, BINS - 1).astype(int)
        counts, stated, right = (
            np.bincount(bins, weights, BINS) for weights in (None, self.probabilities, self.right)
        )
        used = counts > 0
        return counts[used], stated[used] / counts[used], right[used] / counts[used]

    def figures(self) -> tuple[float, float, float]:
        """Return the precision of high-confidence objects in percent, the ECE and the recall."""
        counts, stated, right = self.bins()
        return (
            100.0 * float(self.right[self.probabilities >= SURE].mean()),
            float(np.average(np.abs(stated - right), weights=counts)),
            100.0 * float(self.right.sum()) / self.real,
        )


def _sample(quality: str) -> Sample:
    print(f'calibration: {quality} detector ...', file=sys.stderr)
    runs = [run(quality, seed) for seed in range(SEEDS)]
    judged = [each for objects, _ in runs for each in objects]
    probabilities, right = np.array(judged, np.float64).T
    return Sample(probabilities, right, sum(real for _, real in runs))


def rows(plot: Path = PLOT) -> list[dict[str, Any]]:
    """Return the figures for each detector, and draw the reliability diagram."""
    samples = {quality: _sample(quality) for quality in QUALITIES}
    _draw(samples, plot)
    columns = (
        (f'objects of {SURE} or more that are right', '%', 'higher', RIGHT_GOAL),
        ('expected calibration error', '', 'lower', ERROR_GOAL),
        ('real objects on the map with their label', '%', 'higher', None),
    )
    result = []
    for quality, sample in samples.items():
        for (name, unit, better, goal), value in zip(columns, sample.figures(), strict=True):
            applied_goal = None if quality == WITHOUT_GOALS else goal
            result.append(row(f'{quality} detector, {name}', value, unit, better, applied_goal))
    return result


def _draw(samples: dict[str, Sample], plot: Path) -> None:
    from matplotlib.figure import Figure

    figure = Figure(figsize=(11, 3.6), layout='constrained')
    figure.suptitle('Reliability of the map of objects (the area of a dot is its share of objects)')
    panels = figure.subplots(1, len(samples), sharey=True)
    for axes, (quality, sample) in zip(panels, samples.items(), strict=True):
        axes.plot((0, 1), (0, 1), '--', color='gray', linewidth=1)
        counts, stated, right = sample.bins()
        axes.scatter(stated, right, 400 * counts / counts.sum(), alpha=0.7)
        axes.set(title=f'{quality} detector', xlabel='probability on the map')
        axes.set(xlim=(0, 1.08), ylim=(-0.05, 1.08))
    panels[0].set(ylabel='share that is real and rightly labelled')
    plot.parent.mkdir(parents=True, exist_ok=True)
    figure.savefig(plot, dpi=100)
    print(f'plot written to {plot}', file=sys.stderr)


if __name__ == '__main__':
    for each in rows(*map(Path, sys.argv[1:2])):
        print(f'{each["name"]}: {each["value"]:.3g}')
