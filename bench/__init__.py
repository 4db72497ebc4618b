"""
Performance and resource benchmarks: `make bench`, `make bench ONLY=name`.

Each module has `rows()`, which measures and returns its rows (README.md). Everything runs
on one machine. Ratios compare figures of the same run, because machines are noisy.
"""

from pathlib import Path
import sys

# Benchmarks use the simulations and process helpers of the tests, and the training's views.
_ROOT = Path(__file__).resolve().parents[1]
sys.path += [str(_ROOT / 'test' / 'support'), str(_ROOT / 'tools')]
