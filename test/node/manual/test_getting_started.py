"""
Follows docs/getting-started.md verbatim.

Generated models and images replace the downloads. test_hub_models.py runs the guide's export.
"""

from __future__ import annotations

from pathlib import Path
import shlex
import subprocess
import sys

import numpy as np
from onnx import helper, numpy_helper
from PIL import Image
import pytest
from swarm_testing.manual import ROOT, examples, shell_commands, shell_lines
from swarm_testing.onnx_models import answering_model, save_model, value
from swarm_testing.patient import PATIENT, with_support
from swarm_testing.polling import wait_until
from swarm_testing.processes import ProcessGroup
from swarm_testing.sensor_files import write_video

from swarm_consensus.core.settings.swarm_file import load_swarm

COMMAND = [sys.executable, '-m', 'swarm_consensus.cli.main']
GUIDE = ROOT / 'docs' / 'getting-started.md'
# The generated classifier names a fruit by its colour.
COLOURS = {'Banana': (200, 40, 40), 'Lemon': (40, 200, 40), 'Pineapple': (40, 40, 200)}
GRAY = (110, 110, 110)


def section(heading: str) -> Path:
    """Save one section of the guide in the working directory, with its programs."""
    (text,) = (each for each in GUIDE.read_text().split('\n## ') if each.startswith(heading))
    page = Path(f'{heading}.md').resolve()
    page.write_text(text)
    for program in examples(page, 'python'):
        Path(program.partition('\n')[0].removeprefix('# ')).write_text(program)
    for swarm_file in examples(page, 'yaml'):
        Path('swarm.yaml').write_text(swarm_file)
    return page


def commands(page: Path) -> list[list[str]]:
    lines = [line for line in shell_commands(page) if line.startswith('swarm ')]
    return [[*COMMAND, *shlex.split(line)[1:]] for line in lines]


def start_program(processes: ProcessGroup, page: Path):
    """Start the program that a section runs."""
    (name,) = (line.split()[1] for line in shell_commands(page) if line.startswith('python '))
    return processes.start([*PATIENT, name], name, with_support(processes.environment))


def write_detector_and_video(*, sees_person: bool) -> None:
    """Write a model with the input and the undecoded output of YOLOX-nano."""
    candidates = np.full((1, 3549, 85), 0.001, np.float32)
    # A box in the middle of the image, from the grid of stride 32.
    candidates[0, 3380 + 6 * 13 + 6, :6] = (0.5, 0.5, 1.0, 1.5, 0.95 if sees_person else 0.01, 0.95)
    answering_model(Path('yolox_nano.onnx'), [1, 3, 416, 416], {'output': candidates})
    Path('coco.names').write_text('\n'.join(['person', *(f'class_{n}' for n in range(1, 80))]))
    blocks = np.random.default_rng(1).integers(0, 256, (12, 6, 8, 3), np.uint8)
    write_video(Path('room.mp4'), list(blocks.repeat(16, axis=1).repeat(16, axis=2)), fps=2)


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


def test_guide_leads_from_a_video_to_an_alarm_and_to_a_file_for_robots(
    processes: ProcessGroup, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    write_detector_and_video(sees_person=True)
    (check,) = commands(section('2. Ask'))
    subprocess.run(check, check=True)
    page = section('3. Act')
    up, feed = commands(page)
    processes.start(up, 'swarm up').wait_for_output('ready after')
    alarm = start_program(processes, page)
    assert processes.start(feed, 'swarm feed').wait() == 0
    alarm.wait_for_output('sound the alarm')
    alarm.wait_for_output("not known: 'present' has expired")

    page = section('5. Move')
    subprocess.run([*COMMAND, 'init', '--env', 'swarm.yaml'], check=True)
    subprocess.run(['bash', '-ec', shell_lines(page)[0]], check=True)
    assert processes.start(commands(page)[0]).wait() == 0
    assert load_swarm('swarm.yaml').network.discovery == 'subnet'


def test_guide_leads_to_a_robot_that_is_slow_unless_its_zone_is_free(
    processes: ProcessGroup, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    write_detector_and_video(sees_person=False)
    page = section('4. Slow')
    init, up, feed = commands(page)
    subprocess.run(init, check=True)
    assert Path('env.sh').is_file()
    processes.start(up, 'swarm up').wait_for_output('ready after')
    drive = start_program(processes, page)
    drive.wait_for_output('0.2 m/s')
    assert '0.6 m/s' not in drive.output
    assert processes.start(feed, 'swarm feed').wait() == 0
    drive.wait_for_output('0.6 m/s')
    wait_until(lambda: drive.output.rstrip().endswith('0.2 m/s'))


def test_guide_leads_to_a_decision_of_three_classifiers(
    processes: ProcessGroup, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    write_classifier()
    write_photographs()
    page = section('A classifier')
    (download,) = (each for each in examples(page, 'sh') if each.startswith('git clone'))
    subprocess.run(['bash', '-ec', download.partition('\n')[2]], check=True)
    init, check, calibrate, up, feed = commands(page)
    for command in (init, check, calibrate):
        subprocess.run(command, check=True, stdin=subprocess.DEVNULL)
    assert load_swarm('swarm.yaml').subjects['fruit']['confidence'] != 0.9
    swarm = processes.start(up, 'swarm up')
    assert '3 of 3 robots' in swarm.wait_for_output('ready after')
    behaviour = start_program(processes, page)
    assert processes.start(feed, 'swarm feed').wait() == 0
    behaviour.wait_for_output('pick the pineapple')
    behaviour.wait_for_output("wait: UNDECIDED 'pineapple' has expired")
