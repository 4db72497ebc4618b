"""`swarm check` has no warning for a YAML example of the manual, given the files that it names."""

from __future__ import annotations

from pathlib import Path
import shutil
import sys

import numpy as np
import pytest
from swarm_testing.drawn_sites import write_map
from swarm_testing.manual import ROOT, cases, examples
from swarm_testing.onnx_models import answering_model, linear_model
import yaml

from swarm_consensus.cli.main import main

# These need something that only a user's robot has.
NOT_CHECKED = ('CUDAExecutionProvider', 'my_interfaces/', 'certificates:', 'interface:')
# These belong to the file of a swarm on several hosts.
ON_A_NETWORK = ('network:', 'roles:', 'station_topics:')
CLASSES = ['person', 'bicycle', 'car', 'truck', *(f'class_{n}' for n in range(4, 80))]
MODULES = {
    'team_rules/meeting.py': 'def closest(votes, subject): ...',
    'warehouse/missions.py': 'async def deliver(mission, order): ...',
    'warehouse/activities.py': 'def grip(context, item): ...\ndef put_back(context, item): ...',
}


def swarm_files(page: Path) -> list[str]:
    return [
        text
        for text in examples(page, 'yaml')
        if isinstance(yaml.safe_load(text), dict) and not any(x in text for x in NOT_CHECKED)
    ]


def write_model(entry: dict, subjects: dict) -> None:
    """Write a model of the kind that an entry of `inference` describes."""
    path = Path(entry['model'])
    path.parent.mkdir(exist_ok=True)
    subject = subjects.get(entry.get('subject'), {})
    if outputs := len(subject.get('labels') or subject.get('numbers') or ()):
        shape = (1, 100, len(entry['fields'])) if 'window' in entry else (1, 3, 8, 8)
        weights = np.random.default_rng(1).normal(size=(np.prod(shape), outputs))
        linear_model(path, shape, weights)
        if 'held_out' in entry:
            inputs = np.zeros((outputs, *shape[1:]), np.float32)
            np.savez(entry['held_out'], inputs=inputs, labels=np.arange(outputs))
    elif 'subject' in entry and 'detect' not in subject and entry.get('task') != 'detection':
        shutil.copy(ROOT / 'models' / 'objects.onnx', path)
    else:
        names = {} if 'labels_file' in entry else {'names': repr(dict(enumerate(CLASSES)))}
        candidates = np.full((1, 3549, 85), 0.001, np.float32)
        answering_model(path, [1, 3, 416, 416], {'output': candidates}, names)
    if 'labels_file' in entry:
        Path(entry['labels_file']).write_text('\n'.join(CLASSES))


@pytest.mark.slow
@pytest.mark.parametrize('text', cases(swarm_files))
def test_swarm_check_accepts_the_example_without_a_warning(text, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, 'path', [str(tmp_path), *sys.path])
    given = {'swarm': 'team', 'robots': 7, **yaml.safe_load(text)}
    if any(key in text for key in ON_A_NETWORK):
        given.setdefault('network', {'discovery': 'subnet'})
    Path('swarm.yaml').write_text(yaml.safe_dump(given))
    for entry in given.get('inference', []):
        if '://' not in entry['model']:
            write_model(entry, given.get('subjects', {}))
    if name := given.get('site', {}).get('map'):
        write_map(Path(name), np.pad(np.full((300, 400), 254, np.uint8), 1))
    for name, code in MODULES.items():
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).write_text(code)
    if 'network' in given or 'keys' in given:
        assert main(['keys', 'swarm.yaml']) == 0
        capsys.readouterr()

    code = main(['check', 'swarm.yaml'])
    output = capsys.readouterr()
    assert code == 0 and not output.err, output.err
    assert 'warning' not in output.out
