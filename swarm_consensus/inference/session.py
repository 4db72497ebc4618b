"""
Loading and validation of an ONNX file, shared by classifiers and detectors.

Checks run in the order in which a user would fix the problems: the file, its hash, parsing, then
its input.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
import hashlib
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.values import value
from swarm_consensus.core.processes.progress import PROGRESS
from swarm_consensus.inference.accelerators.providers import (
    CPU,
    TENSORRT,
    choose_providers,
    describe_fallback,
    parse_options,
    with_engine_cache,
)
from swarm_consensus.inference.errors import ModelError, describe_error
from swarm_consensus.inference.model_files import hash_file, hash_model
from swarm_consensus.inference.shapes import Axis, format_shape
from swarm_consensus.inference.spec import ModelTask, Spec

try:
    import onnxruntime
except ModuleNotFoundError as error:
    # requirements-ros.txt leaves it out, so that it cannot replace a build with an accelerator.
    error.add_note('Install it with `pip install onnxruntime`, or a build for your accelerator.')
    raise

INPUT_TYPES: dict[str, type] = {
    'tensor(float)': np.float32,
    'tensor(float16)': np.float16,
    'tensor(double)': np.float64,
    'tensor(uint8)': np.uint8,
}
# Extra detector inputs: the image size (RT-DETR, D-FINE) and the mask of valid pixels (DETR).
SIZE_INPUT = 'orig_target_sizes'
MASK_INPUT = 'pixel_mask'
# Magic bytes of formats that are often mistaken for ONNX.
_OTHER_FORMATS = {
    b'PK\x03\x04': 'it is a PyTorch, Keras or zip file: export it with torch.onnx.export',
    b'\x89HDF': 'it is a Keras file: convert it with tf2onnx',
    b'version https://git-lfs': 'it is a Git LFS pointer: run `git lfs pull`',
}
# onnxruntime log level for errors only; this package writes its own warnings.
LOG_ERRORS = 3


@value
class ModelInfo:
    """
    Information gathered while loading a model.

    :param sha256: hex hash of the model's files (`hash_model`), or of its replacement content.
    :param providers: active execution providers, in order.
    :param fallback: description of the wanted providers that are unused; '' if all are used.
    :param run_time: duration of the fastest warm-up run in seconds; NaN without warm-up.
    :param warnings: guesses and suspected problems, and how to resolve them.
    """

    path: Path
    sha256: str
    input_shape: tuple[int, ...]
    output_name: str
    providers: tuple[str, ...]
    fallback: str
    run_time: float
    warnings: tuple[str, ...] = ()


class OpenedModel:
    """
    A model loaded by onnxruntime, with its sensor input identified.

    :param spec: declared settings, which are checked against the file.
    :param content: ONNX bytes to use instead of the declared file; None uses the file.
    :raises ModelError: describes the problem and which parameter to change.
    :ivar source: onnxruntime's description of the sensor input.
    :ivar properties: the metadata of the file.
    :ivar others: axes of a detector's `SIZE_INPUT` and `MASK_INPUT`, if it has them.
    """

    def __init__(self, spec: Spec, content: bytes | None = None) -> None:
        self.path = Path(spec.model).expanduser().absolute()
        if content is None:
            self.sha256 = hash_model(self.path)
            _check_hash(self.path, self.sha256, spec.model_hash.lower())
        else:
            self.sha256 = hashlib.sha256(content).hexdigest()
        self._choice = choose_providers(
            spec.providers, onnxruntime.get_all_providers(), onnxruntime.get_available_providers()
        )
        self._errors: dict[str, str] = {}
        self.session = self._open(spec, content)
        self._started = self.session.get_providers()
        self.properties: dict[str, str] = self.session.get_modelmeta().custom_metadata_map
        inputs = self.session.get_inputs()
        self.others: dict[str, list[Axis]] = {}
        if spec.task is ModelTask.DETECTION:
            auxiliary = [tensor for tensor in inputs if tensor.name in (SIZE_INPUT, MASK_INPUT)]
            self.others = {tensor.name: tensor.shape for tensor in auxiliary}
            inputs = [tensor for tensor in inputs if tensor not in auxiliary]
        if len(inputs) != 1:
            names = ', '.join(f'{tensor.name} {format_shape(tensor.shape)}' for tensor in inputs)
            raise ModelError(
                f'model {self.path} has {len(inputs)} inputs ({names}), but one sensor can fill '
                'only one: export the model with a single input, the others made constant'
            )
        self.source = inputs[0]
        if self.source.type not in INPUT_TYPES:
            raise ModelError(
                f'input {self.source.name!r} of model {self.path} is {self.source.type}: one of '
                f'{", ".join(INPUT_TYPES)} can be given; put a Cast in front of it'
            )

    @property
    def input_dtype(self) -> np.dtype[Any]:
        """Return the numpy type of the input."""
        return np.dtype(INPUT_TYPES[self.source.type])

    def run(self, output_names: Sequence[str], feed: Mapping[str, NDArray[Any]]) -> list[Any]:
        """Run the model; raise any error of onnxruntime."""
        return list(self.session.run(output_names, feed))

    def info(
        self, shape: tuple[int, ...], output_name: str, run_time: float, warnings: tuple[str, ...]
    ) -> ModelInfo:
        """Return the information gathered while loading."""
        return ModelInfo(
            path=self.path,
            sha256=self.sha256,
            input_shape=shape,
            output_name=output_name,
            providers=tuple(self._started),
            fallback=describe_fallback(self._choice, self._started, self._errors),
            run_time=run_time,
            warnings=warnings,
        )

    def with_current_providers(self, info: ModelInfo) -> ModelInfo:
        """Return `info` with the current providers; onnxruntime drops one that fails a run."""
        running = tuple(self.session.get_providers())
        if running == info.providers:
            return info
        failed = ', '.join(name for name in info.providers if name not in running)
        fallback = f'running on {running[0]}: {failed} failed while running the model'
        return replace(info, providers=running, fallback=fallback)

    # Before 1.31, onnxruntime holds the GIL while it loads a model.
    @PROGRESS.slow_work()
    def _open(self, spec: Spec, content: bytes | None) -> onnxruntime.InferenceSession:
        """Start a session on the first provider that works; the CPU is the last resort."""
        options = parse_options(spec.provider_options, spec.providers)
        if TENSORRT in self._choice.use:
            options[TENSORRT] = with_engine_cache(options[TENSORRT], self.sha256)
        names = list(dict.fromkeys((*self._choice.use, CPU)))
        while True:
            try:
                # onnxruntime's own fallback would only print the reason.
                session = onnxruntime.InferenceSession(
                    str(self.path) if content is None else content,
                    _session_options(spec),
                    providers=[(name, options.get(name, {})) for name in names],
                    enable_fallback=False,
                )
            except Exception as error:
                if names == [CPU]:
                    what = _format_of(self.path) if content is None else f'{len(content)} bytes'
                    raise ModelError(
                        f'model {self.path} is not an ONNX model that onnxruntime '
                        f'{onnxruntime.__version__} can load ({what}): {describe_error(error)}'
                    ) from error
                failed = next(name for name in names if name != CPU)
                names.remove(failed)
                self._errors[failed] = describe_error(error)
            else:
                session.enable_fallback()
                return session


def _check_hash(path: Path, sha256: str, wanted: str) -> None:
    if wanted in ('', sha256):
        return
    if wanted == hash_file(path):
        raise ModelError(
            f'model_hash covers only the graph of model {path}, and not its weight files: if these '
            f'are the right weights, set model_hash to {sha256}'
        )
    raise ModelError(
        f'model {path} has SHA-256 {sha256}, but model_hash asks for {wanted}: it is another '
        'model, or was changed or damaged on the way; copy the right file, or set model_hash to '
        'what it is'
    )


def _session_options(spec: Spec) -> onnxruntime.SessionOptions:
    options = onnxruntime.SessionOptions()
    options.log_severity_level = LOG_ERRORS
    options.intra_op_num_threads = spec.threads_intra
    options.inter_op_num_threads = spec.threads_inter
    # A spin-waiting thread takes CPU time from the robot's other nodes.
    for pool in ('intra', 'inter'):
        options.add_session_config_entry(f'session.{pool}_op.allow_spinning', str(int(spec.spin)))
    return options


def _format_of(path: Path) -> str:
    """Describe the actual format of a file that fails to load, and suggest a fix."""
    with path.open('rb') as file:
        head = file.read(64)
    for begin, what in _OTHER_FORMATS.items():
        if head.startswith(begin):
            return what
    if head[4:8] == b'TFL3':
        return 'it is a TensorFlow Lite file: convert it with tf2onnx'
    return (
        f'{path.stat().st_size} bytes; truncated, of another format, or with operators that it '
        'does not know: export it to ONNX again'
    )
