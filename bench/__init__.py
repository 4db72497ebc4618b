"""
What the package costs and how fast it is: `make bench`, `make bench ONLY=name`.

Each module here has `rows()`, which measures and returns its rows (docs/development.md).
Everything runs on loopback. Ratios are between figures of the same run: machines are noisy.
"""

from pathlib import Path
import sys

# Benchmarks share simulations and process helpers with the tests.
SUPPORT = Path(__file__).resolve().parents[1] / 'test' / 'support'
sys.path.append(str(SUPPORT))
