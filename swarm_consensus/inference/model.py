"""
An ONNX model, validated against its settings and ready to run.

`FramePipeline.process` (node/frame_pipeline.py) turns an image into a belief in three steps:

1. The model's `preprocessor` writes the image into the input buffer (preprocess.py).
2. `LoadedModel.run` returns one number for each label.
3. node/belief_output.py calibrates these to log-likelihoods (likelihood.py), and publishes them on
   the topic `belief`. In consensus_node, the belief goes to core/decide/exchange/own_beliefs.py.

Loading runs all checks in the order in which a user would fix the problems: the file and its input
(session.py), its output, and finally a trial run (inspection/trial_run.py).
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.inference.errors import (
    InvalidOutputError,
    MissingSettingError,
    ModelError,
    NonFiniteOutputError,
)
from swarm_consensus.inference.exported import (
    describe_sources,
    find_metadata,
    with_imagenet_crop,
    with_normalisation,
    with_preprocessing,
    with_size,
)
from swarm_consensus.inference.inspection.lazy_graph import read_graph
from swarm_consensus.inference.inspection.output_kind import (
    find_output_kind,
    output_kind_warning,
    single_output_kind,
)
from swarm_consensus.inference.inspection.trial_run import TrialRun
from swarm_consensus.inference.labels import abridged, distinct
from swarm_consensus.inference.likelihood import as_logits, for_two_labels
from swarm_consensus.inference.metadata import Metadata, read_metadata
from swarm_consensus.inference.preprocess import (
    ImagePreprocessor,
    ScanPreprocessor,
    TensorPreprocessor,
)
from swarm_consensus.inference.session import ModelInfo, OpenedModel
from swarm_consensus.inference.shapes import check_output, format_shape, input_shape, picture_size
from swarm_consensus.inference.spec import (
    InputKind,
    Normalisation,
    OutputKind,
    Spec,
    exact_fraction,
)
from swarm_consensus.inference.subjects.questions import selected_answers

Preprocessor = ImagePreprocessor | ScanPreprocessor | TensorPreprocessor

OUTPUT_TYPES = ('tensor(float)', 'tensor(float16)', 'tensor(double)')
FLOAT16_MAX = float(np.finfo(np.float16).max)


class ModelInput:
    """
    The input of a classifier or a regression.

    :raises ModelError: it cannot be filled, or its normalisation is unknown.
    :ivar spec: the settings, with the size and the preprocessing that the metadata adds.
    """

    def __init__(self, spec: Spec, opened: OpenedModel, metadata: Metadata) -> None:
        source = opened.source
        self._dtype = opened.input_dtype
        spec = with_size(spec, source.shape, metadata)
        self.shape = input_shape(spec, source.name, source.shape)
        if spec.input.is_picture:
            metadata = with_normalisation(metadata, spec, opened)
            metadata = with_imagenet_crop(metadata, spec, picture_size(spec, self.shape)[0])
        self._brightest = 1.0 if metadata.pixels is None else metadata.pixels.brightest
        spec = with_preprocessing(spec, metadata, opened.takes_bytes)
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
    """

    def __init__(self, spec: Spec, content: bytes | None = None) -> None:
        opened = None
        try:
            opened = OpenedModel(spec, content)
            self._prepare(spec, opened)
        except MissingSettingError:
            raise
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
        output = choose_output(spec, opened.path, self._opened.session.get_outputs())
        check_output(spec, output.name, output.shape)
        metadata, warnings = _checked_metadata(spec, opened)
        model_input = ModelInput(spec, opened, metadata)
        self.spec = model_input.spec
        self._metadata = metadata
        self.preprocessor = model_input.make_preprocessor()
        self._output_names = [output.name]
        self._feed = {opened.source.name: self.preprocessor.buffer}
        trial = trial_run(opened, self._output_names, self.preprocessor, spec)
        kind, doubt = self._checked_kind(trial)
        self.spec = replace(self.spec, output_kind=kind)
        warnings += (doubt,) if doubt else ()
        self._info = opened.info(model_input.shape, output.name, trial.run_time_s, warnings)

    def run(self) -> NDArray[Any]:
        """
        Run the model on the preprocessor's buffer; the GIL is released meanwhile.

        :return: model output of the kind `spec.output_kind`, shape (labels,).
        :raises Exception: any onnxruntime error; see `describe_error`.
        """
        # onnxruntime reads a contiguous array in place, so the input is not copied.
        (answer,) = self._opened.run(self._output_names, self._feed)
        output = np.asarray(answer).reshape(-1)
        if self.has_single_output and output.size == 1:
            return for_two_labels(float(output[0]), self.spec.output_kind)
        return output

    def set_preprocessing(self, declared: Spec) -> None:
        """Prepare the next images as if the model were loaded with this; may raise ModelError."""
        wanted = ModelInput(declared, self._opened, self._metadata).make_preprocessor()
        assert isinstance(wanted, ImagePreprocessor)
        assert isinstance(self.preprocessor, ImagePreprocessor)
        self.preprocessor.imitate(wanted)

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
        if spec.output_kind is not OutputKind.LOGITS and not self.has_single_output:
            parts.append(f'gives {spec.output_kind.value}')
        if self.has_metadata:
            height, width = picture_size(spec, self._info.input_shape)
            parts.append(f'{width}x{height} {spec.color.value} by {spec.fit.value}')
        return ', '.join([*parts, *describe_sources(self._metadata)])

    def _checked_kind(self, trial: TrialRun) -> tuple[OutputKind, str]:
        """Return what the output means, and a warning or ''; raise ModelError if it is unusable."""
        spec = self.spec
        (name,) = self._output_names
        answers = np.stack([output.reshape(-1) for (output,) in trial.answers]).astype(np.float64)
        numbers = answers.shape[1]
        self.has_single_output = (numbers, len(spec.labels)) == (1, 2)
        if numbers != len(spec.labels) and not self.has_single_output:
            raise ModelError(
                f'labels has {len(spec.labels)} entries, but the model answered with {numbers} '
                f'numbers: give {numbers} labels, in the order of the classes that it was trained '
                'on'
            )
        kind = spec.output_kind
        if self.has_single_output:
            kind = single_output_kind(self._opened, name, spec)
        # A model that the robots train may begin without any opinion.
        is_untrained = spec.exchange and np.isfinite(answers).all() and not np.ptp(answers)
        if not is_untrained:
            # The logarithm of a probability may be minus infinity.
            trial.require_sight(lambda outputs: np.maximum(outputs[0], -FLOAT16_MAX), 'outputs')
        answers = answers[~(np.isnan(answers) | np.isposinf(answers)).any(axis=1)]
        is_auto = 'output_kind' in spec.auto
        if self.has_single_output:
            answers = np.stack([for_two_labels(number, kind) for (number,) in answers])
        elif is_auto:
            kind = self._metadata.output_kind or find_output_kind(self._opened, name, answers)
        try:
            for answer in answers:
                as_logits(answer, kind)
        except (InvalidOutputError, NonFiniteOutputError) as error:
            raise ModelError(f'on a test input, {error}') from error
        is_stated = not (is_auto or self.has_single_output)
        return kind, output_kind_warning(answers, kind) if is_stated else ''


def trial_run(
    opened: OpenedModel, outputs: Sequence[str], preprocessor: Preprocessor, spec: Spec
) -> TrialRun:
    """Run a classifier or a regression on synthetic input; raise ModelError if it fails."""
    span = preprocessor.span if isinstance(preprocessor, ImagePreprocessor) else (0.0, 1.0)
    feed = {opened.source.name: preprocessor.buffer}
    return TrialRun(opened, outputs, feed, span=span, runs=spec.warm_up_runs)


def _other_kind(spec: Spec, is_opened: bool) -> str:
    """Return the message for a model that failed to load if it is no classifier, otherwise ''."""
    graph = read_graph(Path(spec.model).expanduser())
    # Unless its inputs are the cause, a model that does not open has a more basic problem.
    if graph is None or (not is_opened and graph.has_one_sensor):
        return ''
    guess = graph.guess(len(spec.labels), spec.input.is_picture, spec.output)
    return guess.refusal(f'model {spec.model}') if guess else ''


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
        if spec.normalises or spec.normalisation or opened.takes_bytes:
            return read_metadata(opened.properties), ()
        raise MissingSettingError(
            f'{" and ".join(metadata.sources)} beside it are for {metadata.class_count} classes, '
            f'and not {len(spec.labels)}. Correct config.json or the labels, or state the '
            'normalisation',
            'normalisation',
            [each.value for each in Normalisation],
        )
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
