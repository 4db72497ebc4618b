"""Writing into swarm.yaml changes only the calibrated values, or nothing."""

import pytest
from swarm_testing.calibration import SWARM

from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.operations.calibration.examples import CalibrationError
from swarm_consensus.operations.calibration.settings_file import write_edits
from swarm_consensus.operations.calibration.target import target_of


def written(file, text):
    file.write_bytes(text.encode())
    swarm = load_swarm(file, robots=())
    target = target_of(swarm, 'thing')
    edits = {entry.path: {'mean': [float(entry.robots[0])]} for entry in target.classifiers}
    edits['subjects', 'thing'] = {'confidence': 0.7, 'correlation': 0.5}
    write_edits(swarm, target, edits)
    return file.read_bytes().decode()


@pytest.mark.parametrize(
    'saved', [str, str.rstrip, lambda text: '\ufeff' + text.replace('\n', '\r\n')]
)
def test_comments_line_ends_and_links_stay(tmp_path, saved):
    link = tmp_path / 'swarm.yaml'
    link.symlink_to(tmp_path / 'real.yaml')
    expected = SWARM.replace('0.9', '0.7').replace('subjects', '    mean: [0.0]\nsubjects')
    assert written(link, saved(SWARM)) == saved(expected + '    correlation: 0.5\n')
    assert link.is_symlink()


@pytest.mark.parametrize(
    ('key', 'expected'), [('mean', 'mean: [0.0]'), ('std', 'mean: [0.0]\n    std:\n    - 2')]
)
def test_comment_after_a_block_list_stays(tmp_path, key, expected):
    text = SWARM.replace('subjects', f'    {key}:\n    - 2\n# next\nsubjects')
    assert f'    {expected}\n# next\n' in written(tmp_path / 'swarm.yaml', text)


def test_robot_with_its_own_model_gets_its_own_values(tmp_path):
    text = SWARM.replace('robots: 3', 'robots: [a, b, {name: c, inference: {model: c.onnx}}]')
    assert '{model: c.onnx, mean: [2.0]}' in written(tmp_path / 'swarm.yaml', text)


def test_settings_that_another_subject_shares_are_refused(tmp_path):
    text = SWARM.replace('  thing:', '  thing: &shared') + '  other: *shared\n'
    with pytest.raises(CalibrationError, match='was not changed'):
        written(tmp_path / 'swarm.yaml', text)
    assert (tmp_path / 'swarm.yaml').read_text() == text
