"""
Real models match their own libraries' results, given only their path in swarm.yaml.

The test installs PyTorch into a temporary environment (6 GB), and downloads the models by name.
SWARM_CONSENSUS_TORCH_PYTHON names an interpreter that already has `TOOLS`.
"""

from __future__ import annotations

from collections.abc import Iterator
import json
import os
from pathlib import Path
import re
import shlex
import shutil

import numpy as np
from PIL import Image
import pytest
from swarm_testing.manual import examples, shell_commands
from swarm_testing.scratch_environment import run, scratch_python

from swarm_consensus.cli.main import main
from swarm_consensus.core.settings.swarm_file import load_swarm

pytestmark = [pytest.mark.download, pytest.mark.network, pytest.mark.timeout(3600)]

# torchvision can be imported only with the torch version that it was built for.
TORCH = ('torch==2.14.1', 'torchvision==0.29.1')
TOOLS = (*TORCH, 'transformers', 'timm', 'onnx', 'onnxscript', 'scikit-image')
DETECTION = re.compile(r'sees (\S+) (.+), pixels (\d+), (\d+) to (\d+), (\d+)')
SCORE_TOLERANCE, BOX_TOLERANCE_PX = 0.03, 2.0


@pytest.fixture(scope='module')
def torch_python(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path | str]:
    tools = tmp_path_factory.mktemp('torch')
    try:
        yield os.environ.get('SWARM_CONSENSUS_TORCH_PYTHON') or scratch_python(tools, *TOOLS)
    finally:
        shutil.rmtree(tools)


@pytest.fixture(scope='module')
def exports(tmp_path_factory: pytest.TempPathFactory, repository: Path, torch_python) -> Path:
    directory = tmp_path_factory.mktemp('exports')
    run(torch_python, repository / 'test' / 'support' / 'export_hub_models.py', directory)
    return directory


def check(file: Path, photo: Path, capsys: pytest.CaptureFixture[str]) -> str:
    """Return the output of `swarm check --picture`, which must have no warning."""
    assert main(['check', str(file), '--picture', str(photo)]) == 0
    output = capsys.readouterr()
    assert 'model.onnx' not in output.err
    return output.out


def test_detr_agrees_with_transformers(exports, capsys, figure):
    file = exports / 'detr' / 'swarm.yaml'
    file.write_text('swarm: real\nrobots: 1\ninference: [{task: detection, model: model.onnx}]\n')
    errors = []
    for photo, expected in json.loads((file.parent / 'expected.json').read_text()).items():
        lines = re.findall(DETECTION, check(file, exports / photo, capsys))
        ours = [(label, float(score), np.array(box, float)) for score, label, *box in lines]
        # The expected results go below our threshold, so that each of ours has a counterpart.
        assert len(ours) >= sum(score > 0.25 + SCORE_TOLERANCE for _, score, _ in expected), photo
        size = Image.open(exports / photo).size * 2
        for label, score, box in ours:
            distance, difference, match = min(
                (np.abs(np.clip(each[2], 0, size) - box).max(), abs(each[1] - score), each)
                for each in expected
                if each[0] == label
            )
            expected.remove(match)
            assert distance <= BOX_TOLERANCE_PX and difference <= SCORE_TOLERANCE, (photo, match)
            errors.append((distance, difference))
        assert all(score <= 0.25 + SCORE_TOLERANCE for _, score, _ in expected), photo
    assert len(errors) >= 10
    distance, difference = np.max(errors, axis=0)
    figure(f'DETR: {len(errors)} boxes within {distance:.1f} px, scores within {difference:.3f}')


@pytest.mark.parametrize('model', ['timm_resnet', 'transformers_resnet'])
def test_a_classifier_agrees_with_its_library(exports, model, capsys, figure):
    file = exports / model / 'swarm.yaml'
    file.write_text(
        'swarm: real\nrobots: 1\ninference: [{subject: thing, model: model.onnx}]\n'
        'subjects:\n  thing:\n'
    )
    labels = load_swarm(file).subjects['thing']['labels']
    assert len(labels) == 1000 and labels[517] == 'crane (517)'
    differences = []
    for photo, expected in json.loads((file.parent / 'expected.json').read_text()).items():
        ours = re.findall(r'sees (\S+) (.+)', check(file, exports / photo, capsys))
        assert ours[0][1] == labels[np.argmax(expected)], photo
        differences += [abs(float(share) - expected[labels.index(label)]) for share, label in ours]
    assert max(differences) <= SCORE_TOLERANCE
    figure(f'{model}: probabilities within {max(differences):.3f}')


def test_the_export_of_getting_started_recognises_a_photograph(
    torch_python, repository, tmp_path, monkeypatch, capsys
):
    page = repository / 'docs' / 'getting-started.md'
    monkeypatch.chdir(tmp_path)
    run(torch_python, '-c', examples(page, 'python')[0])
    init = next(line for line in shell_commands(page) if line.startswith('swarm init'))
    # scikit-image has no photograph of fruit, so the subject gets one more label.
    assert main(shlex.split(init.replace('--select ', '--select espresso,'))[1:]) == 0
    photos = run(torch_python, '-c', 'import skimage.data; print(skimage.data.__path__[0])')
    output = check(Path('swarm.yaml'), Path(photos.strip(), 'coffee.png'), capsys)
    assert re.findall(r'sees \S+ (.+)', output)[0] == 'espresso'
