"""
Runs the scenarios in scenarios/, each a short readable file with golden output.

`REWRITE_SCENARIOS=1` writes the current output into the files for review; `expect` lines are still
checked.
"""

from __future__ import annotations

import os
from pathlib import Path

import pytest
from scenario_play import play

SCENARIOS = sorted((Path(__file__).parent / 'scenarios').glob('*.txt'))


@pytest.mark.parametrize('path', SCENARIOS, ids=lambda path: path.stem)
def test_scenario_matches_golden_output(path: Path) -> None:
    play(path, rewrite=bool(os.environ.get('REWRITE_SCENARIOS')))
