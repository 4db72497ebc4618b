"""
Models from real exporters give those tools' own results, with the fewest settings in swarm.yaml.

The test installs PyTorch and the exporters into a temporary environment (7 GB), and downloads the
trained models by name. SWARM_CONSENSUS_TORCH_PYTHON names an interpreter that already has `TOOLS`.
The exports are cached in build/exports; delete it to try newer versions of the tools.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import cache
import hashlib
import os
from pathlib import Path
import re
import shlex
import shutil
import sysconfig

import pytest
from swarm_testing.exported_models import Export, wrong_label_lists
from swarm_testing.manual import examples, shell_commands
from swarm_testing.scratch_environment import run, scratch_python

from swarm_consensus.cli.main import main
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.inference.errors import ModelError

pytestmark = [pytest.mark.download, pytest.mark.network, pytest.mark.timeout(3600)]

# torchvision can be imported only with the torch version that it was built for.
TORCH = ('torch==2.14.1', 'torchvision==0.29.1')
EXPORTERS = ('rfdetr', 'timm', 'transformers', 'ultralytics')
TOOLS = (*TORCH, *EXPORTERS, 'onnx', 'onnxruntime', 'onnxscript', 'onnxslim', 'scikit-image')

# The models of each script test/support/export_<script>.py, as `<family>-<classes>[-<variant>]`.
MODELS = {
    'ultralytics': """
        yolov8-1 yolov8-3 yolov8-80 yolo11-1 yolo11-3 yolo11-80 yolov5u-3 yolov9-80 yolo12-3
        yolo26-80 yolov10-1-end2end yolo26-3-end2end yolov10-80-end2end rtdetr-1 rtdetr-3 rtdetr-80
        yolo11-3-nms yolo11-3-half yolo11-3-dynamic yolo11-1-wide
        yolo11_seg-3 yolo26_seg-3-end2end yolo11_pose-1 yolo11_cls-3
        yolov8-3-int8_static_float_head yolov8-3-int8_dynamic
    """,
    'torchvision': """
        ssdlite-1 ssdlite-3 ssdlite-80 torchvision_mobilenet-3 torchvision_mobilenet-80-softmax
        timm_mobilenet-3 timm_mobilenet-80
    """,
    'optimum': 'rt_detr-1 rt_detr-3 rt_detr-80 d_fine-3 yolos-1 yolos-3 yolos-80',
    'rfdetr': 'rfdetr-1 rfdetr-3 rfdetr-80',
    'hub_models': 'detr-91 timm_resnet-1000 transformers_resnet-1000',
}
SCRIPTS = {name: script for script, names in MODELS.items() for name in names.split()}


def cropped(normalisation: str, fraction: float, resize: str) -> dict[str, object]:
    return {
        'normalisation': normalisation,
        'fit': 'crop',
        'crop_fraction': fraction,
        'resize': f'{resize}_antialias',
    }


def sized(side: int) -> dict[str, object]:
    return {'input_width': side, 'input_height': side}


# These exports record neither labels nor preprocessing. All others need only their path.
SETTINGS = {
    'ssdlite': {'normalisation': 'unit'},
    'torchvision_mobilenet': cropped('imagenet', 0.875, 'bilinear'),
}
# The settings that replace the metadata and the files beside a model, by its name or its family.
_TRANSFORMERS = {**sized(256), 'resize': 'bilinear_antialias'}
SETTINGS_IF_STRIPPED = {
    'yolo11-3-dynamic': sized(256),
    'yolo11_cls': cropped('unit', 1.0, 'bilinear'),
    'timm_mobilenet': cropped('imagenet', 0.875, 'bicubic'),
    'timm_resnet': cropped('imagenet', 0.95, 'bicubic'),
    'rt_detr': {**_TRANSFORMERS, 'normalisation': 'unit', 'activation': 'sigmoid'},
    'd_fine': {**_TRANSFORMERS, 'normalisation': 'unit', 'activation': 'sigmoid'},
    'yolos': {**_TRANSFORMERS, 'normalisation': 'imagenet', 'activation': 'softmax'},
    'detr': {'activation': 'softmax'},
}


def settings_of(name: str, table: dict[str, dict[str, object]]) -> dict[str, object]:
    return table.get(name) or table.get(name.split('-')[0], {})


def stripped(export: Export, directory: Path) -> Path:
    model = export.stripped(directory / 'model')
    if export.directory.name.startswith(('detr-', 'transformers_resnet-')):
        # No setting states an input size that follows the image, or a crop that is rounded down.
        shutil.copy(export.directory / 'preprocessor_config.json', model.parent)
    return model


@pytest.fixture(scope='module')
def python_for(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[[str], Path | str]]:
    """Return a function that gives the interpreter for a script, and installs it on first use."""
    tools = tmp_path_factory.mktemp('tools')

    @cache
    def with_torch() -> Path | str:
        given = os.environ.get('SWARM_CONSENSUS_TORCH_PYTHON')
        return given or scratch_python(tools / 'torch', *TOOLS)

    @cache
    def with_optimum() -> Path:
        # optimum needs an older transformers. Its environment shares PyTorch with the other one.
        shared = run(with_torch(), '-c', 'import site; print(site.getsitepackages()[0])')
        packages = Path(sysconfig.get_path('purelib', 'venv', {'base': tools / 'optimum'}))
        packages.mkdir(parents=True, exist_ok=True)
        (packages / 'shared.pth').write_text(shared)
        return scratch_python(tools / 'optimum', 'optimum-onnx')

    try:
        yield lambda script: with_optimum() if script == 'optimum' else with_torch()
    finally:
        shutil.rmtree(tools)


@pytest.fixture(scope='module')
def exported(repository: Path, python_for) -> Callable[[str, str], Export]:
    """Return a function that gives a model of a script, and exports it unless it is cached."""
    support = repository / 'test' / 'support'

    def export(script: str, name: str) -> Export:
        file = support / f'export_{script}.py'
        sources = file.read_bytes() + (support / 'export_common.py').read_bytes()
        digest = hashlib.sha256(sources + ' '.join(TOOLS).encode()).hexdigest()[:12]
        directory = repository / 'build' / 'exports' / script / digest
        if not directory.exists():
            # These are the exports of earlier versions of the script.
            shutil.rmtree(directory.parent, ignore_errors=True)
        if not (directory / name / 'expected.json').exists():
            run(python_for(script), file, directory, name)
        return Export(directory / name)

    return export


@pytest.mark.parametrize('name', SCRIPTS)
def test_a_model_agrees_with_its_exporter(exported, name, tmp_path, figure):
    export = exported(SCRIPTS[name], name)
    settings = settings_of(name, SETTINGS)
    network = export.load(export.model, settings, export.labels if settings else None, tmp_path)
    figure(f'{name}, {export.tool}: {export.compare(network)}')
    assert not network.info.warnings


@pytest.mark.parametrize('name', SCRIPTS)
def test_a_stripped_model_agrees_with_its_exporter(exported, name, tmp_path):
    export = exported(SCRIPTS[name], name)
    settings = settings_of(name, SETTINGS | SETTINGS_IF_STRIPPED)
    network = export.load(stripped(export, tmp_path), settings, export.labels, tmp_path)
    assert export.compare(network).count


@pytest.mark.parametrize('metadata', ['kept', 'stripped'])
@pytest.mark.parametrize('name', SCRIPTS)
def test_one_label_too_many_or_too_few_is_refused_or_harmless(exported, name, metadata, tmp_path):
    export = exported(SCRIPTS[name], name)
    model, settings = export.model, settings_of(name, SETTINGS)
    if metadata == 'stripped':
        model = stripped(export, tmp_path)
        settings = settings_of(name, SETTINGS | SETTINGS_IF_STRIPPED)
    faults = wrong_label_lists(export.labels)
    if metadata == 'stripped' and name.startswith('rfdetr'):
        # That list is right for RF-DETR's COCO checkpoints, whose spare column is the first.
        del faults['background in front']
    misread = {}
    for fault, labels in faults.items():
        try:
            export.compare(export.load(model, settings, labels, tmp_path))
        except (ModelError, SwarmFileError):
            continue
        except AssertionError as error:
            misread[fault] = str(error)
    assert not misread


@pytest.mark.parametrize('metadata', ['kept', 'stripped'])
def test_a_yolo_from_quantize_static_with_its_defaults_is_refused(exported, metadata, tmp_path):
    export = exported('ultralytics', 'yolov8-3-int8_static')
    model = stripped(export, tmp_path) if metadata == 'stripped' else export.model
    with pytest.raises(ModelError, match=r'quanti[sz]ation.*nodes_to_exclude'):
        export.load(model, {}, export.labels, tmp_path)


def test_the_export_of_getting_started_recognises_a_photograph(
    python_for, repository, tmp_path, monkeypatch, capsys
):
    torch_python = python_for('hub_models')
    page = repository / 'docs' / 'getting-started.md'
    monkeypatch.chdir(tmp_path)
    (export,) = (each for each in examples(page, 'python') if each.startswith('# export_model'))
    run(torch_python, '-c', export)
    (init,) = (line for line in shell_commands(page) if '--model resnet18.onnx' in line)
    # scikit-image has no photograph of fruit, so the subject gets one more label.
    assert main(shlex.split(init.replace('--select ', '--select espresso,'))[1:]) == 0
    photos = run(torch_python, '-c', 'import skimage.data; print(skimage.data.__path__[0])')
    assert main(['check', 'swarm.yaml', '--picture', str(Path(photos.strip(), 'coffee.png'))]) == 0
    output = capsys.readouterr()
    assert 'model.onnx' not in output.err
    assert re.findall(r'sees \S+ (.+)', output.out)[0] == 'espresso'
