"""The demo of the blind corner: its verdict, its flags, and drives in MuJoCo."""

import subprocess

from PIL import Image
import pytest
from swarm_testing.readme import readme_command, recipe

from swarm_consensus.cli._sim import corner
from swarm_consensus.cli.main import main
from swarm_consensus.examples.demo.corner import embedded
from swarm_consensus.examples.demo.corner.scene import (
    LANE_Y_M,
    CornerRun,
    CornerSample,
    CornerScene,
    arena_of,
)
from swarm_consensus.examples.demo.corner.verdict import SLOW_MPS_MAX, first_sight, judge
from swarm_consensus.simulation.embedded.physics import missing

GOOD = {
    CornerScene.OBSTACLE: (0.2, 'present'),
    CornerScene.ALONE: (0.2, ''),
    CornerScene.FREE: (0.6, 'absent'),
    CornerScene.NO_RULE: (0.6, ''),
}


def steady_run(scene, speed_mps, answer, end_m=10):
    places = [n / 2 for n in range(2, 2 * end_m)]
    samples = [CornerSample(x / speed_mps, (x, LANE_Y_M), speed_mps, answer) for x in places]
    return CornerRun(scene, arena_of(scene, 1), tuple(samples))


@pytest.mark.parametrize(
    ('changes', 'fault'),
    [
        ({}, ''),
        ({CornerScene.OBSTACLE: (0.3, 'present')}, 'not slow'),
        ({CornerScene.OBSTACLE: (0.2, '')}, 'did not know'),
        ({CornerScene.ALONE: (0.6, '')}, 'not slow'),
        ({CornerScene.FREE: (0.5, 'absent')}, 'more than 1.1 times'),
        ({CornerScene.FREE: (0.6, 'absent', 7)}, 'did not arrive'),
    ],
)
def test_verdict_finds_each_planted_fault(changes, fault):
    _, faults = judge({scene: steady_run(scene, *x) for scene, x in (GOOD | changes).items()})
    assert [fault in each for each in faults] == ([True] if fault else [])


def test_command_reports_the_drives_and_draws_three_side_by_side(tmp_path, monkeypatch, capsys):
    def fast_run(scene, seed):
        return steady_run(scene, 5.0, GOOD[scene][1])

    monkeypatch.setattr(embedded, 'drive', fast_run)
    monkeypatch.setattr(corner, 'missing', lambda: '')
    _, *words = recipe(readme_command('make demo-corner'))
    assert main([*words, '--animation', str(tmp_path / 'corner.gif')]) == 1
    assert 'FAULT: no other robot: the robot was not slow' in capsys.readouterr().out
    with Image.open(tmp_path / 'corner.gif') as gif:
        assert gif.n_frames > 5 and gif.width > 3 * gif.height


@pytest.mark.parametrize('words', [['--robots', '3'], ['--shift'], ['swarm.yaml']])
def test_flags_of_other_modes_are_refused(words, capsys):
    assert main(['sim', '--corner', *words]) == 2
    assert '--corner' in capsys.readouterr().err


@pytest.mark.slow
@pytest.mark.skipif(bool(missing()), reason=missing() or 'MuJoCo is there')
def test_robot_is_slow_before_it_can_see_the_obstacle():
    run = embedded.drive(CornerScene.OBSTACLE, seed=1)
    seen = first_sight(run, run.arena)
    assert seen.answer == 'present' and 0.15 < seen.speed_mps < SLOW_MPS_MAX
    assert max(each.speed_mps for each in run.samples) > 0.55


@pytest.mark.soak
@pytest.mark.parametrize('seed', range(1, 21))
def test_demo_has_no_fault(seed):
    command = [*recipe(readme_command('make demo-corner')), '--seed', str(seed)]
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode == 0 and 'times as long' in done.stdout, done.stdout + done.stderr
