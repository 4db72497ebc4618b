"""`swarm init`, `swarm check` and `swarm calibrate` for numbers, on recordings."""

import math
from random import Random
import re

from geometry_msgs.msg import PointStamped, TransformStamped
import pytest
from sensor_msgs.msg import Range, Temperature
from swarm_testing.commands import swarm
from swarm_testing.onnx_models import mean_colour_model
from swarm_testing.sensor_files import write_bag
from tf2_msgs.msg import TFMessage

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.settings.swarm_file import load_swarm

START_NS = 1_700_000_000 * SECOND
SECONDS = 120


def air(time_s):
    return 20 + 0.1 * math.sin(time_s / 40)


def thermometers(path, late_bias=0.0):
    """Three sensors with errors of 0.5, half of whose variance is common, and a reference."""
    random = Random(1)
    messages = []
    for step in range(5 * SECONDS):
        time_ns = START_NS + step * SECOND // 5
        truth = air(step / 5)
        common = random.gauss(0, 0.354) + late_bias * (step > 2.5 * SECONDS)
        messages.append(('/reference', time_ns, Temperature(temperature=truth)))
        for robot in (1, 2, 3):
            reading = Temperature(temperature=truth + common + random.gauss(0, 0.354))
            messages.append((f'/robot_{robot}/air', time_ns, reading))
    return str(write_bag(path, messages))


@pytest.fixture
def file(tmp_path):
    options = '--numbers celsius --tolerance 2 --topic air --subject air'
    code, _, errors = swarm('init', str(tmp_path), *options.split())
    assert not code, errors
    return str(tmp_path / 'swarm.yaml')


def test_calibration_finds_the_deviation_and_the_correlation(file, tmp_path):
    bag = thermometers(tmp_path / 'bag')
    code, output, errors = swarm('check', file, '--recording', bag)
    assert not code and 'air gives no evidence: the error of celsius is unknown' in errors

    code, output, errors = swarm('calibrate', file, bag, '--topic', 'reference', '--write')
    assert not code, errors
    written = load_swarm(file)
    assert written.robots[0].measurements[0].parameters['deviation'] == [
        pytest.approx(0.5, abs=0.08)
    ]
    assert written.subjects['air']['correlation'] == pytest.approx(0.5, abs=0.1)
    assert 90 < float(re.search(r'interval holds it at ([\d.]+)%', output)[1])
    assert 'reads air as sensor_msgs/msg/Temperature' in swarm('check', file, '--recording', bag)[1]


def test_fit_that_fails_on_the_second_half_is_not_written(file, tmp_path):
    bag = thermometers(tmp_path / 'bag', late_bias=1.5)
    table = tmp_path / 'truth.csv'
    rows = (f'{START_NS // SECOND + second};{air(second)}' for second in range(SECONDS))
    table.write_text('\n'.join(['Time;Celsius', *rows]))
    before = load_swarm(file)
    code, output, _ = swarm('calibrate', file, bag, '--truth', str(table), '--write')
    assert code == 1 and 'was not changed' in output and load_swarm(file) == before

    table.write_text('time,celsius\n5000,20\n5001,20')
    for options, cause in (
        (['--truth', str(table)], 'the same clock?'),
        (['--topic', 'other'], '/other gives no numbers'),
        ([], 'numbers need one reference'),
    ):
        code, _, errors = swarm('calibrate', file, bag, *options)
        assert code == 2 and cause in errors


def test_check_reports_wrong_types_fields_and_frames_in_a_recording(tmp_path):
    mount = TransformStamped(child_frame_id='camera')
    mount.header.frame_id = 'map'
    point = PointStamped()
    point.header.frame_id = 'camera'
    topics = {
        '/a/range': Range(range=1.0),
        '/a/point': point,
        '/tf_static': TFMessage(transforms=[mount]),
    }
    bag = write_bag(tmp_path / 'bag', [(topic, START_NS, x) for topic, x in topics.items()])
    file = tmp_path / 'swarm.yaml'
    file.write_text("""
swarm: site
robots: [a]
measurements:
  - {subject: place, topic: point, deviation: 1}
  - {subject: other, topic: range, deviation: 1}
  - {subject: typo, topic: range, fields: rang, deviation: 1}
  - {subject: door, topic: range, accuracy: 0.9}
  - {subject: absent, topic: sonar}
subjects:
  place: {numbers: [x, y], tolerance: 1}
  other: {numbers: [x, y], tolerance: 1}
  typo: {numbers: [x], tolerance: 1}
  absent: {numbers: [x], tolerance: 1}
  door: {labels: [open, closed]}
""")
    code, output, errors = swarm('check', str(file), '--recording', str(bag))
    assert code == 2 and 'reads point as geometry_msgs/msg/PointStamped' in output
    for cause in ('has one number', 'did you mean "range"', 'no field data', 'sonar is not in bag'):
        assert cause in errors


def test_init_writes_a_regression(tmp_path):
    model = mean_colour_model(tmp_path / 'colour.onnx', [1, 3, 8, 8])
    options = f'{tmp_path} --model {model} --normalisation unit --numbers r,g,b --tolerance 1'
    assert '--numbers needs --deviation' in swarm('init', *options.split())[2]
    code, _, errors = swarm('init', *options.split(), '--deviation', '0.1,0.2,0.3')
    assert not code, errors
    node = load_swarm(tmp_path / 'swarm.yaml').robots[0].inference[0].parameters
    assert (node['task'], node['deviation']) == ('regression', [0.1, 0.2, 0.3])
