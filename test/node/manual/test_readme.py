"""Follows the README from its swarm.yaml to a decision from the robots' cameras."""

from __future__ import annotations

from pathlib import Path
import sys

import pytest
from swarm_testing.commands import swarm
from swarm_testing.manual import README, ROOT, examples, spans
from swarm_testing.onnx_models import mean_colour_model
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import ProcessGroup
from swarm_testing.readme import readme_command


def span_starting(start: str) -> str:
    (span,) = (span for span in spans(README) if span.startswith(start))
    return span


def test_robots_of_the_readme_decide_from_their_cameras(
    processes: ProcessGroup, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path('swarm.yaml').write_text(examples(README, 'yaml')[0] + span_starting('inference:'))
    # The cameras of the guide show a red image, for which this model gives the first label.
    mean_colour_model(tmp_path / 'signs.onnx', (1, 3, 32, 32))
    guide = examples(ROOT / 'docs' / 'getting-started.md', 'python')
    (cameras,) = (program for program in guide if program.startswith('# cameras.py'))
    Path('cameras.py').write_text(cameras)

    robots = processes.start(readme_command('swarm up swarm.yaml'), 'swarm up')
    robots.wait_for_output('ready after')
    processes.start([sys.executable, 'cameras.py'], 'cameras')

    _, *decide = readme_command('swarm decide sign --why --robot robot_1')
    code, printed, error = swarm(*decide, '--timeout', str(WAIT_S))
    assert code == 0, error
    assert printed.startswith('sign: DECIDED stop (')
    # A majority is enough to decide, so the evidence of one robot may be missing.
    assert printed.count(' agrees: stop ') >= 2, printed
