"""
Completes the settings of a classifier or detector from what its exporter recorded.

User parameters take precedence over the ONNX metadata, and that over adjacent files.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from swarm_consensus.inference.errors import MissingSettingError, ModelError
from swarm_consensus.inference.hub_files import hub_directory, with_files_beside
from swarm_consensus.inference.label_files import read_label_file
from swarm_consensus.inference.metadata import (
    IMAGENET,
    RAW,
    SYMMETRIC,
    UNIT,
    Metadata,
    PixelRange,
    read_metadata,
)
from swarm_consensus.inference.shapes import Axis
from swarm_consensus.inference.spec import (
    CentreCrop,
    Color,
    Fit,
    Layout,
    ModelTask,
    Normalisation,
    Resize,
    Spec,
    exact_fraction,
)

if TYPE_CHECKING:
    from swarm_consensus.inference.session import OpenedModel

LABELS = 'labels.txt'
NORMALISATIONS = {
    Normalisation.IMAGENET: IMAGENET,
    Normalisation.UNIT: UNIT,
    Normalisation.SYMMETRIC: SYMMETRIC,
    Normalisation.RAW: RAW,
}
# The share of each side that torchvision and timm keep for ImageNet.
_IMAGENET_CROP = 0.875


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


def with_normalisation(
    metadata: Metadata, spec: Spec, opened: OpenedModel, family: PixelRange | None = None
) -> Metadata:
    """
    Return the metadata with the range of pixels that an image model takes.

    :param family: the convention of a detector's family.
    :raises ModelError: neither the user nor the model states the range.
    """
    if opened.takes_bytes:
        if spec.normalisation not in (None, Normalisation.RAW):
            raise ModelError('the model takes bytes, which it normalises: remove normalisation')
        return metadata
    if spec.normalisation is not None:
        pixels = NORMALISATIONS[spec.normalisation]
        if spec.color is Color.BGR or ('color' in spec.auto and metadata.color is Color.BGR):
            pixels = PixelRange(pixels.brightest, pixels.mean[::-1], pixels.std[::-1])
            metadata = replace(metadata, color=Color.BGR)
        return replace(metadata, pixels=UNIT if spec.normalises else pixels)
    metadata = replace(metadata, pixels=metadata.pixels or family)
    if spec.normalises or recorded_pixels(metadata, spec.color) is not None:
        return metadata
    graph = opened.read_graph()
    if graph is not None and (brightest := graph.brightest_pixel()) is not None:
        return replace(metadata, pixels=PixelRange(brightest))
    choices = [each.value for each in Normalisation]
    if spec.color is Color.GRAY:
        choices.remove(Normalisation.IMAGENET.value)
    raise MissingSettingError(
        'nothing states its normalisation, and a wrong one gives wrong answers. Look up the pixels '
        'of its training (docs/sensors.md), and set mean and std, or name them',
        'normalisation',
        choices,
    )


def with_imagenet_crop(metadata: Metadata, spec: Spec, height: int) -> Metadata:
    """Add the geometry of `normalisation: imagenet`, unless the exporter has recorded one."""
    if spec.normalisation is not Normalisation.IMAGENET or metadata.fit is not None:
        return metadata
    centre_crop = CentreCrop(exact_fraction(height, _IMAGENET_CROP))
    return replace(metadata, fit=Fit.CROP, centre_crop=centre_crop, resize=Resize.BICUBIC_ANTIALIAS)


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
    if pixels is None or max(len(pixels.mean), len(pixels.std)) <= 1:
        return pixels
    if color is Color.GRAY:
        return None
    if color is Color.BGR and metadata.color is not Color.BGR:
        return None
    return pixels


def describe_sources(metadata: Metadata) -> list[str]:
    """Return the part of a model's description that names the files read; empty if none was."""
    return [f'read {" and ".join(metadata.sources)}'] if metadata.sources else []
