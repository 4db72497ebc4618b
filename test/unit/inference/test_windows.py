"""Windows of a topic's fields reach the model whole and at its rate, or not at all."""

import math
from random import Random

import numpy as np
import pytest
from sensor_msgs.msg import Imu

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.fields.windows import SampleWindow
from swarm_consensus.inference.preprocess import TensorPreprocessor
from swarm_consensus.inference.spec import spec_from

FIELDS = ['linear_acceleration.z', 'angular_velocity.x']


def play(window, times_s, invalid=()):
    """Return the windows, whose samples hold their time, and the problems that were reported."""
    windows = []
    problems = set()
    for time_s in times_s:
        message = Imu()
        message.linear_acceleration.z = math.nan if time_s in invalid else float(time_s)
        windows.append(window.add(message, round((1 + time_s) * SECOND)))
        problems.add(window.problem.partition(':')[0])
    return [each[:, 0] for each in windows if each is not None], problems - {''}


def two_seconds():
    return SampleWindow(FIELDS, 2.0, 100)


def test_steady_topic_with_jitter_gives_overlapping_windows():
    random = Random(1)
    windows, problems = play(two_seconds(), [n / 50 + random.uniform(0, 0.015) for n in range(500)])
    assert not problems and 28 <= len(windows) <= 33
    assert all(len(each) == 100 and (np.diff(each) > 0).all() for each in windows)


@pytest.mark.parametrize('is_invalid', [False, True])
def test_no_window_spans_a_gap(is_invalid):
    times_s = [n / 50 for n in range(500)]
    gap = times_s[200:205]
    window = two_seconds()
    windows, problems = play(window, [x for x in times_s if is_invalid or x not in gap], gap)
    assert 'the samples have a gap' in problems and not window.problem
    assert all(np.diff(each).max() < 0.03 for each in windows) and windows[-1][0] > 5


@pytest.mark.parametrize('rate_hz', [1, 25, 44, 56, 200, math.inf])
def test_wrong_rate_gives_no_window(rate_hz):
    windows, problems = play(two_seconds(), [n / rate_hz for n in range(300)])
    assert not windows and problems == {'the samples have the wrong rate'}


def test_two_publishers_give_no_window():
    windows, problems = play(two_seconds(), [n / 50 + n % 2 for n in range(300)])
    assert not windows and problems == {'the stamps go back'}


@pytest.mark.parametrize(
    ('shape', 'expected'),
    [
        ((1, 3, 2), [0, 1, 2, 3, 4, 5]),
        ((1, 2, 3), [0, 2, 4, 1, 3, 5]),
        ((1, 6), [0, 1, 2, 3, 4, 5]),
    ],
)
def test_shape_of_the_model_gives_the_order_of_the_axes(shape, expected):
    spec = spec_from({'input': 'tensor', 'model': '', 'labels': ['a', 'b'], 'fields': FIELDS})
    preprocessor = TensorPreprocessor(spec, shape, np.dtype(np.float32))
    preprocessor.write(np.arange(6, dtype=np.float32))
    assert preprocessor.buffer.ravel().tolist() == expected
    with pytest.raises(ModelError, match=r'a window needs \[samples, 2\]'):
        TensorPreprocessor(spec, (1, 100, 6), np.dtype(np.float32))
