"""The trial of a detector in a real child process."""

import re
import signal
import subprocess

import pytest
from rclpy.serialization import serialize_message
from sensor_msgs.msg import Image
from swarm_testing.onnx_models import mean_colour_model, with_ballast

from swarm_consensus.inference.node.trial_process import TrialRequest, run_trial
from swarm_consensus.inference.settings import INFERENCE_PARAMETERS


@pytest.fixture
def detector(repository):
    return repository / 'models' / 'object_detector.onnx'


def trial(running, new, is_wanted=lambda: True, **settings):
    values = {each.name: each.default for each in INFERENCE_PARAMETERS}
    values |= {'task': 'detection', 'model': str(running), **settings}
    image = Image(height=60, width=80, step=80, encoding='mono8', data=bytes([128]) * 4800)
    request = TrialRequest(
        values | {'model': str(new)}, values, values, [serialize_message(image)], 60.0
    )
    return run_trial(request, is_wanted)


def test_detector_is_measured_on_live_images(detector, tmp_path):
    result = trial(detector, with_ballast(detector, tmp_path / 'new.onnx', size=25_000_000))
    assert result.accepted and 'agrees on 1 of 1 live images' in result.text
    assert int(re.search(r'(\d+) MB', result.text)[1]) >= 24


def test_classifier_and_truncated_file_cannot_replace_a_detector(detector, tmp_path):
    result = trial(detector, mean_colour_model(tmp_path / 'new.onnx', [1, 3, 64, 64]))
    assert not result.accepted and 'output' in result.text
    (tmp_path / 'cut.onnx').write_bytes(detector.read_bytes()[:500_000])
    assert 'truncated' in trial(detector, tmp_path / 'cut.onnx').text


def test_hang_and_crash_end_only_the_trial(detector, tmp_path, monkeypatch):
    endless = with_ballast(detector, tmp_path / 'new.onnx', loops=2**62)
    assert 'hangs' in trial(detector, endless, trial_timeout=3.0).text

    class Crashing(subprocess.Popen):
        def __enter__(self):
            self.send_signal(signal.SIGKILL)
            return self

    monkeypatch.setattr(subprocess, 'Popen', Crashing)
    assert 'crashed the runtime' in trial(detector, endless).text
