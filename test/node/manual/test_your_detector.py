"""Follows docs/your-detector.md verbatim, from a detector to a map on three robots."""

from __future__ import annotations

from pathlib import Path
import shlex
import subprocess
import sys

from PIL import Image
import pytest
from swarm_testing.manual import examples
from swarm_testing.processes import ProcessGroup

from swarm_consensus.simulation.embedded.arena import Arena, Thing
from swarm_consensus.simulation.embedded.physics import Physics, missing

pytestmark = pytest.mark.skipif(bool(missing()), reason=missing() or 'MuJoCo is there')

COMMAND = [sys.executable, '-m', 'swarm_consensus.cli.main']


def take_picture(path: Path) -> None:
    """Write an image of a ball, standing for a user's sample image."""
    ball = Thing('ball', 2.0, 0.0, 0.0, (0.8, 0.2, 0.1))
    with Physics(Arena((), (ball,), {'camera': (0.0, 0.0, 0.0)}), (320, 240)) as physics:
        Image.fromarray(physics.look('camera')).save(path)


@pytest.mark.soak
def test_detector_guide_leads_to_an_object_map_on_three_robots(
    repository: Path, processes: ProcessGroup, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    page = repository / 'docs' / 'your-detector.md'
    whole, network = examples(page, 'yaml')
    (program,) = examples(page, 'python')
    (tmp_path / 'swarm.yaml').write_text(whole)
    (tmp_path / 'things.py').write_text(program)
    take_picture(tmp_path / 'view.png')
    monkeypatch.chdir(tmp_path)
    lines = '\n'.join(examples(page, 'sh')).splitlines()
    check, look, sim, keys, check_robot = (
        [*COMMAND, *shlex.split(line)[1:]] for line in lines if line.startswith('swarm ')
    )
    assert processes.start(check).wait() == 0
    seen = subprocess.run(look, check=True, capture_output=True, text=True).stdout
    assert 'sees' in seen and ' ball, pixels ' in seen
    swarm = processes.start(sim, 'swarm sim')
    assert '3 of 3 robots' in swarm.wait_for_output('ready after')
    things = processes.start([sys.executable, 'things.py'], 'things')
    for robot in ('robot_1', 'robot_2', 'robot_3'):
        things.wait_for_output(f'{robot}: ')
    swarm.interrupt()
    (tmp_path / 'swarm.yaml').write_text(whole + network)
    assert processes.start(keys).wait() == 0
    checked = processes.start(check_robot)
    assert checked.wait() == 0 and 'is closed' in checked.output
