"""The shift demo, and its checks against planted faults."""

from __future__ import annotations

from pathlib import Path

from PIL import Image
import pytest
from swarm_testing.manual import ROOT
from swarm_testing.readme import readme_command, recipe

from swarm_consensus.cli.main import main
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.examples.demo.shift import comparison
from swarm_consensus.examples.demo.shift.animation import ShiftAnimation
from swarm_consensus.examples.demo.shift.monitor import IDLE_S
from swarm_consensus.examples.demo.shift.run import FAULT_S, RECOVERY_S, UnattendedShift
from swarm_consensus.simulation.robot_settings import resized

WORLDS = Path(__file__).parents[2] / 'worlds'
FILE = WORLDS / 'shift/swarm.yaml'
SHORT_SHIFT_S = 320


@pytest.fixture(autouse=True)
def _own_cache(tmp_path, monkeypatch):
    monkeypatch.setenv('XDG_CACHE_HOME', str(tmp_path))


@pytest.mark.slow
def test_demo_passes_its_first_minute_with_a_killed_leader(tmp_path, capsys, monkeypatch):
    monkeypatch.setattr(comparison, 'FAULTS', comparison.FAULTS[:1])
    gif = tmp_path / 'shift.gif'
    monkeypatch.chdir(ROOT)
    _, *arguments = recipe(readme_command('make demo-shift'))
    code = main([*arguments, '--seconds', '60', '--animation', str(gif)])
    text = capsys.readouterr().out
    assert code == 0, text
    assert '10 robots' in text and 'is killed' in text
    table = {line[:34].strip(): line[34:].split() for line in text.splitlines()}
    assert min(map(int, table['tasks done'])) > 0
    with Image.open(gif) as image:
        assert image.n_frames > 10


@pytest.mark.slow
@pytest.mark.soak
def test_demo_passes_with_its_ten_robots_and_three_faults(tmp_path, capsys, monkeypatch):
    """`make demo-shift` in five minutes: each fault follows as soon as the one before has ended."""
    times_s = (20, 20 + FAULT_S + 5, 20 + 2 * FAULT_S + 12)
    faults = [
        (time_s / SHORT_SHIFT_S, fault)
        for time_s, (_, fault) in zip(times_s, comparison.FAULTS, strict=True)
    ]
    monkeypatch.setattr(comparison, 'FAULTS', faults)
    results, result_of = [], UnattendedShift.result

    def record_result(shift):
        results.append(result_of(shift))
        return results[-1]

    monkeypatch.setattr(UnattendedShift, 'result', record_result)
    gif = tmp_path / 'shift.gif'
    monkeypatch.chdir(ROOT)
    _, *arguments = recipe(readme_command('make demo-shift'))
    code = main([*arguments, '--seconds', str(SHORT_SHIFT_S), '--animation', str(gif)])
    text = capsys.readouterr().out
    assert code == 0, text
    assert '10 robots' in text
    # Findings are sampled every 5 s, and only count once the last fault no longer explains them.
    last_fault_s, _ = results[0].events[-1]
    assert last_fault_s + FAULT_S + RECOVERY_S + 5 <= SHORT_SHIFT_S, results[0].events
    assert all(each in text for each in ('is killed', 'is split', 'dies in an aisle')), text
    table = {line[:34].strip(): line[34:].split() for line in text.splitlines()}
    assert min(map(int, table['tasks done'])) > 3
    assert table['occurrences begun'] == ['2', 'of', '2'] * 2
    assert table['findings that no fault explains'][0] == '0'
    assert all(each.endswith('%') for each in table['other robots on the way'])
    with Image.open(gif) as image:
        assert image.n_frames > 100


def test_checks_find_an_empty_battery_an_idle_robot_in_an_aisle_and_a_finding():
    file = resized(load_swarm(FILE), 1)
    file = file.with_sections(simulation={'starts': [8.0, 4.2, 0.0], 'battery_start': 0.0})
    shift = UnattendedShift(file, [])
    shift.swarm.run(IDLE_S + 1)
    result = shift.result()
    assert (result.done, result.empty, result.idle_in_passage) == (0, 1, 1)
    assert 'worker-paused' in result.calls


def test_animation_labels_a_robot_that_waits_for_a_charger():
    file = resized(load_swarm(FILE.with_name('doors.yaml')), 3)
    shift = UnattendedShift(file.with_sections(simulation={'battery_start': 0.3}), [])
    shift.swarm.run(25)
    animation = ShiftAnimation(shift)
    labels = sorted(animation._state(*each) for each in shift.fleet.robots.items())
    assert labels == ['charges', 'charges', 'waits for a charger']


def test_application_has_under_40_lines():
    assert len(FILE.with_name('depot.py').read_text().splitlines()) < 40


@pytest.mark.parametrize(
    ('arguments', 'error'),
    [
        ([], 'name it'),
        ([str(FILE), '--ros'], '--ros cannot be combined with --shift'),
        ([str(WORLDS / 'warehouse/swarm.yaml')], 'needs `schedules`'),
    ],
)
def test_invalid_shift_is_refused(arguments, error, capsys):
    assert main(['sim', '--shift', *arguments]) == 2
    assert error in capsys.readouterr().err
