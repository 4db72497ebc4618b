"""
A session of onnxruntime on the first execution provider that works; the CPU is the last resort.

onnxruntime's own fallback is off. It would only print the reason, and it reacts only to `EPFail`,
whereas a missing CUDA kernel raises `Fail`.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
import threading
from typing import Any

from numpy.typing import NDArray
import onnxruntime

from swarm_consensus.core.base.values import value
from swarm_consensus.core.ros.processes.progress import PROGRESS
from swarm_consensus.inference.accelerators.engine import (
    BUILD_IN_PROCESS,
    NoCacheError,
    TensorRtEngine,
)
from swarm_consensus.inference.accelerators.providers import (
    CPU,
    TENSORRT,
    choose_providers,
    describe_fallback,
    describe_provider_error,
    parse_options,
)
from swarm_consensus.inference.accelerators.shared_sessions import shared_session, turn_of
from swarm_consensus.inference.errors import ModelError, describe_error
from swarm_consensus.inference.model_files import hash_model
from swarm_consensus.inference.spec import Spec

# onnxruntime log level for errors only; this package writes its own warnings.
LOG_ERRORS = 3
NO_ENGINE = 'has no engine yet; inference_node builds one, which can take 20 minutes'

_Feed = Mapping[str, NDArray[Any]]


class SessionError(Exception):
    """No provider can load the model; the message says why."""


@value
class RunningSession:
    """
    A session, and what to report about it.

    :param providers: its active providers, in order.
    :param fallback: why wanted providers are unused; '' if all are used.
    """

    session: onnxruntime.InferenceSession
    providers: tuple[str, ...]
    fallback: str


class ProviderChain:
    """
    Runs a model, and changes its providers if one fails or gets its engine; thread-safe.

    :param content: as for `OpenedModel`.
    :raises ModelError: the providers or their options are invalid.
    :raises SessionError: the model cannot be loaded.
    :ivar running: replaced as a whole, so it can be read while another thread opens a session.
    :ivar unused: for each available provider that is left out, a phrase that says why.
    """

    def __init__(self, spec: Spec, path: Path, sha256: str, content: bytes | None) -> None:
        self._spec = spec
        self._sha256 = sha256
        self._source = str(path) if content is None else content
        self._choice = choose_providers(
            spec.providers, onnxruntime.get_all_providers(), onnxruntime.get_available_providers()
        )
        self._options = parse_options(spec.provider_options, spec.providers)
        self._lock = threading.Lock()
        self._engine: TensorRtEngine | None = None
        self._cpu_session: onnxruntime.InferenceSession | None = None
        self.unused: dict[str, str] = {}
        self.warnings: tuple[str, ...] = ()
        if TENSORRT in self._choice.use:
            self._find_engine(content)
        try:
            self.running = self._open()
        except SessionError:
            if not self.awaits_engine:
                raise
            # The graph may have operators that only TensorRT knows.
            assert self._engine is not None
            with PROGRESS.slow_work():
                self._set_engine_problem(self._engine.build(lambda: True))
            self.running = self._open()

    @property
    def awaits_engine(self) -> bool:
        """Whether TensorRT is unused until `build_engine` is called."""
        return self.unused.get(TENSORRT) == NO_ENGINE

    def build_engine(self, is_wanted: Callable[[], bool]) -> None:
        """Build the engine in a child process, and then use it. The model can run meanwhile."""
        assert self._engine is not None
        problem = self._engine.build(is_wanted)
        if not is_wanted():
            return
        if not self._is_file_unchanged():
            problem = 'is unused, because the model file has changed: restart the node'
        with self._lock:
            self._set_engine_problem(problem)
            self.running = self._described(self.running.session) if problem else self._open()

    def run(self, output_names: Sequence[str], feed: _Feed) -> Any:
        """Return the outputs; raise the error of onnxruntime if the CPU fails too."""
        while True:
            running = self.running
            try:
                with turn_of(running.session):
                    return running.session.run(output_names, feed)
            except Exception as error:
                # A fault of the input or of the graph must not cost the accelerator.
                if running.providers == (CPU,) or not self._runs_on_cpu(output_names, feed):
                    raise
                if not self._is_file_unchanged():
                    raise
                self._drop_first_provider(running, error)

    def _find_engine(self, content: bytes | None) -> None:
        try:
            engine = TensorRtEngine(self._spec, self._sha256, content, self._options[TENSORRT])
        except NoCacheError as error:
            self.warnings = (
                f'TensorRT has no cache ({error}), so each load of the model builds its engine, '
                'and can block the node for minutes',
            )
            return
        self._options[TENSORRT] = engine.options
        if self._spec.engine_timeout == BUILD_IN_PROCESS:
            return
        self._engine = engine
        self._set_engine_problem(NO_ENGINE if engine.needs_build else engine.problem)

    def _set_engine_problem(self, problem: str) -> None:
        if problem:
            self.unused[TENSORRT] = problem
        else:
            self.unused.pop(TENSORRT, None)

    def _is_file_unchanged(self) -> bool:
        """Return whether a new session would run the model whose hash this node reports."""
        if isinstance(self._source, bytes):
            return True
        try:
            return hash_model(Path(self._source)) == self._sha256
        except ModelError:
            return False

    def _runs_on_cpu(self, output_names: Sequence[str], feed: _Feed) -> bool:
        try:
            if self._cpu_session is None:
                self._cpu_session = self._create_session([CPU])
            self._cpu_session.run(output_names, feed)
        except Exception:  # noqa: BLE001 -- the caller raises the accelerator's error instead
            return False
        return True

    def _drop_first_provider(self, failed: RunningSession, error: Exception) -> None:
        with self._lock:
            if failed is self.running:
                reason = f'failed while running the model: {describe_provider_error(error)}'
                self._leave_out(next(name for name in failed.providers if name != CPU), reason)
                self.running = self._open()

    def _leave_out(self, provider: str, reason: str) -> None:
        self.unused[provider] = reason
        if provider == TENSORRT and self._engine is not None:
            try:
                self._engine.mark_untested()
            except OSError as error:
                self.unused[provider] += f'; its cache cannot be written: {error}'

    def _open(self) -> RunningSession:
        wanted = dict.fromkeys((*self._choice.use, CPU))
        names = [name for name in wanted if name not in self.unused]
        # A provider is blamed only once the model has loaded without it.
        failures: dict[str, str] = {}
        while True:
            try:
                session = self._session_for(names)
                break
            except Exception as error:
                if names == [CPU]:
                    others = [f'{name} {reason}' for name, reason in self.unused.items()]
                    raise SessionError('; '.join([describe_error(error), *others])) from error
                failed = next(name for name in names if name != CPU)
                names.remove(failed)
                failures[failed] = f'did not start: {describe_provider_error(error)}'
        # onnxruntime only prints a warning if the libraries of a provider are missing.
        failures |= {name: 'did not start' for name in names if name not in session.get_providers()}
        for name, reason in failures.items():
            self._leave_out(name, reason)
        self._cpu_session = None
        return self._described(session)

    def _described(self, session: onnxruntime.InferenceSession) -> RunningSession:
        providers = tuple(session.get_providers())
        fallback = describe_fallback(self._choice, providers, self.unused)
        return RunningSession(session, providers, fallback)

    def _session_for(self, providers: Sequence[str]) -> onnxruntime.InferenceSession:
        spec = self._spec
        threads = (spec.threads_intra, spec.threads_inter, spec.spin)
        path = self._source if isinstance(self._source, str) else ''
        key = (path, self._sha256, *providers, *spec.provider_options, *threads)
        return shared_session(key, lambda: self._create_session(providers))

    # Before 1.31, onnxruntime holds the GIL while it loads a model.
    @PROGRESS.slow_work()
    def _create_session(self, providers: Sequence[str]) -> onnxruntime.InferenceSession:
        spec = self._spec
        options = onnxruntime.SessionOptions()
        options.log_severity_level = LOG_ERRORS
        options.intra_op_num_threads = spec.threads_intra
        options.inter_op_num_threads = spec.threads_inter
        # A spin-waiting thread takes CPU time from the robot's other nodes.
        for pool in ('intra', 'inter'):
            entry = f'session.{pool}_op.allow_spinning'
            options.add_session_config_entry(entry, str(int(spec.spin)))
        session = onnxruntime.InferenceSession(
            self._source,
            options,
            providers=[(name, self._options.get(name, {})) for name in providers],
            enable_fallback=False,
        )
        # Older releases ignore that argument.
        session.disable_fallback()
        return session
