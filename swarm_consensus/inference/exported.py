"""
Completes the settings of a classifier or detector from what its exporter recorded.

User parameters take precedence over the ONNX metadata, and that over adjacent files.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from swarm_consensus.inference.errors import ModelError, describe_error
from swarm_consensus.inference.hub_files import hub_directory, with_files_beside
from swarm_consensus.inference.labels import read_label_file
from swarm_consensus.inference.metadata import Metadata, read_metadata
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
    import onnx

    try:
        entries = onnx.load(str(model), load_external_data=False).metadata_props
    except Exception as error:
        raise ModelError(f'{model} is not an ONNX model: {describe_error(error)}') from error
    properties = {entry.key: entry.value for entry in entries}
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
    pixels = metadata.pixels
    if pixels is None or takes_bytes or spec.normalises:
        return spec
    if spec.color is Color.GRAY and max(len(pixels.mean), len(pixels.std)) > 1:
        return spec
    if spec.color is Color.BGR and metadata.color is not Color.BGR:
        return spec
    return replace(spec, mean=pixels.mean, std=pixels.std)


def describe_sources(metadata: Metadata) -> list[str]:
    """Return the part of a model's description that names the files read; empty if none was."""
    return [f'read {" and ".join(metadata.sources)}'] if metadata.sources else []
