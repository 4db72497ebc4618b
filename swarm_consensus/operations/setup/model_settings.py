"""The settings of a model that `swarm init` finds in its graph."""

from __future__ import annotations

from dataclasses import dataclass, field
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING

from swarm_consensus.core.ros.processes.installation import install_command
from swarm_consensus.inference.exported import find_metadata
from swarm_consensus.inference.inspection.kinds import Kind, Port
from swarm_consensus.inference.model_files import NotOnnxError, read_graph_file
from swarm_consensus.inference.spec import ModelTask, Normalisation

if TYPE_CHECKING:
    from swarm_consensus.inference.inspection.graph import ModelGraph

DESCRIPTIONS = {
    Normalisation.IMAGENET: "ImageNet's mean, std and centre crop, as in torchvision and timm",
    Normalisation.UNIT: 'pixels from 0 to 1',
    Normalisation.SYMMETRIC: 'pixels from -1 to 1',
    Normalisation.RAW: 'pixels from 0 to 255',
}


@dataclass(frozen=True, slots=True)
class ModelSetting:
    """
    A line of the model's entry in swarm.yaml.

    :param is_offer: whether the line is commented out.
    """

    key: str
    value: str | bool
    comment: str = ''
    is_offer: bool = False


@dataclass(slots=True)
class ExaminedModel:
    """
    What the files of a model show.

    :param weight_files: relative to the directory of the model.
    :param notes: for the user, on what was found.
    """

    is_detector: bool = False
    weight_files: tuple[str, ...] = ()
    settings: list[ModelSetting] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)


_STRETCH_OFFER = ModelSetting('stretch_range', True, 'for a 16-bit thermal camera', is_offer=True)


def is_detector(path: Path) -> bool:
    """Return whether a model is or looks like a detector; raise ModelError if it is unreadable."""
    graph = _graph(path)
    guess = graph.guess(0, takes_images=True) if graph else None
    return guess is not None and guess.kind is Kind.DETECTOR


def examine_model(path: Path, labels: tuple[str, ...], *, detector: bool) -> ExaminedModel:
    """
    Find the settings of an image model. Loading it later reports most problems.

    :param labels: those that the user gives, if any.
    :param detector: whether the user says that it is a detector.
    :raises ModelError: a file of the model is invalid.
    :raises ValueError: the model is of a kind that does not run.
    """
    graph = _graph(path)
    if graph is None:
        return ExaminedModel(detector)
    found = ExaminedModel(detector, read_graph_file(path).weight_files)
    if not detector:
        metadata = find_metadata(path, graph.properties, ModelTask.CLASSIFICATION, not labels)
        labels = labels or metadata.labels
        guess = graph.guess(len(labels), takes_images=True)
        # With a free axis, only a run shows whether an output has one number for each label.
        may_classify = any(port.sizes == [len(labels)] for port in graph.outputs)
        if guess is not None and guess.kind is Kind.DETECTOR and not may_classify:
            found.is_detector = True
            found.notes.append(f'The model {guess.statement}, and gets `task: detection`.')
        elif guess is not None and not labels:
            raise ValueError(guess.refusal(f'model {path}'))
        elif graph.has_one_sensor:
            _add_output(found, graph, labels)
            _add_channels(found, graph.inputs[0])
    found.settings.append(_STRETCH_OFFER)
    return found


def stated_setting(key: str, choice: str) -> ModelSetting:
    """Return the line for something that the model does not show, and the user has stated."""
    comment = DESCRIPTIONS[Normalisation(choice)] if key == 'normalisation' else ''
    return ModelSetting(key, choice, comment)


def _graph(path: Path) -> ModelGraph | None:
    """Return None for another format: onnxruntime loads its own, and explains any other."""
    if find_spec('onnx') is None:
        raise ValueError(f'reading the model needs onnx: {install_command("onnx")}')
    # Imported late, because the package onnx is slow to import.
    from swarm_consensus.inference.inspection.graph import ModelGraph

    try:
        read_graph_file(path)
    except NotOnnxError:
        return None
    return ModelGraph(path)


def _add_output(found: ExaminedModel, graph: ModelGraph, labels: tuple[str, ...]) -> None:
    """Add which output has the answer."""
    fitting = [port for port in graph.outputs if port.fits(len(labels))]
    if len(fitting) != 1:
        return
    (output,) = fitting
    if len(graph.outputs) > 1:
        found.settings.append(ModelSetting('output', output.name, 'the one that fits the labels'))
    if output.length == 1 and len(labels) == 2:
        found.notes.append(f'The single output of the model is about "{labels[1]}".')


def _add_channels(found: ExaminedModel, image: Port) -> None:
    """Add the order of the axes and the colour if the input's shape differs from the default."""
    if len(image.shape) not in (3, 4):
        return
    channels, _, last = image.shape[-3:]
    if channels not in (1, 3) and last in (1, 3):
        channels = last
        found.settings.append(ModelSetting('layout', 'nhwc', 'the channels are the last axis'))
    if channels == 1:
        found.settings.append(ModelSetting('color', 'gray', 'the model takes one channel'))
