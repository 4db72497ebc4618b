"""
Completes the settings of a classifier or detector from what its exporter recorded.

User parameters take precedence over the ONNX metadata, and that over adjacent files.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.hub_files import hub_directory, with_files_beside
from swarm_consensus.inference.label_files import read_label_file
from swarm_consensus.inference.metadata import IMAGENET, Metadata, PixelRange, read_metadata
from swarm_consensus.inference.shapes import Axis
from swarm_consensus.inference.spec import Color, Layout, ModelTask, Spec

LABELS = 'labels.txt'


def find_metadata(
    model: Path, properties: Mapping[str, str], task: ModelTask, needs_labels: bool
) -> Metadata:
    """
    Return a model's metadata, from the model file or the files next to it.

    :param properties: the metadata of the ONNX file.
    :param needs_labels: whether to fall back to labels.txt because the user gives no labels.
    :raises ModelError: one of these sources is invalid.
    """
    metadata = read_metadata(properties)
    if not metadata.labels:
        metadata = with_files_beside(metadata, model, task)
    file = hub_directory(model) / LABELS
    if metadata.labels or not needs_labels or not file.is_file():
        return metadata
    try:
        labels = tuple(read_label_file(file))
    except (OSError, ValueError) as error:
        raise ModelError(str(error)) from error
    return replace(metadata, labels=labels, sources=(*metadata.sources, LABELS))


def classifier_labels(model: Path) -> tuple[str, ...]:
    """
    Return a classifier's recorded labels without running it, or () if there are none.

    :raises ModelError: the model or a file next to it is invalid.
    """
    # This import is slow, and most swarm files give the labels themselves.
    from swarm_consensus.inference.inspection.graph import ModelGraph

    properties = ModelGraph(model).properties
    return find_metadata(model, properties, ModelTask.CLASSIFICATION, True).labels


def with_size(spec: Spec, declared: Sequence[Axis], metadata: Metadata) -> Spec:
    """Fill in the input size if neither the model's input shape nor the user sets it."""
    if len(declared) not in (3, 4) or spec.layout is Layout.FLAT:
        return spec
    height, width = declared[-2:] if spec.layout is Layout.NCHW else declared[-3:-1]
    if not isinstance(height, int) and not spec.input_height:
        spec = replace(spec, input_height=metadata.height)
    if not isinstance(width, int) and not spec.input_width:
        spec = replace(spec, input_width=metadata.width)
    return spec


def with_preprocessing(spec: Spec, metadata: Metadata, takes_bytes: bool) -> Spec:
    """
    Fill in any unset geometry, filter, colour and normalisation settings.

    Related settings are applied as a group: `fit` with `crop`, and `scale` with `mean` and `std`.

    :param takes_bytes: whether the input is uint8, in which case the model normalises it.
    """
    if metadata.fit is not None and 'fit' in spec.auto and not spec.crop:
        spec = replace(spec, fit=metadata.fit, centre_crop=metadata.centre_crop)
    if metadata.resize is not None and 'resize' in spec.auto:
        spec = replace(spec, resize=metadata.resize)
    if metadata.color is not None and 'color' in spec.auto and spec.color is Color.RGB:
        spec = replace(spec, color=metadata.color)
    pixels = recorded_pixels(metadata, spec.color)
    if pixels is None or takes_bytes or spec.normalises:
        return spec
    return replace(spec, mean=pixels.mean, std=pixels.std)


def recorded_pixels(metadata: Metadata, color: Color) -> PixelRange | None:
    """Return the normalisation that the exporter recorded, if it suits these colour channels."""
    pixels = metadata.pixels
    if pixels is None or not (pixels.mean or pixels.std):
        return pixels
    if color is Color.GRAY and max(len(pixels.mean), len(pixels.std)) > 1:
        return None
    if color is Color.BGR and metadata.color is not Color.BGR:
        return None
    return pixels


def describe_assumption(spec: Spec, metadata: Metadata, takes_bytes: bool) -> str:
    """Return a warning if nothing states the normalisation of an image model, otherwise ''."""
    if spec.normalisation_assumed:
        return (
            'its normalisation is assumed, and a wrong one costs accuracy. Compare mean and std '
            'with its training, then remove `normalisation_assumed`'
        )
    is_stated = spec.normalises or recorded_pixels(metadata, spec.color) is not None
    if is_stated or takes_bytes or not spec.input.is_picture:
        return ''
    brightest = 1.0 if metadata.pixels is None else metadata.pixels.brightest
    assumption = (
        f'nothing states its normalisation, so it gets pixels from 0 to {brightest:g}; a wrong '
        'one costs accuracy. Set mean and std as in training, or confirm with `mean: [0]`'
    )
    if spec.color is not Color.RGB:
        return assumption
    imagenet = f'`mean: {list(IMAGENET.mean)}` and `std: {list(IMAGENET.std)}`'
    return f'{assumption}. Most torchvision and timm models need {imagenet}'


def describe_sources(metadata: Metadata) -> list[str]:
    """Return the part of a model's description that names the files read; empty if none was."""
    return [f'read {" and ".join(metadata.sources)}'] if metadata.sources else []
