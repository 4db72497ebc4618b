"""
Trains the simulation's detector on rendered views and exports it as ONNX.

    PYTHONPATH=tools python -m detector_training.train

Requires PyTorch; the CPU build is enough. Training and testing use different arenas.
"""

from __future__ import annotations

import argparse
from collections.abc import Sequence
import hashlib
from importlib.util import find_spec
from pathlib import Path
import sys
import time

from detector_training.scoring import score
from detector_training.views import HEIGHT, WIDTH, render
from swarm_consensus.core.ros.processes.installation import install_command
from swarm_consensus.simulation.embedded.arena import LABELS
from swarm_consensus.simulation.embedded.physics import missing

MODEL = 'object_detector.onnx'
RANGES_M = (2.0, 4.0)
# Fraction of the training arenas with a random appearance.
RANDOMIZED = 0.9
# Offsets of arena seeds, so that training, testing and other runs do not overlap.
SEEDS_APART, TEST_SEEDS = 1_000_000, 600_000


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the training and return the exit code."""
    parser = argparse.ArgumentParser(description=(__doc__ or '').partition('\n\n')[0])
    parser.add_argument('--views', type=int, default=12000, help='for training (12000)')
    parser.add_argument('--steps', type=int, default=16000, help='of training (16000)')
    parser.add_argument('--seed', type=int, default=1, help='of everything random (1)')
    parser.add_argument(
        '--output', type=Path, default=Path('models'), help='folder of the model (models)'
    )
    options = parser.parse_args(arguments)
    problem = missing()
    if not problem and find_spec('torch') is None:
        problem = f'PyTorch is missing: {install_command("torch")}'
    if not problem and min(options.views, options.steps) < 100:
        problem = f'--views {options.views} --steps {options.steps}: give 100 or more of each'
    if problem:
        print(problem, file=sys.stderr)
        return 2
    began = time.monotonic()
    first = SEEDS_APART * options.seed

    def rendered(done: int) -> None:
        print(f'rendered {done} of {options.views} views', flush=True)

    views = render(first, options.views, RANDOMIZED, rendered)
    # Imported late because these modules import PyTorch.
    from detector_training.learning import learn
    from detector_training.network import write

    def said(step: int, loss: float) -> None:
        print(f'step {step} of {options.steps}, loss {loss:.3f}', flush=True)

    network = learn(views, options.steps, options.seed, said)
    options.output.mkdir(parents=True, exist_ok=True)
    path = options.output / MODEL
    write(network, path, (HEIGHT, WIDTH), LABELS)
    test = render(first + TEST_SEEDS, min(500, options.views))
    scored = score(path, test, RANGES_M)
    digest = hashlib.sha256(path.read_bytes()).hexdigest()
    print(f'{path}: {path.stat().st_size} bytes, sha256 {digest}')
    print(f'recall {scored.recall:.3f}, precision {scored.precision:.3f}')
    near, middle, far = scored.found
    print(f'found below 2 m {near:.3f}, up to 4 m {middle:.3f}, beyond {far:.3f}')
    print(
        f'wrong label {scored.misnamed:.3f}, boxes of nothing {scored.invented:.3f} a picture, '
        f'edges {scored.edge_px:.2f} px'
    )
    print(f'{time.monotonic() - began:.0f} s')
    return 0


if __name__ == '__main__':
    sys.exit(main())
