"""
Builds the TensorRT engine of a model in a child process, once.

A build can take 20 minutes, and onnxruntime before 1.31 holds the GIL meanwhile. The child is
engine_child.py.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from pathlib import Path
import tempfile
import time

import msgspec
import onnxruntime

from swarm_consensus.core.base.values import value
from swarm_consensus.core.ros.processes.expendable import describe_crash, run_expendable
from swarm_consensus.inference.accelerators.engine_cache import (
    BuildRecord,
    BuildState,
    EngineDirectory,
    default_cache,
)
from swarm_consensus.inference.accelerators.gpu_identity import gpu_identity
from swarm_consensus.inference.accelerators.providers import TENSORRT, parse_options
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.model_files import hash_model
from swarm_consensus.inference.spec import Spec

CACHE_ENABLE = 'trt_engine_cache_enable'
CACHE_PATH = 'trt_engine_cache_path'
# The `engine_timeout` of the child, which users cannot set: it loads the model without a child.
BUILD_IN_PROCESS = 0.0
_CHILD = 'swarm_consensus.inference.accelerators.engine_child'


class NoCacheError(Exception):
    """TensorRT cannot keep an engine; the message says why."""


@value
class BuildJob:
    """The input of the child: the arguments of `load`, and the directory for its record."""

    spec: Spec
    content: bytes | None
    directory: str


class TensorRtEngine:
    """
    The engine of one model on this computer.

    :param content: as for `OpenedModel`.
    :param options: TensorRT's options, as the user has set them.
    :raises ModelError: the options are invalid, or the cache that they name cannot be created.
    :raises NoCacheError: the cache is switched off, or the default cache cannot be created.
    :ivar options: TensorRT's options with the cache.
    """

    def __init__(
        self, spec: Spec, sha256: str, content: bytes | None, options: Mapping[str, str]
    ) -> None:
        if options.get(CACHE_ENABLE) in ('false', '0'):
            raise NoCacheError(f'tensorrt.{CACHE_ENABLE} is false')
        # The child must not build another model, if the file is replaced meanwhile.
        self._spec = replace(spec, model_hash=sha256)
        self._content = content
        device_id = options.get('device_id', '0')
        if not device_id.isdecimal():
            raise ModelError(f'tensorrt.device_id is {device_id!r}: give the number of a GPU')
        key = {
            'model': sha256,
            # onnxruntime names an engine after the file.
            'file': Path(spec.model).name if content is None else '',
            'input': (spec.input_width, spec.input_height, spec.input_length),
            'options': sorted(
                item for item in options.items() if item[0] not in (CACHE_ENABLE, CACHE_PATH)
            ),
            'onnxruntime': onnxruntime.__version__,
            'gpu': gpu_identity(int(device_id)),
        }
        try:
            cache = Path(options.get(CACHE_PATH) or default_cache()).expanduser().absolute()
            self._directory = EngineDirectory.open(cache, key)
        except (OSError, RuntimeError) as error:
            if CACHE_PATH in options:
                raise ModelError(f'tensorrt.{CACHE_PATH} cannot be created: {error}') from error
            raise NoCacheError(f'{error}; set tensorrt.{CACHE_PATH}') from error
        self.options = {**options, CACHE_ENABLE: 'true', CACHE_PATH: str(self._directory.path)}

    @property
    def needs_build(self) -> bool:
        """Whether `build` has work to do."""
        record = self._directory.read_record()
        return record.state is not BuildState.READY and not record.blocks_retry

    @property
    def problem(self) -> str:
        """Why the engine cannot be used; '' if it can."""
        record = self._directory.read_record()
        if record.state is BuildState.READY:
            return ''
        if record.state is BuildState.FAILED:
            return f'{record.error}; to retry at the next start, delete {self._directory.path}'
        return record.error or 'has no engine, because its build was cancelled'

    def build(self, is_wanted: Callable[[], bool]) -> str:
        """Build the engine unless it exists; return '' if it does now, or else why it does not."""
        directory = self._directory
        try:
            with directory.locked(is_wanted) as lock:
                if lock is not None and self.needs_build:
                    if directory.read_record().state is not BuildState.UNTESTED:
                        directory.delete_engine_files()
                    has_old_files = bool(directory.engine_files())
                    self._run_child(lock, is_wanted)
                    if has_old_files and directory.read_record().state is BuildState.FAILED:
                        directory.delete_engine_files()
                        self._run_child(lock, is_wanted)
        except OSError as error:
            return f'cannot build an engine: {error}'
        return self.problem

    def mark_untested(self) -> None:
        """Let the next build test the files, and replace them if they fail; raise OSError."""
        self._directory.write_record(BuildRecord())

    def _run_child(self, lock: int, is_wanted: Callable[[], bool]) -> None:
        began_s = time.monotonic()
        timeout_s = self._spec.engine_timeout
        self._directory.write_record(BuildRecord(BuildState.BUILDING))
        job = BuildJob(self._spec, self._content, str(self._directory.path))
        with tempfile.NamedTemporaryFile(prefix='swarm_engine_') as file:
            file.write(msgspec.msgpack.encode(job))
            file.flush()
            code = run_expendable(_CHILD, file.name, timeout_s, is_wanted, [lock])
        if code == 0 or not is_wanted():
            return
        if code is None:
            error = f'built no engine within engine_timeout, which is {timeout_s:g} s'
        else:
            error = f'built no engine, since it {describe_crash(code)}'
        self._directory.write_record(failure_record(error, began_s))


def missing_engine(spec: Spec) -> TensorRtEngine | None:
    """Return the TensorRT engine that a model file needs and lacks; raise ModelError."""
    if TENSORRT not in spec.providers or TENSORRT not in onnxruntime.get_available_providers():
        return None
    options = parse_options(spec.provider_options, spec.providers)[TENSORRT]
    try:
        engine = TensorRtEngine(spec, hash_model(Path(spec.model).expanduser()), None, options)
    except NoCacheError:
        # Loading the model warns of this.
        return None
    return engine if engine.needs_build else None


def failure_record(error: str, began_s: float) -> BuildRecord:
    """Return the record of a build that began at a monotonic time, and has just failed."""
    return BuildRecord(BuildState.FAILED, error, time.time(), time.monotonic() - began_s)
