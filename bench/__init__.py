"""
Performance and resource benchmarks: `make bench`, `make bench ONLY=name`.

Each module has `rows()`, which measures and returns its rows (docs/development.md). Everything runs
on loopback. Ratios compare figures of the same run, because machines are noisy.
"""

from pathlib import Path
import sys

# Benchmarks share simulations and process helpers with the tests.
SUPPORT = Path(__file__).resolve().parents[1] / 'test' / 'support'
sys.path.append(str(SUPPORT))
