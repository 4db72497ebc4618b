"""
Decisions of a simulated fleet on an overloaded channel, beside an earlier release.

The channel's capacity is what that release sends on an unlimited one, divided by 1.2. Both get the
same capacity and load. The variables ROBOTS and ROUNDS set the fleet size and the number of seeds.
"""

from __future__ import annotations

from collections.abc import Mapping
from itertools import product
import json
import os
from pathlib import Path
from statistics import mean
import subprocess
import sys
import tempfile
from typing import Any

from swarm_testing.released import THIRD_RELEASE, sources_of

from bench.rows import row
from swarm_consensus.simulation.network import QUEUE_PACKETS

ROOT = Path(__file__).resolve().parents[1]
# The key in the result of a run, and its row's text, unit and better direction.
FIGURES = (
    ('decisions', 'decisions per robot on the full channel', 'decisions', 'higher'),
    ('unlimited', 'decisions per robot before the limit', '%', 'higher'),
    ('offered', 'traffic before the limit', '% of capacity', 'lower'),
    ('queued', 'traffic queued under the limit', '% of capacity', 'lower'),
    ('overflows', 'dropped at full queues', 'datagrams', 'lower'),
)


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows."""
    robots, result = int(os.environ.get('ROBOTS') or 100), []
    with tempfile.TemporaryDirectory() as folder:
        release = sources_of(THIRD_RELEASE, ROOT, Path(folder))
        # Long queues turn the overload into delay. Queues of one broadcast turn it into loss.
        for queue, loss in product((QUEUE_PACKETS, robots), (0, 10)):
            name, old, new = f'{robots} robots, queues of {queue}, {loss} % loss', [], []
            for seed in range(int(os.environ.get('ROUNDS') or 1)):
                print(f'  {name}, seed {seed}', file=sys.stderr)
                case = robots, loss, queue, seed
                old.append(_run(release, *case, 0))
                new.append(_run({'PYTHONPATH': str(ROOT)}, *case, old[-1]['capacity']))
            for key, text, unit, better in FIGURES:
                ours, peer = (mean(run[key] for run in runs) for runs in (new, old))
                goal = peer if key == 'decisions' else None
                beside = {'peer': THIRD_RELEASE, 'peer_value': peer}
                result.append(row(f'{name}: {text}', ours, unit, better, goal, **beside))
    return result


def _run(sources: Mapping[str, str], *arguments: int) -> dict[str, Any]:
    command = [sys.executable, '-P', str(ROOT / 'bench/congestion_run.py'), *map(str, arguments)]
    return json.loads(subprocess.check_output(command, env={**os.environ, **sources}))
