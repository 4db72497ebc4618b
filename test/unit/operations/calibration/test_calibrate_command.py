"""`swarm calibrate` takes each kind of data to the lines of swarm.yaml."""

from pathlib import Path

import numpy as np
from PIL import Image
import pytest
from rclpy.serialization import serialize_message
from swarm_testing.calibration import LABELS, SWARM, gaussian_examples, target_in
from swarm_testing.onnx_models import linear_model
from swarm_testing.readme import readme_command

from swarm_consensus.cli._support.recorded_beliefs import BELIEF_TYPE
from swarm_consensus.cli.main import main
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.msg import Belief
from swarm_consensus.views.live.bag import Bag

FILE = Path('swarm.yaml')
EXAMPLES = gaussian_examples(90, signal=1.5)


@pytest.fixture(autouse=True)
def directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    FILE.write_text(SWARM)


def calibrate(arguments):
    _, verb = readme_command('swarm calibrate')
    return main([verb, str(FILE), *arguments.split()])


def with_model_keys(*keys):
    return SWARM.replace('subjects', ''.join(f'    {key}\n' for key in keys) + 'subjects')


@pytest.mark.slow
@pytest.mark.parametrize(
    ('key', 'is_wrong'), [('color: rgb', False), ('color: bgr', True), ('mean: [2, 0, 0]', True)]
)
def test_images_are_cropped_and_wrong_preprocessing_is_corrected(key, is_wrong, capsys):
    FILE.write_text(with_model_keys(key))
    linear_model(Path('model.onnx'), [1, 3, 1, 1], 10 * np.eye(3))
    for index, label in enumerate(LABELS):
        Path('photos', label).mkdir(parents=True)
        for number in range(20):
            color = [number] * 3
            color[index] = 200
            Image.new('RGB', (8, 6), tuple(color)).save(f'photos/{label}/{number}.png')
    Path('photos/red/broken.jpg').write_bytes(b'')
    assert calibrate('photos --right 90% --write') == 0
    output = capsys.readouterr().out.replace('\n', ' ')
    assert ('WRONG PRE-PROCESSING' in output) == is_wrong
    assert (key in FILE.read_text()) != is_wrong
    assert 'made by cropping' in output
    assert 'broken.jpg' in output
    assert 'confidence: 0.5  # the threshold' in FILE.read_text()
    assert Path('calibration.png').read_bytes().startswith(b'\x89PNG')


def record(target):
    """Write the beliefs of EXAMPLES as a recording with its two kinds of truth, and as a table."""
    (entry,) = target.classifiers
    beliefs = entry.rule(entry.temperature).from_logits(EXAMPLES.logits)
    tables = {
        'things.csv': ['thing,label'],
        'periods.csv': ['start,end,label'],
        'beliefs.csv': ['thing,robot,label,red,green,blue'],
    }
    bag = Bag(Path('run.mcap'))
    bag.write('/start', 'std_msgs/msg/String', b'', 0)
    for number, (views, truth) in enumerate(zip(beliefs, EXAMPLES.truth, strict=True), 100):
        tables['things.csv'].append(f'{number},{LABELS[truth]}')
        tables['periods.csv'].append(f'{number},{number + 1},{LABELS[truth]}')
        for robot, view in zip(target.robots, views, strict=True):
            cells = [number, robot, LABELS[truth], *np.exp(view)]
            tables['beliefs.csv'].append(','.join(map(str, cells)))
            # The second belief is neither the first nor in the middle, so it must not count.
            for offset_s, row in ((0.5, view), (0.9, view[::-1])):
                message = Belief(robot=robot, subject=f'thing/{number}', labels=list(LABELS))
                message.log_likelihood = row.tolist()
                time_ns = int((number + offset_s) * SECOND)
                bag.write(f'/{robot}/belief', BELIEF_TYPE, serialize_message(message), time_ns)
    bag.close()
    for name, rows in tables.items():
        Path(name).write_text('\n'.join(rows))


@pytest.mark.slow
def test_recorded_beliefs_give_the_same_result_as_their_logits(capsys):
    FILE.write_text(with_model_keys('temperature: 3', 'prior: [1, 2, 3]'))
    record(target_in(FILE.read_text()))
    logits = EXAMPLES.logits[..., ::-1]
    np.savez('run.npz', logits=logits, truth=2 - EXAMPLES.truth, labels=LABELS[::-1])
    assert calibrate('run.npz') == 0
    expected = capsys.readouterr().out
    for data in ('beliefs.csv', 'run.mcap --truth things.csv', 'run.mcap --truth periods.csv'):
        assert calibrate(f'{data} --recorded-temperature 3') == 0
        assert capsys.readouterr().out == expected, data
    assert calibrate('beliefs.csv') == 2
    assert '--recorded-temperature 3.0' in capsys.readouterr().err


def test_label_without_an_example_is_named_and_left_out_of_the_guarantee(capsys):
    examples = gaussian_examples(300)
    kept = examples.subset(examples.truth != LABELS.index('blue'))
    np.savez('all.npz', logits=examples.logits, truth=examples.truth)
    np.savez('kept.npz', logits=kept.logits, truth=kept.truth)
    assert calibrate('all.npz --right 80%') == 0
    assert 'blue' not in capsys.readouterr().out
    assert calibrate('kept.npz --right 80%') == 0
    output = capsys.readouterr().out.replace('\n', ' ')
    assert 'No held-out example: blue.' in output
    assert 'things like these, but not at those with the label blue.' in output


def test_nothing_is_written_without_the_wanted_guarantee():
    np.savez('run.npz', logits=EXAMPLES.logits, truth=EXAMPLES.truth)
    assert calibrate('run.npz --right 99% --write') == 1
    assert FILE.read_text() == SWARM


@pytest.mark.parametrize(
    ('arguments', 'message'),
    [
        ('missing', 'no such file'),
        ('.', 'has no labelled images'),
        ('. --subject other', 'must be one of: thing'),
        ('. --plot swarm.yaml', 'must be a .png file'),
        ('bad.npz', 'not a valid .npz file'),
        ('bad.mcap', 'needs --truth'),
        ('bad.mcap --truth bad.csv', 'damaged or not a ROS 2 recording'),
        ('bad.csv', 'bad.csv:2: the numbers must be probabilities'),
    ],
)
def test_invalid_input_is_explained(arguments, message, capsys):
    for name in ('bad.npz', 'bad.mcap', 'bad.csv'):
        Path(name).write_text('thing,robot,label,red,green,blue\n1,robot_1,red,1,1,1\n')
    assert calibrate(arguments) == 2
    assert message in capsys.readouterr().err
