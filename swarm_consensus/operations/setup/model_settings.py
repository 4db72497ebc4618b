"""The settings of a model that `swarm init` finds in its graph, and those that it must assume."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from enum import Enum
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING

from swarm_consensus.core.ros.processes.installation import install_command
from swarm_consensus.inference.exported import find_metadata, recorded_pixels
from swarm_consensus.inference.inspection.kinds import Kind, Port
from swarm_consensus.inference.metadata import IMAGENET, Metadata
from swarm_consensus.inference.model_files import NotOnnxError, read_graph_file
from swarm_consensus.inference.spec import Color, ModelTask, OutputKind

if TYPE_CHECKING:
    from swarm_consensus.inference.inspection.graph import ModelGraph

IMAGENET_CLASSES = 1000


class Normalisation(Enum):
    """The usual ways to scale pixels for a model."""

    IMAGENET = 'imagenet'
    UNIT = 'unit'
    SYMMETRIC = 'symmetric'
    RAW = 'raw'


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

    :param key: '' for a line with only a comment.
    :param is_offer: whether the line is commented out.
    """

    key: str = ''
    value: str | float | bool | tuple[float, ...] = ''
    comment: str = ''
    is_offer: bool = False


@dataclass(slots=True)
class ExaminedModel:
    """
    What the files of a model show.

    :param weight_files: relative to the directory of the model.
    :param notes: for the user, on what was found and assumed.
    """

    is_detector: bool = False
    weight_files: tuple[str, ...] = ()
    settings: list[ModelSetting] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)


# Takes the choices and the one that would be assumed; returns None if the user does not know.
AskNormalisation = Callable[[Mapping[Normalisation, str], Normalisation], Normalisation | None]

_PIXEL_SETTINGS: dict[Normalisation, tuple[tuple[str, float | tuple[float, ...]], ...]] = {
    Normalisation.IMAGENET: (('mean', IMAGENET.mean), ('std', IMAGENET.std)),
    Normalisation.UNIT: (('mean', (0.0,)), ('std', (1.0,))),
    Normalisation.SYMMETRIC: (('mean', (0.5,)), ('std', (0.5,))),
    Normalisation.RAW: (('scale', 1.0),),
}
_IMAGENET_GEOMETRY = (
    ModelSetting('resize', 'bicubic_antialias', "timm's; torchvision's is bilinear_antialias"),
    ModelSetting('fit', 'crop', 'the model sees only the centre; see docs/sensors.md'),
    ModelSetting('crop_fraction', 0.875, 'of each side; 1 keeps the largest centred part'),
)
_HEAD_COMMENTS = {
    OutputKind.PROBABILITIES: 'the model ends in a Softmax',
    OutputKind.LOG_PROBABILITIES: 'the model ends in a LogSoftmax',
    OutputKind.SCORES: 'the model ends in a Sigmoid for each label',
}
_STRETCH_OFFER = ModelSetting('stretch_range', True, 'for a 16-bit thermal camera', is_offer=True)


def is_detector(path: Path) -> bool:
    """Return whether a model is or looks like a detector; raise ModelError if it is unreadable."""
    graph = _graph(path)
    guess = graph.guess(0, takes_images=True) if graph else None
    return guess is not None and guess.kind is Kind.DETECTOR


def examine_model(
    path: Path,
    labels: tuple[str, ...],
    *,
    detector: bool,
    normalisation: Normalisation | None,
    ask: AskNormalisation | None,
) -> ExaminedModel:
    """
    Find the settings of an image model. Loading it later reports most problems.

    :param labels: those that the user gives, if any.
    :param detector: whether the user says that it is a detector.
    :param normalisation: the one that the user states.
    :param ask: called if nothing states the normalisation of a classifier.
    :raises ModelError: a file of the model is invalid.
    :raises ValueError: the model is of a kind that does not run, or the options do not suit it.
    """
    graph = _graph(path)
    if graph is None:
        if normalisation is not None:
            raise ValueError(f'--normalisation needs an ONNX model, but {path} has another format')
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
            if metadata.class_count not in (0, len(labels)):
                metadata = Metadata()
            _add_head(found, graph, labels)
            color = _add_channels(found, graph.inputs[0])
            _add_normalisation(found, graph, metadata, color, stated=normalisation, ask=ask)
    if found.is_detector and normalisation is not None:
        raise ValueError(
            '--normalisation is for a classifier; a detector gets that of its family, unless '
            'swarm.yaml sets mean and std (docs/detectors.md)'
        )
    found.settings.append(_STRETCH_OFFER)
    return found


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


def _add_head(found: ExaminedModel, graph: ModelGraph, labels: tuple[str, ...]) -> None:
    """Add which output has the answer, and what its numbers mean."""
    fitting = [port for port in graph.outputs if port.fits(len(labels))]
    candidates = graph.outputs if len(graph.outputs) == 1 else fitting
    if len(candidates) != 1:
        return
    (output,) = candidates
    if len(graph.outputs) > 1:
        found.settings.append(ModelSetting('output', output.name, 'the one that fits the labels'))
    kind = graph.output_kind(output.name)
    if output.length != 1 or len(labels) != 2:
        if kind is not None:
            found.settings.append(ModelSetting('output_kind', kind.value, _HEAD_COMMENTS[kind]))
    elif kind is OutputKind.SCORES:
        comment = 'one Sigmoid: the probability of the second label'
        found.settings.append(ModelSetting('output_kind', 'probabilities', comment))
        found.notes.append(f'The single output is taken for the probability of "{labels[1]}".')
    elif kind is None:
        # It may be a regression. The checks warn of that until the user confirms the line.
        comment = 'assumed: one output, the logit of the second label'
        found.settings.append(ModelSetting('output_kind', 'logits', comment, is_offer=True))
    else:
        raise ValueError(
            'the model ends in a softmax over one number, which is the same for every image: '
            'export it with a Sigmoid in its place'
        )


def _add_channels(found: ExaminedModel, image: Port) -> Color:
    """Add the order of the axes and the colour if the input's shape differs from the default."""
    if len(image.shape) not in (3, 4):
        return Color.RGB
    channels, _, last = image.shape[-3:]
    if channels not in (1, 3) and last in (1, 3):
        channels = last
        found.settings.append(ModelSetting('layout', 'nhwc', 'the channels are the last axis'))
    if channels != 1:
        return Color.RGB
    found.settings.append(ModelSetting('color', 'gray', 'the model takes one channel'))
    return Color.GRAY


def _add_normalisation(
    found: ExaminedModel,
    graph: ModelGraph,
    metadata: Metadata,
    color: Color,
    *,
    stated: Normalisation | None,
    ask: AskNormalisation | None,
) -> None:
    takes_bytes = not graph.inputs[0].is_float
    if takes_bytes or recorded_pixels(metadata, color) is not None:
        if stated is not None:
            why = 'takes bytes' if takes_bytes else 'or the files beside it state one'
            raise ValueError(f'--normalisation has no effect, because the model {why}')
        return
    choices = dict(DESCRIPTIONS)
    if color is Color.GRAY:
        del choices[Normalisation.IMAGENET]
    if stated is not None and stated not in choices:
        raise ValueError(f'--normalisation {stated.value} is for colour, but the model takes gray')
    if stated is None and (brightest := graph.brightest_pixel()) is not None:
        own = Normalisation.UNIT if brightest == 1.0 else Normalisation.RAW
        comment = f'{DESCRIPTIONS[own]}, which the graph normalises itself'
        found.settings += _settings_of(own, comment, metadata)
        return
    # Nearly all networks for ImageNet's classes from torchvision and timm use its statistics.
    is_imagenet = graph.producer == 'pytorch' and Normalisation.IMAGENET in choices
    is_imagenet &= any(port.length == IMAGENET_CLASSES for port in graph.outputs)
    assumed = Normalisation.IMAGENET if is_imagenet else Normalisation.UNIT
    if stated is None and ask is not None:
        stated = ask(choices, assumed)
    if stated is not None:
        found.settings += _settings_of(stated, DESCRIPTIONS[stated], metadata)
    else:
        _add_assumption(found, assumed, choices, metadata)


def _add_assumption(
    found: ExaminedModel,
    assumed: Normalisation,
    choices: Mapping[Normalisation, str],
    metadata: Metadata,
) -> None:
    if assumed is Normalisation.IMAGENET:
        reason = f'it comes from torch and has {IMAGENET_CLASSES} classes'
        comment = 'remove this line when mean and std are confirmed'
        found.settings.append(ModelSetting('normalisation_assumed', True, comment))
        found.settings += _settings_of(assumed, f"assumed: ImageNet's, as {reason}", metadata)
    else:
        # Without mean and std, `swarm check` and the node keep reporting the assumption.
        reason = 'nothing states its normalisation'
        has_color = Normalisation.IMAGENET in choices
        offer = "ImageNet's, which most torch models need" if has_color else 'pixels from -1 to 1'
        comment = f'Assumed: {DESCRIPTIONS[assumed]}. For {offer}:'
        offered = _PIXEL_SETTINGS[Normalisation.IMAGENET if has_color else Normalisation.SYMMETRIC]
        found.settings.append(ModelSetting(comment=comment))
        found.settings += [ModelSetting(key, value, is_offer=True) for key, value in offered]
    options = [f'- {choice.value}: {text}' for choice, text in choices.items()]
    found.notes += [
        f'Assumed for the model, because {reason}: {DESCRIPTIONS[assumed]}.',
        'A wrong normalisation costs accuracy. Set mean and std in the file as in training, or',
        'remove the file and run this command with --normalisation and one of:',
        *options,
    ]


def _settings_of(choice: Normalisation, comment: str, metadata: Metadata) -> list[ModelSetting]:
    (key, value), *others = _PIXEL_SETTINGS[choice]
    settings = [ModelSetting(key, value, comment), *(ModelSetting(*each) for each in others)]
    if choice is Normalisation.IMAGENET and metadata.fit is None:
        settings += _IMAGENET_GEOMETRY
    return settings
