"""Import path for the helpers in this directory, which pytest's importlib mode does not set."""

from __future__ import annotations

from pathlib import Path
import sys

sys.path.insert(0, str(Path(__file__).parent))
