"""The real OpenVINO provider, in an environment with onnxruntime-openvino."""

from __future__ import annotations

import json
from pathlib import Path
import platform

import numpy as np
import pytest
from swarm_testing.onnx_models import linear_model
from swarm_testing.scratch_environment import run, scratch_python

pytestmark = [
    pytest.mark.slow,
    pytest.mark.network,
    pytest.mark.skipif(platform.machine() != 'x86_64', reason='OpenVINO has wheels for x86 only'),
]

OPENVINO, CPU = 'OpenVINOExecutionProvider', 'CPUExecutionProvider'
WEIGHTS = np.random.default_rng(0).normal(size=(12, 3)).astype(np.float32)
PROGRAM = """
import json, sys
sys.path.insert(0, sys.argv[1])
from swarm_consensus.inference.model import LoadedModel
from swarm_consensus.inference.spec import spec_from
model = LoadedModel(spec_from(json.loads(sys.argv[2])))
model.preprocessor.buffer[...] = 1
print(json.dumps([model.info.providers[0], model.info.fallback, model.run().tolist()]))
"""


@pytest.fixture(scope='module')
def python(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Create an environment on Python 3.12 or 3.11, since OpenVINO has no wheel for 3.14."""
    script = Path(__file__).parents[2] / 'build_support' / 'find_python.sh'
    base = run('env', 'PYTHON=', 'SWARM_CONSENSUS_ROS=jazzy', 'sh', script).strip()
    directory = tmp_path_factory.mktemp('openvino')
    packages = ('onnxruntime-openvino', 'msgspec', 'pillow', 'pyyaml')
    return scratch_python(directory, *packages, base=base)


@pytest.mark.parametrize(
    ('option', 'provider', 'reason'),
    [
        ('device_type=CPU', OPENVINO, ''),
        ('device_type=GPU.9', CPU, ''),
        ('devicetype=CPU', CPU, ': Invalid OpenVINO EP option: devicetype'),
    ],
)
def test_openvino_options_are_applied_or_cause_a_reported_fallback(
    python, repository, tmp_path, option, provider, reason
):
    """A missing device and a misspelled option both cause a reported fallback."""
    values = {
        'input': 'tensor',
        'model': str(linear_model(tmp_path / 'm.onnx', [1, 12], WEIGHTS)),
        'labels': ['a', 'b', 'c'],
        'providers': [OPENVINO, CPU],
        'provider_options': [f'openvino.{option}'],
    }
    output = run(python, '-c', PROGRAM, repository, json.dumps(values))
    running, fallback, answer = json.loads(output.splitlines()[-1])
    assert running == provider
    if provider == CPU:
        assert fallback.startswith(f'running on {CPU}: {OPENVINO} did not start{reason}')
    else:
        assert fallback == ''
    # OpenVINO computes in bfloat16 on processors that support it.
    np.testing.assert_allclose(answer, WEIGHTS.sum(axis=0), atol=0.05)


def test_requirements_do_not_replace_onnxruntime_openvino(python, repository):
    lines = run(python, repository / 'build_support' / 'requirements.py', 'runtime').splitlines()
    assert [line.split()[0] for line in lines if 'onnxruntime' in line] == ['onnxruntime-openvino']
