"""The examples in docs that need no robots behave as documented."""

from __future__ import annotations

from pathlib import Path
import shutil
from typing import Any

import pytest
from swarm_testing.manual import examples
from swarm_testing.mission_play import Play

from swarm_consensus.features.fleet.missions.protocol.events import MissionCompleted
from swarm_consensus.simulation.embedded import physics


def run(text: str, **given: Any) -> dict[str, Any]:
    """Run an example and return its namespace."""
    names = dict(given)
    exec(compile(text, 'example', 'exec'), names)
    return names


def test_documented_delivery_mission_completes_on_any_robot(repository: Path) -> None:
    code = examples(repository / 'docs' / 'missions.md', 'python')[0]
    order = {'shelf': 'B4', 'item': '7', 'dock': '2'}
    play = Play(run(code)['deliver'], order, crash=True)
    play.settle()
    while play.open:
        play.happen()
        play.settle()
    assert play.effects == [('drive', {'to': 'B4'}), ('grip', '7'), ('drive', {'to': '2'})]
    play.signal('taken')
    assert isinstance(play.history[-1].event, MissionCompleted)


def test_documented_in_process_swarm_example_runs(
    repository: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    shutil.copy(repository / 'config' / 'three_robots.yaml', 'swarm.yaml')
    code = examples(repository / 'docs' / 'simulation.md', 'python')[0]
    names = run(''.join(line for line in code.splitlines(True) if 'swarm.put' not in line))
    assert names['swarm'].world.now_ns >= 10_000_000_000


@pytest.mark.skipif(bool(physics.missing()), reason=physics.missing() or 'MuJoCo is there')
def test_documented_embedded_simulation_example_moves_a_robot(repository: Path) -> None:
    names = run(examples(repository / 'docs' / 'simulation.md', 'python')[1])
    x, y = names['physics'].pose('robot_1')[:2]
    start = names['arena'].starts['robot_1']
    assert (x, y) != tuple(start[:2])
