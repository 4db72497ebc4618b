"""The world, the score and the animation of the formation demo, and its page in the manual."""

from __future__ import annotations

import math
from pathlib import Path
from statistics import fmean, stdev
from typing import Any

from PIL import Image
import pytest
from swarm_testing.manual import examples

from swarm_consensus.cli.main import main
from swarm_consensus.core.base.values import replace
from swarm_consensus.examples import formation
from swarm_consensus.examples.demo.formation.animation import FRAMES_MAX, save_animation
from swarm_consensus.examples.demo.formation.run import SWARM_YAML
from swarm_consensus.examples.demo.formation.score import score
from swarm_consensus.examples.demo.formation.world import (
    BROKEN_OFFSET,
    ROBOTS,
    FormationSnapshot,
    FormationWorld,
    place_of,
)

KILLED = 'robot_2'


def snapshot(time_s: float) -> FormationSnapshot:
    """Return a time of a good run: the leader is killed at 4 s, and stays where it was."""
    target = (0.3 * time_s, 0.0)
    killed = KILLED if time_s >= 4 else ''
    positions = {robot: place_of(robot, target) for robot in ROBOTS}
    positions[KILLED] = place_of(KILLED, (0.3 * min(time_s, 4), 0.0))
    return FormationSnapshot(
        time_s=time_s,
        target=target,
        positions=positions,
        moving=frozenset(robot for robot in ROBOTS if robot != KILLED or time_s < 4.5),
        sightings=dict.fromkeys(ROBOTS, target),
        answers={robot: (target[0], 0.25) for robot in ROBOTS if robot != killed},
        # The old leader's last revision arrives during the election.
        revision=1 + (time_s >= 4.5) + (time_s >= 6),
        leader=KILLED if time_s < 4 else '' if time_s < 5 else 'robot_3',
        broken='robot_1' if time_s >= 2 else '',
        killed=killed,
    )


def run_with(*times_s: float, **changes: Any) -> list[FormationSnapshot]:
    """Return a good run of 10 s, with changes at some times."""
    run = [snapshot(step / 2) for step in range(21)]
    return [replace(now, **changes) if now.time_s in times_s else now for now in run]


def test_user_code_has_under_100_lines() -> None:
    assert len(Path(formation.__file__).read_text().splitlines()) < 100


def test_manual_shows_the_yaml_that_runs(repository: Path) -> None:
    shown = examples(repository / 'docs' / 'numbers.md', 'yaml')[-1]
    assert shown.strip() == SWARM_YAML.strip()


def test_sensors_have_the_claimed_noise_and_only_the_broken_one_is_off() -> None:
    world = FormationWorld(seed=1)
    world.broken = 'robot_1'
    for robot, offset in (('robot_1', BROKEN_OFFSET), ('robot_2', (0.0, 0.0))):
        sightings = [world.sighting(robot) for _ in range(500)]
        for axis, values in enumerate(zip(*sightings, strict=True)):
            assert fmean(values) == pytest.approx(world.target[axis] + offset[axis], abs=0.01)
            assert stdev(values) == pytest.approx(formation.DEVIATION_M, rel=0.15)


def test_base_keeps_its_velocity_and_target_has_its_speed() -> None:
    world = FormationWorld(seed=1)
    target = world.target
    x, y = world.positions['robot_1']
    world.velocities = {'robot_1': (1.0, -0.5), 'robot_2': (0.0, 0.0)}
    world.advance(1.0, 0.1)
    world.advance(1.0, 0.1)
    assert world.positions['robot_1'] == pytest.approx((x + 2, y - 1))
    assert world.moving == {'robot_1'}
    assert math.dist(world.target, target) == pytest.approx(0.2, abs=0.001)


def test_summary_of_a_good_run() -> None:
    result = score(run_with())
    assert result.faults == []
    assert result.lines == [
        'error of the agreed position: mean 0.25 m, max 0.25 m',
        'formation error of the live robots: mean 0.00 m, max 0.00 m (limit 1 m)',
        'longest time without an answer: 0.0 s',
        'broken sensor: robot_1, off by 1.28 m (the noise of each sensor is 0.05 m)',
        'killed leader: robot_2; it stood still after 0.5 s',
        '  a new leader: after 1.0 s',
        '  the next revision of the answer: after 2.0 s',
        '  longest time without an answer: 0.0 s',
    ]


@pytest.mark.parametrize(
    ('times_s', 'overall', 'after_kill'),
    [((1, 1.5), '1.5 s', '0.0 s'), ((5, 7), '1.0 s', '1.0 s'), ((9.5, 10), '1.0 s', '1.0 s')],
)
def test_time_without_an_answer_counts_a_single_robot(
    times_s: tuple[float, ...], overall: str, after_kill: str
) -> None:
    answers = dict.fromkeys(ROBOTS[:-1], (0.0, 0.0))
    lines = score(run_with(*times_s, answers=answers)).lines
    gaps = [line.rpartition(': ')[2] for line in lines if 'without an answer' in line]
    assert gaps == [overall, after_kill]


def test_one_moment_out_of_place_is_a_fault() -> None:
    faults = score(run_with(3, target=(0.9, 1.1))).faults
    assert faults == ['the formation did not hold: a robot was 1.10 m from its place']


def test_robot_that_drives_without_its_node_is_a_fault() -> None:
    result = score(run_with(10, moving=frozenset(ROBOTS)))
    assert result.faults == ['robot_2 still drove 2 s after its node was killed']
    assert 'killed leader: robot_2; it stood still not before the end' in result.lines


def test_run_without_a_kill_is_a_fault() -> None:
    assert score(run_with()[:8]).faults == ['there was no leader to kill']


def test_animation_of_a_long_run_has_a_bounded_number_of_frames(tmp_path: Path) -> None:
    save_animation([snapshot(step / 30) for step in range(FRAMES_MAX + 1)], tmp_path / 'run.gif')
    with Image.open(tmp_path / 'run.gif') as gif:
        assert FRAMES_MAX // 2 <= gif.n_frames <= FRAMES_MAX


@pytest.mark.parametrize(
    ('option', 'given'),
    [('--seconds', '7'), ('--seconds', 'nan'), ('--speed', '-1'), ('--speed', 'inf')],
)
def test_invalid_option_is_refused(
    option: str, given: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(['demo-formation', option, given]) == 2
    assert f'{option} must be between' in capsys.readouterr().err
