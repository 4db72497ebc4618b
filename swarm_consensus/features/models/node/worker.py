"""
Worker thread of consensus_node for model computations, and its file storage.

The runtime thread only submits jobs and receives their results as inputs.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
import hashlib
from pathlib import Path
from queue import SimpleQueue
import threading

from swarm_consensus.core.base.blobs import HASH_BYTES, Blob, cut, join
from swarm_consensus.core.base.problems import ParametersError
from swarm_consensus.core.base.values import value
from swarm_consensus.core.loop.values.events import Input
from swarm_consensus.core.storage.budget import DataKind, RobotDisk
from swarm_consensus.core.storage.files import atomic_write
from swarm_consensus.core.storage.turns import start_thread
from swarm_consensus.features.models.chunks import FolderChunks
from swarm_consensus.features.models.messages import (
    ModelContributed,
    ModelDamaged,
    ModelJob,
    ModelMade,
    ModelReady,
)
from swarm_consensus.features.models.protocol.contributions import ContributionManifest
from swarm_consensus.features.models.protocol.exchange import Ready
from swarm_consensus.features.models.protocol.merge import Rule
from swarm_consensus.features.models.protocol.model_work import (
    ContributionError,
    Made,
    contribute,
    make,
    parameters_of,
)
from swarm_consensus.features.models.protocol.quantise import Encoding, ErrorFeedback
from swarm_consensus.features.models.protocol.version import ModelVersion
from swarm_consensus.features.models.runtime.setup import ModelSetup
from swarm_consensus.inference.parameter_file import arrays_from_bytes, read_arrays, write_arrays
from swarm_consensus.inference.parameters.architecture import Architecture, Vector, to_bytes

CHUNKS_BYTES_MAX = 2 << 30
# Each boot has its own range of contribution versions, so no counter needs to be persisted.
VERSIONS_A_BOOT = 1 << 20
# Parameter files are named after the hash of their root chunk.
_PARAMETERS_FILE = '[0-9a-f]' * (2 * HASH_BYTES) + '.npz'


@value
class SharedModel:
    """
    A model of this robot that takes part in the exchange.

    :param initial: parameters from the model file, shape (architecture.count,).
    """

    name: str
    architecture: Architecture
    initial: Vector
    encoding: Encoding
    rule: Rule
    merge_at: int


@value
class Candidate:
    """
    A version that this robot could propose.

    :param key: key of the request; 0 for an automatic merge.
    :param revision: revision of the decision that the version is based on.
    :param file: .npz file with its parameters.
    """

    key: int
    model: str
    revision: int
    version: ModelVersion
    file: Path


class _ModelState:
    """Worker state for one model."""

    def __init__(self, model: SharedModel) -> None:
        self.model = model
        self.initial, self.chunks = cut(to_bytes(model.initial))
        self.feedback = ErrorFeedback(model.architecture.count)
        self.ready: Ready | None = None
        # .npz file with the current parameters.
        self.file = Path()
        self.count = 0
        # Digest of the last contribution request, used to detect retries.
        self.asked = b''
        self.manifest: ContributionManifest | None = None


class ModelWorker:
    """
    Worker thread for model computations.

    :param failed: called in the thread with an unexpected error, which stops the thread.
    """

    def __init__(
        self, robot: str, models: tuple[SharedModel, ...], failed: Callable[[Exception], None]
    ) -> None:
        self._robot = robot
        self._failed = failed
        self._states = {model.name: _ModelState(model) for model in models}
        self._work: SimpleQueue[Callable[[], object] | None] = SimpleQueue()
        self._thread: threading.Thread | None = None
        self._put: Callable[[Input], object] = lambda item: None
        self._incarnation = 0

    @property
    def setups(self) -> tuple[ModelSetup, ...]:
        """Return the model setups for the runtime."""
        return tuple(
            ModelSetup(
                state.model.name,
                state.model.architecture,
                state.initial,
                state.model.rule,
                state.model.merge_at,
            )
            for state in self._states.values()
        )

    def open(self, folder: Path, incarnation: int, disk: RobotDisk) -> FolderChunks:
        """
        Open the directory before the first job, reusing files from an earlier boot.

        :param incarnation: number of this boot.
        :raises OSError: the directory cannot be created or written.
        """
        self._folder, self._incarnation = folder, incarnation
        self._budget = disk.budget(DataKind.SHARED_MODELS, folder)
        self.chunks = FolderChunks(folder / 'chunks', CHUNKS_BYTES_MAX, self._budget)
        for name, state in self._states.items():
            if not self._keep_again(state.chunks):
                cause = self._budget.refusal or 'the disk is full'
                raise OSError(f'no room for the parameters of model {name}: {cause}')
            for path in (folder / name).glob(_PARAMETERS_FILE):
                self._take_back(state, path)
        return self.chunks

    def _take_back(self, state: _ModelState, path: Path) -> None:
        """
        Restore missing chunks from a parameter file.

        Chunks are not fsynced, because peers have copies. If all robots lose power at the same
        time, however, they all lose the last minute's chunks.
        """
        blob = Blob(state.initial.size, bytes.fromhex(path.stem))
        if join(blob, self.chunks.read) is not None:
            return
        try:
            with path.open('rb') as file:
                vector = state.model.architecture.flatten(read_arrays(file))
        except ParametersError:
            # The file belongs to an earlier model with this name; the next cleanup deletes it.
            return
        found, chunks = cut(to_bytes(vector))
        if found == blob:
            self._keep_again(chunks)

    def _keep_again(self, chunks: dict[bytes, bytes]) -> bool:
        """Store chunks, replacing any that are damaged."""
        return all(
            self.chunks.read(chunk) is not None or self.chunks.keep(chunk, data)
            for chunk, data in chunks.items()
        )

    def begin(self, put: Callable[[Input], object]) -> None:
        """Start the thread; `put` passes an input to the runtime."""
        self._put = put
        self._thread = start_thread('models', self._run, self._failed)

    def end(self) -> None:
        """Stop after the work in progress."""
        if self._thread is not None:
            self._work.put(None)
            self._thread.join()
            self._thread = None
        for state in self._states.values():
            state.ready = None

    def submit(self, work: Callable[[], object]) -> None:
        """Queue a function to run in the worker thread."""
        self._work.put(work)

    def _run(self) -> None:
        while (work := self._work.get()) is not None:
            work()

    def _keep(self, made: Made) -> bool:
        return all(self.chunks.keep(chunk, data) for chunk, data in made.chunks.items())

    # -- in the thread ----------------------------------------------------------------------------

    def contribute(
        self, name: str, arrays: bytes, base: str, weight: float
    ) -> ContributionManifest:
        """
        Create a contribution from locally trained parameters; retries are idempotent.

        :param arrays: contents of an .npz file.
        :param base: hash of the parameters that training started from; '' for the current ones.
        :raises ParametersError: the contribution is rejected.
        """
        state = self._state(name)
        ready = state.ready
        if ready is None:
            raise ParametersError('the current parameters have not arrived yet')
        if base and base != ready.result.root.hex():
            raise ParametersError(
                f'the update is based on the parameters {base[:12]}, but the current ones are '
                f'{ready.result.root.hex()[:12]}: continue training from those'
            )
        digest = _digest(arrays, ready.result.root, weight)
        if state.manifest is not None and state.asked == digest:
            return state.manifest
        architecture = state.model.architecture
        begun = parameters_of(ready.result, architecture, self.chunks.read)
        state.count += 1
        manifest, made = contribute(
            architecture.flatten(arrays_from_bytes(arrays), begun),
            ready.result,
            architecture,
            self.chunks.read,
            robot=self._robot,
            version=self._incarnation * VERSIONS_A_BOOT + state.count,
            weight=weight,
            encoding=state.model.encoding,
            feedback=state.feedback,
        )
        if not self._keep(made):
            raise ParametersError('this robot has no room for the contribution')
        state.asked, state.manifest = digest, manifest
        self._put(ModelContributed(name, manifest))
        return manifest

    def make(self, job: ModelJob) -> Candidate | None:
        """
        Run a job and report its result to the runtime.

        :returns: the resulting version if it needs a trial, otherwise None.
        """
        state = self._state(job.model)
        architecture = state.model.architecture
        try:
            made = make(job.make, architecture, self.chunks.read)
            if not self._keep(made):
                raise ParametersError('this robot has no room for the merged parameters')
            file = None if job.make.wanted is not None else self._write(state, made.blob)
        except ContributionError as error:
            self._put(ModelMade(job.model, job.make, None, str(error), error.manifest))
            return None
        except ParametersError as error:
            self._put(ModelMade(job.model, job.make, None, str(error)))
            return None
        candidate = None
        if file is not None:
            version = ModelVersion(
                bytes.fromhex(architecture.hash),
                job.make.base.root,
                job.make.rule,
                job.make.contributions,
                made.blob,
            )
            candidate = Candidate(job.key, job.model, job.revision, version, file)
        self._put(ModelMade(job.model, job.make, made.blob))
        return candidate

    def ready(self, output: ModelReady) -> Path:
        """
        Record that the current parameters are available locally.

        :returns: path of their .npz file.
        :raises ParametersError: the parameters are damaged (they are then refetched) or cannot be
            written.
        """
        state = self._state(output.model)
        result = output.ready.result
        try:
            file = self._write(state, result)
        except ParametersError:
            self._put(ModelDamaged(output.model, result))
            raise
        state.ready, state.file = output.ready, file
        return file

    def clean_up(self, used: Collection[bytes]) -> None:
        """Delete all chunks except `used`, and parameter files whose chunks are gone."""
        self.chunks.collect(used)
        for name, state in self._states.items():
            for path in (self._folder / name).glob(_PARAMETERS_FILE):
                if path != state.file and not self.chunks.held(bytes.fromhex(path.stem)):
                    path.unlink(missing_ok=True)

    def applied(self, name: str, version: int) -> None:
        """Record that the current parameters include a contribution from this robot."""
        self._state(name).feedback.applied(version)

    def in_force(self, name: str) -> tuple[Ready, Path, str]:
        """
        Return the current parameters, their .npz file and their architecture hash.

        :raises ParametersError: the model is unknown or its parameters are not available yet.
        """
        state = self._state(name)
        if state.ready is None:
            raise ParametersError('the current parameters have not arrived yet')
        return state.ready, state.file, state.model.architecture.hash

    def _state(self, name: str) -> _ModelState:
        state = self._states.get(name)
        if state is None:
            raise ParametersError(
                f'this robot shares no model {name!r}; it shares '
                f'{", ".join(self._states) or "none"}'
            )
        return state

    def _write(self, state: _ModelState, blob: Blob) -> Path:
        """
        Write parameters to an .npz file, atomically and durably.

        :raises ParametersError: the parameters are damaged or the write failed.
        """
        architecture = state.model.architecture
        vector = parameters_of(blob, architecture, self.chunks.read)
        folder = self._folder / state.model.name
        file = folder / f'{blob.root.hex()}.npz'
        try:
            # A boot writes the file in force again, which must work at the budget too.
            if not file.exists():
                self._budget.claim(blob.size)
            folder.mkdir(parents=True, exist_ok=True)
            with atomic_write(file) as opened:
                write_arrays(opened, architecture.split(vector))
        except OSError as error:
            raise ParametersError(f'{file} cannot be written: {error.strerror}') from error
        return file


def _digest(arrays: bytes, base: bytes, weight: float) -> bytes:
    return hashlib.sha256(base + repr(weight).encode() + arrays).digest()
