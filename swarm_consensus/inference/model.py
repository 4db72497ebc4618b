"""
An ONNX model, validated against its settings and ready to run.

`InferenceNode.process` (node/inference_node.py) turns an image into a belief in three steps:

1. The model's `preprocessor` writes the image into the input buffer (preprocess.py).
2. `LoadedModel.run` returns one number for each label.
3. node/belief_output.py calibrates these to log-likelihoods (likelihood.py), and publishes them on
   the topic `belief`. In consensus_node, the belief goes to core/decide/exchange/own_beliefs.py.

Loading runs all checks in the order in which a user would fix the problems: the file and its input
(session.py), its output, and finally a few real runs.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from importlib.util import find_spec
import math
import os
from pathlib import Path
import time
from typing import TYPE_CHECKING, Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.inference.errors import ModelError, describe_error
from swarm_consensus.inference.exported import (
    describe_assumption,
    describe_sources,
    find_metadata,
    with_preprocessing,
    with_size,
)
from swarm_consensus.inference.labels import abridged, distinct
from swarm_consensus.inference.likelihood import for_two_labels
from swarm_consensus.inference.metadata import Metadata
from swarm_consensus.inference.preprocess import (
    ImagePreprocessor,
    ScanPreprocessor,
    TensorPreprocessor,
)
from swarm_consensus.inference.session import ModelInfo, OpenedModel
from swarm_consensus.inference.shapes import check_output, format_shape, input_shape, picture_size
from swarm_consensus.inference.spec import InputKind, OutputKind, Spec, exact_fraction
from swarm_consensus.inference.subjects.questions import selected_answers

if TYPE_CHECKING:
    from swarm_consensus.inference.inspection.graph import ModelGraph

Preprocessor = ImagePreprocessor | ScanPreprocessor | TensorPreprocessor

OUTPUT_TYPES = ('tensor(float)', 'tensor(float16)', 'tensor(double)')


class ModelInput:
    """
    The input of a classifier or a regression.

    :ivar spec: the settings, with the size and the preprocessing that the metadata adds.
    :ivar assumption: see `LoadedModel`.
    """

    def __init__(self, spec: Spec, opened: OpenedModel, metadata: Metadata) -> None:
        source = opened.source
        self._dtype = opened.input_dtype
        self._brightest = 1.0 if metadata.pixels is None else metadata.pixels.brightest
        takes_bytes = self._dtype == np.uint8
        spec = with_preprocessing(with_size(spec, source.shape, metadata), metadata, takes_bytes)
        self.assumption = describe_assumption(spec, metadata, takes_bytes)
        self.shape = input_shape(spec, source.name, source.shape)
        if spec.crop_fraction and spec.input.is_picture:
            fraction = exact_fraction(picture_size(spec, self.shape)[0], spec.crop_fraction)
            spec = replace(spec, centre_crop=replace(spec.centre_crop, fraction=fraction))
        self.spec = spec

    def make_preprocessor(self) -> Preprocessor:
        """Return a preprocessor with a buffer of its own."""
        if self.spec.input.is_picture:
            return ImagePreprocessor(self.spec, self.shape, self._dtype, self._brightest)
        if self.spec.input is InputKind.LASER_SCAN:
            return ScanPreprocessor(self.spec, self.shape, self._dtype)
        return TensorPreprocessor(self.spec, self.shape, self._dtype)


class LoadedModel:
    """
    A loaded model with its preprocessor.

    :param spec: declared settings, which are checked against the file.
    :param content: ONNX bytes with other parameters to use instead of the declared file; None uses
        the file.
    :raises ModelError: describes the problem and which parameter to change.
    :ivar spec: the settings, completed from the model's metadata and the files next to it.
    :ivar has_single_output: whether it answers with one number, about the second of two labels.
    :ivar assumption: a warning if nothing states the normalisation, otherwise ''. It is not among
        the warnings of `info`, because many such models are right, and their nodes healthy.
    """

    def __init__(self, spec: Spec, content: bytes | None = None) -> None:
        opened = None
        try:
            opened = OpenedModel(spec, content)
            self._prepare(spec, opened)
        except ModelError as error:
            if refusal := _other_kind(spec, is_opened=opened is not None):
                raise ModelError(refusal) from error
            raise

    def _prepare(self, spec: Spec, opened: OpenedModel) -> None:
        self._opened = opened
        if not spec.labels:
            spec = replace(spec, labels=_own_labels(spec, opened))
        # The node must not start if `select` has a label that the model lacks.
        selected_answers(spec.labels, spec.select)
        metadata, warnings = _checked_metadata(spec, opened)
        model_input = ModelInput(spec, opened, metadata)
        spec = model_input.spec
        self.assumption = model_input.assumption
        if metadata.output_kind is not None and 'output_kind' in spec.auto:
            spec = replace(spec, output_kind=metadata.output_kind)
        self.spec = spec
        self._metadata = metadata
        output = choose_output(spec, opened.path, self._opened.session.get_outputs())
        check_output(spec, output.name, output.shape)
        self.preprocessor = model_input.make_preprocessor()
        self._output_names = [output.name]
        self._feed = {opened.source.name: self.preprocessor.buffer}
        self._info = opened.info(model_input.shape, output.name, self._warm_up(), warnings)
        if self.has_single_output:
            self.spec = replace(spec, output_kind=self._single_kind())

    def run(self) -> NDArray[Any]:
        """
        Run the model on the preprocessor's buffer; the GIL is released meanwhile.

        :return: model output of the kind `spec.output_kind`, shape (labels,).
        :raises Exception: any onnxruntime error; see `describe_error`.
        """
        output = self._raw_output()
        if self.has_single_output and output.size == 1:
            return for_two_labels(float(output[0]), self.spec.output_kind)
        return output

    def _raw_output(self) -> NDArray[Any]:
        # onnxruntime reads a contiguous array in place, so the input is not copied.
        (output,) = self._opened.run(self._output_names, self._feed)
        return np.asarray(output).reshape(-1)

    @property
    def info(self) -> ModelInfo:
        """Return the model information, with the current execution providers."""
        return self._opened.with_current_providers(self._info)

    @property
    def has_metadata(self) -> bool:
        """Return whether the model or the files next to it provide metadata."""
        return bool(self._metadata.sources or self._metadata.labels)

    @property
    def description(self) -> str:
        """Return a short description of how the model is interpreted."""
        spec = self.spec
        parts = [f'{len(spec.labels)} labels']
        if spec.select:
            parts.append(f'summed to {len(spec.answers)} answers')
        if self.has_single_output:
            meaning = 'logit' if spec.output_kind is OutputKind.LOGITS else 'probability'
            parts.append(f'one output for the {meaning} of {spec.labels[1]}')
        if self.has_metadata:
            height, width = picture_size(spec, self._info.input_shape)
            parts.append(f'{width}x{height} {spec.color.value} by {spec.fit.value}')
        return ', '.join([*parts, *describe_sources(self._metadata)])

    def _single_kind(self) -> OutputKind:
        """Return the meaning of a single output for two labels."""
        kind = self.spec.output_kind
        if kind is OutputKind.SCORES and self.spec.prior:
            raise ModelError(
                "output_kind is 'scores', but the model has one output and a prior: set "
                "output_kind to 'probabilities'"
            )
        if kind is OutputKind.LOGITS:
            # A probability that is taken for a logit would favour the second label on every frame.
            graph = _graph(self._opened.path)
            found = graph.output_kind(self._output_names[0]) if graph else None
            is_auto = 'output_kind' in self.spec.auto
            if graph is None and is_auto:
                raise ModelError(
                    "the model has a single output: set output_kind to 'probabilities' if it ends "
                    "in a Sigmoid, otherwise to 'logits'"
                )
            if found is OutputKind.SCORES and not is_auto:
                raise ModelError(
                    "output_kind is 'logits', but the single output comes from a Sigmoid: set "
                    "output_kind to 'probabilities'"
                )
            kind = OutputKind.PROBABILITIES if found is OutputKind.SCORES else kind
        return OutputKind.PROBABILITIES if kind is OutputKind.SCORES else kind

    def _warm_up(self) -> float:
        """Run on zeros to warm up memory and kernels before the first frame."""
        quickest = math.nan
        for _ in range(max(1, self.spec.warm_up_runs)):
            begun = time.perf_counter()
            try:
                output = self._raw_output()
            except Exception as error:
                raise ModelError(
                    f'model {self.spec.model} fails on an all-zero test input of shape '
                    f'{list(self.preprocessor.buffer.shape)}: {describe_error(error)}'
                ) from error
            quickest = float(np.fmin(quickest, time.perf_counter() - begun))
            self.has_single_output = (output.size, len(self.spec.labels)) == (1, 2)
            if output.size != len(self.spec.labels) and not self.has_single_output:
                raise ModelError(
                    f'labels has {len(self.spec.labels)} entries, but the model answered with '
                    f'{output.size} numbers: give {output.size} labels, in the order of the '
                    'classes that it was trained on'
                )
        return quickest


def _other_kind(spec: Spec, is_opened: bool) -> str:
    """Return the message for a model that failed to load if it is no classifier, otherwise ''."""
    graph = _graph(Path(spec.model).expanduser())
    # Unless its inputs are the cause, a model that does not open has a more basic problem.
    if graph is None or (not is_opened and graph.has_one_sensor):
        return ''
    guess = graph.guess(len(spec.labels), spec.input.is_picture, spec.output)
    return guess.refusal(f'model {spec.model}') if guess else ''


def _graph(path: Path) -> ModelGraph | None:
    """Return the graph of a file, or None if it cannot be read as ONNX."""
    if find_spec('onnx') is None:
        return None
    # Imported late, because most nodes never need the package onnx.
    from swarm_consensus.inference.inspection.graph import ModelGraph

    try:
        # Reading from a pipe would block forever.
        return ModelGraph(path) if os.path.isfile(path) else None
    except ModelError:
        return None


def _own_labels(spec: Spec, opened: OpenedModel) -> tuple[str, ...]:
    labels = find_metadata(opened.path, opened.properties, spec.task, True).labels
    if not labels:
        raise ModelError(
            'select needs all labels of the model, which records none: set labels or labels_file '
            'in its entry of `inference`'
        )
    return tuple(distinct(labels))


def _checked_metadata(spec: Spec, opened: OpenedModel) -> tuple[Metadata, tuple[str, ...]]:
    """Return an image classifier's metadata, and warnings if it contradicts the labels."""
    if not spec.input.is_picture:
        return Metadata(), ()
    metadata = find_metadata(opened.path, opened.properties, spec.task, False)
    if metadata.class_count not in (0, len(spec.labels)):
        warning = (
            f'ignoring {" and ".join(metadata.sources)} beside it, written for '
            f'{metadata.class_count} classes and not {len(spec.labels)}: correct config.json, or '
            'set the preprocessing with scale, mean and std'
        )
        return Metadata(), () if spec.normalises else (warning,)
    recorded = tuple(distinct(metadata.labels))
    if recorded != spec.labels and set(recorded) == set(spec.labels):
        return metadata, (
            f'labels has another order than the model records ({abridged(recorded)}), so results '
            'get the wrong labels: use that order',
        )
    return metadata, ()


def choose_output(spec: Spec, path: Path, outputs: Sequence[Any]) -> Any:
    """Return the output that `spec.output` names, or the only one; may raise ModelError."""
    each = 'name in `numbers`' if spec.numbers else 'label'
    listed = ', '.join(
        f'{output.name} {format_shape(output.shape)} {output.type}' for output in outputs
    )
    if spec.output:
        chosen = [output for output in outputs if output.name == spec.output]
        if not chosen:
            raise ModelError(
                f'output is {spec.output!r}, but model {path} has no such output: choose one of '
                f'{listed}'
            )
    elif len(outputs) == 1:
        chosen = list(outputs)
    else:
        raise ModelError(
            f'model {path} has {len(outputs)} outputs: set output to the name of the one with a '
            f'number for each {each}: {listed}'
        )
    if chosen[0].type not in OUTPUT_TYPES:
        raise ModelError(
            f'output {chosen[0].name!r} of model {path} is {chosen[0].type}, not one number for '
            f'each {each}: set output to another one of {listed}'
        )
    return chosen[0]
