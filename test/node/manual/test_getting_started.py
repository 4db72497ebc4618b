"""
Follows docs/getting-started.md verbatim, and the first section of docs/feed.md.

Generated models and images replace the downloads. test_hub_models.py runs the guide's export.
"""

from __future__ import annotations

import json
from pathlib import Path
import shlex
import subprocess
import sys

import numpy as np
from onnx import helper, numpy_helper
from PIL import Image
import pytest
from swarm_testing.manual import ROOT, examples, shell_commands
from swarm_testing.onnx_models import answering_model, save_model, value
from swarm_testing.patient import PATIENT, with_support
from swarm_testing.processes import ProcessGroup
from swarm_testing.sensor_files import write_video

from swarm_consensus.core.settings.swarm_file import load_swarm

COMMAND = [sys.executable, '-m', 'swarm_consensus.cli.main']
GUIDE, FEED = ROOT / 'docs' / 'getting-started.md', ROOT / 'docs' / 'feed.md'
# The generated classifier names a fruit by its colour.
COLOURS = {'Banana': (200, 40, 40), 'Lemon': (40, 200, 40), 'Pineapple': (40, 40, 200)}
GRAY = (110, 110, 110)


def commands(page: Path) -> list[list[str]]:
    lines = [line for line in shell_commands(page) if line.startswith('swarm ')]
    return [[*COMMAND, *shlex.split(line)[1:]] for line in lines]


def start_program(processes: ProcessGroup, page: Path):
    """Write the page's programs, each named by its first line, and start the one that it runs."""
    for program in examples(page, 'python'):
        Path(program.partition('\n')[0].removeprefix('# ')).write_text(program)
    (name,) = (line.split()[1] for line in shell_commands(page) if line.startswith('python '))
    return processes.start([*PATIENT, name], name, with_support(processes.environment))


def write_classifier() -> None:
    """Write a model with the input, the output and the three labels of the exported ResNet."""
    labels = [f'class {number}' for number in range(1000)]
    labels[1:4] = ['banana', 'lemon', 'pineapple, ananas']
    Path('labels.txt').write_text('\n'.join(labels))
    weights = np.zeros((3, 1000), np.float32)
    weights[:, 1:4] = 10.0 * np.eye(3) - 3.0
    nodes = [
        helper.make_node('GlobalAveragePool', ['x'], ['mean']),
        helper.make_node('Flatten', ['mean'], ['flat']),
        helper.make_node('MatMul', ['flat', 'weights'], ['y']),
    ]
    inputs, outputs = [value('x', (1, 3, 224, 224))], [value('y', (1, 1000))]
    constants = [numpy_helper.from_array(weights, 'weights')]
    save_model(Path('resnet18.onnx'), nodes, inputs, outputs, constants)


def write_photographs() -> None:
    random = np.random.default_rng(1)
    colours = {f'train/Fruit/{name}': colour for name, colour in COLOURS.items()}
    colours |= {'val/Vegetables/Leek': GRAY, 'test/Fruit/Pineapple': COLOURS['Pineapple']}
    for name, colour in colours.items():
        directory = Path('grocery/dataset', name)
        directory.mkdir(parents=True)
        for number in range(16):
            pixels = colour + random.integers(-30, 30, (64, 64, 3))
            Image.fromarray(pixels.astype(np.uint8)).save(directory / f'{number}.jpg')


def test_getting_started_guide_leads_to_a_decision_of_three_robots(
    processes: ProcessGroup, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    write_classifier()
    write_photographs()
    (download,) = (each for each in examples(GUIDE, 'sh') if each.startswith('git clone'))
    subprocess.run(['bash', '-ec', download.partition('\n')[2]], check=True)
    init, check, calibrate, up, feed, on_robots, *_ = commands(GUIDE)
    for command in (init, check, calibrate):
        subprocess.run(command, check=True, stdin=subprocess.DEVNULL)
    assert load_swarm('swarm.yaml').subjects['fruit']['confidence'] != 0.9
    swarm = processes.start(up, 'swarm up')
    assert '3 of 3 robots' in swarm.wait_for_output('ready after')
    behaviour = start_program(processes, GUIDE)
    assert processes.start(feed, 'swarm feed').wait() == 0
    behaviour.wait_for_output('pick the pineapple')
    behaviour.wait_for_output("wait: UNDECIDED 'pineapple' has expired")
    (remove,) = (line for line in shell_commands(GUIDE) if line.startswith('rm '))
    subprocess.run(shlex.split(remove), check=True)
    assert processes.start(on_robots).wait() == 0
    assert load_swarm('swarm.yaml').network.discovery == 'subnet'


def test_feed_guide_leads_from_a_video_to_an_alarm(
    processes: ProcessGroup, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path('detr').mkdir()
    logits = np.tile(np.array([0, 0, 9], np.float32), (1, 100, 1))
    logits[0, 0] = (0, 9, 0)
    outputs = {'logits': logits, 'pred_boxes': np.full((1, 100, 4), 0.5, np.float32)}
    answering_model(Path('detr/model.onnx'), [1, 3, 'height', 'width'], outputs)
    config = {'model_type': 'detr', 'id2label': {0: 'N/A', 1: 'person'}}
    Path('detr/config.json').write_text(json.dumps(config))
    Path('swarm.yaml').write_text(examples(FEED, 'yaml')[0])
    blocks = np.random.default_rng(1).integers(0, 256, (8, 6, 8, 3), np.uint8)
    frames = blocks.repeat(16, axis=1).repeat(16, axis=2)
    write_video(Path('street.mp4'), list(frames), fps=2)
    up, feed, *_ = commands(FEED)
    processes.start(up, 'swarm up').wait_for_output('ready after')
    alarm = start_program(processes, FEED)
    assert processes.start(feed, 'swarm feed').wait() == 0
    alarm.wait_for_output('sound the alarm')
    alarm.wait_for_output("not known: UNDECIDED 'present' has expired")
