"""
Calibration of the object map's probabilities, in this release and the second release.

    python -m bench.features.objects.calibration [bench/results/calibration.png]

calibration_world.py describes the simulation. The reliability diagram goes to the given file.
"""

from __future__ import annotations

from dataclasses import dataclass
import json
import os
from pathlib import Path
import subprocess
import sys
import tempfile
from typing import Any

import numpy as np

from bench.features.objects.calibration_world import QUALITIES, Floats
from bench.rows import row

REPOSITORY = Path(__file__).resolve().parents[3]
PLOT = Path('build/calibration.png')
SURE, RIGHT_GOAL, ERROR_GOAL = 0.9, 85.0, 0.1
BINS = 10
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


def _sample(quality: str, sources: Path) -> Sample:
    path = os.pathsep.join(map(str, (sources, REPOSITORY)))
    output = subprocess.check_output(
        [sys.executable, '-P', '-m', 'bench.features.objects.calibration_world', quality],
        env=os.environ | {'PYTHONPATH': path},
    )
    result = json.loads(output)
    probabilities, right = np.array(result['judged'], np.float64).T
    return Sample(probabilities, right, result['real'])


def rows(plot: Path = PLOT) -> list[dict[str, Any]]:
    """Return the figures for each detector, and draw the reliability diagram."""
    from swarm_testing.released import SECOND_RELEASE, sources_of

    samples = {}
    with tempfile.TemporaryDirectory() as released:
        sources_of(SECOND_RELEASE, REPOSITORY, Path(released))
        for quality in QUALITIES:
            print(f'calibration: {quality} detector ...', file=sys.stderr)
            samples[quality] = {
                'this release': _sample(quality, REPOSITORY),
                SECOND_RELEASE: _sample(quality, Path(released)),
            }
    _draw(samples, plot)
    columns = (
        (f'objects of {SURE} or more that are right', '%', 'higher', RIGHT_GOAL),
        ('expected calibration error', '', 'lower', ERROR_GOAL),
        ('real objects on the map with their label', '%', 'higher', None),
    )
    return [
        row(f'{quality} detector, {name}', ours, unit, better,
            None if quality == WITHOUT_GOALS else goal, peer=SECOND_RELEASE, peer_value=theirs)
        for quality, pair in samples.items()
        for (name, unit, better, goal), ours, theirs in zip(
            columns, *(each.figures() for each in pair.values()), strict=True
        )
    ]  # fmt: skip


def _draw(samples: dict[str, dict[str, Sample]], plot: Path) -> None:
    from matplotlib.figure import Figure

    figure = Figure(figsize=(11, 3.6), layout='constrained')
    figure.suptitle('Reliability of the map of objects (the area of a dot is its share of objects)')
    panels = figure.subplots(1, len(samples), sharey=True)
    for axes, (quality, pair) in zip(panels, samples.items(), strict=True):
        axes.plot((0, 1), (0, 1), '--', color='gray', linewidth=1)
        for name, sample in pair.items():
            counts, stated, right = sample.bins()
            axes.scatter(stated, right, 400 * counts / counts.sum(), label=name, alpha=0.7)
        axes.set(title=f'{quality} detector', xlabel='probability on the map')
        axes.set(xlim=(0, 1.08), ylim=(-0.05, 1.08))
    panels[0].set(ylabel='share that is real and rightly labelled')
    panels[0].legend(loc='upper left', markerscale=0.5)
    plot.parent.mkdir(parents=True, exist_ok=True)
    figure.savefig(plot, dpi=100)
    print(f'plot written to {plot}', file=sys.stderr)


if __name__ == '__main__':
    for each in rows(*map(Path, sys.argv[1:2])):
        print(f'{each["name"]}: {each["value"]:.3g} ({each["peer"]}: {each["peer_value"]:.3g})')
