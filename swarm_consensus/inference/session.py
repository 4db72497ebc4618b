"""
Loading and validation of an ONNX file, shared by classifiers and detectors.

Checks run in the order in which a user would fix the problems: the file, its hash, parsing, then
its input.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import cached_property
import hashlib
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.values import value
from swarm_consensus.core.ros.processes.installation import install_command, numpy_cure
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.inspection.lazy_graph import read_graph
from swarm_consensus.inference.model_files import (
    NotOnnxError,
    hash_file,
    hash_model,
    read_graph_file,
)
from swarm_consensus.inference.shapes import Axis, format_shape
from swarm_consensus.inference.spec import ModelTask, Spec

try:
    import onnxruntime
except ModuleNotFoundError as error:
    # requirements-ros.txt leaves it out, so that it cannot replace a build with an accelerator.
    error.add_note(f'Install a build for your accelerator, or: {install_command("onnxruntime")}')
    raise
except ImportError as error:
    if cure := numpy_cure(error):
        error.add_note(f'onnxruntime cannot be imported. {cure}')
    raise

from swarm_consensus.inference.accelerators.chain import ProviderChain, SessionError

if TYPE_CHECKING:
    from swarm_consensus.inference.inspection.graph import ModelGraph

INPUT_TYPES: dict[str, type] = {
    'tensor(float)': np.float32,
    'tensor(float16)': np.float16,
    'tensor(double)': np.float64,
    'tensor(uint8)': np.uint8,
}
# Extra detector inputs: the image size (RT-DETR, D-FINE) and the mask of valid pixels (DETR).
SIZE_INPUT = 'orig_target_sizes'
MASK_INPUT = 'pixel_mask'
_SELECTING_OPERATORS = ('NonMaxSuppression', 'TopK', 'EfficientNMS_TRT', 'BatchedNMSDynamic_TRT')
# Magic bytes of formats that are often mistaken for ONNX.
_OTHER_FORMATS = {
    b'PK\x03\x04': 'it is a PyTorch, Keras or zip file: export it with torch.onnx.export',
    b'\x89HDF': 'it is a Keras file: convert it with tf2onnx',
    b'version https://git-lfs': 'it is a Git LFS pointer: run `git lfs pull`',
}


@value
class ModelInfo:
    """
    Information gathered while loading a model.

    :param sha256: hex hash of the model's files (`hash_model`), or of its replacement content.
    :param providers: active execution providers, in order.
    :param fallback: description of the wanted providers that are unused; '' if all are used.
    :param run_time: duration of the fastest warm-up run in seconds; NaN without warm-up.
    :param warnings: suspected problems, and how to resolve them.
    :param chain: changes the providers of the running model.
    """

    path: Path
    sha256: str
    input_shape: tuple[int, ...]
    output_name: str
    providers: tuple[str, ...]
    fallback: str
    run_time: float
    warnings: tuple[str, ...] = ()
    chain: ProviderChain | None = None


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
        self._content = content
        if content is None:
            self.sha256 = hash_model(self.path)
            _check_hash(self.path, self.sha256, spec.model_hash.lower())
        else:
            self.sha256 = hashlib.sha256(content).hexdigest()
        try:
            self._chain = ProviderChain(spec, self.path, self.sha256, content)
        except SessionError as error:
            what = _format_of(self.path) if content is None else f'{len(content)} bytes'
            raise ModelError(
                f'model {self.path} is not an ONNX model that onnxruntime '
                f'{onnxruntime.__version__} can load ({what}): {error}'
            ) from error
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

    @property
    def takes_bytes(self) -> bool:
        """Return whether the input is uint8, in which case the model normalises it."""
        return bool(self.input_dtype == np.uint8)

    @property
    def session(self) -> onnxruntime.InferenceSession:
        """Return the current session, to describe the model; use `run` to run it."""
        return self._chain.running.session

    @property
    def is_quantised(self) -> bool:
        """Return whether its graph rounds some results to integers."""
        return not self._operators.isdisjoint(('DequantizeLinear', 'DynamicQuantizeLinear'))

    @property
    def selects_boxes(self) -> bool:
        """Return whether its graph has a suppression, or picks its best candidates."""
        return not self._operators.isdisjoint(_SELECTING_OPERATORS)

    @cached_property
    def _operators(self) -> frozenset[str]:
        try:
            return read_graph_file(self.path).operators
        except NotOnnxError:
            # onnxruntime also loads its own format.
            return frozenset()

    def read_graph(self) -> ModelGraph | None:
        """Return its graph, or None if that cannot be read. This is slow."""
        return read_graph(self.path, self._content)

    def run(self, output_names: Sequence[str], feed: Mapping[str, NDArray[Any]]) -> Any:
        """Return the outputs; if a provider fails, those of the next. Raise onnxruntime's error."""
        return self._chain.run(output_names, feed)

    def info(
        self, shape: tuple[int, ...], output_name: str, run_time: float, warnings: tuple[str, ...]
    ) -> ModelInfo:
        """Return the information gathered while loading."""
        running = self._chain.running
        return ModelInfo(
            path=self.path,
            sha256=self.sha256,
            input_shape=shape,
            output_name=output_name,
            providers=running.providers,
            fallback=running.fallback,
            run_time=run_time,
            warnings=(*warnings, *self._chain.warnings),
            chain=self._chain,
        )

    def with_current_providers(self, info: ModelInfo) -> ModelInfo:
        """Return `info` with the current providers, which can change while the model runs."""
        running = self._chain.running
        if running.fallback == info.fallback:
            return info
        return replace(info, providers=running.providers, fallback=running.fallback)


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
