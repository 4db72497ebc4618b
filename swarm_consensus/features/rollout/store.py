"""
The pushed files on a robot's disk, and its last known choice among them.

Files and the choice are synced, so that a robot runs the right model after a power cut, also
without a quorum. Chunks are not: they are made again from the files.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
import hashlib
from itertools import chain
from pathlib import Path
import shutil
import threading

import msgspec

from swarm_consensus.core.base.blobs import BadChunkError, Blob, chunks_of, leaves_of
from swarm_consensus.core.storage.files import atomic_write
from swarm_consensus.core.storage.folder import sync_folder
from swarm_consensus.features.models.chunks import FolderChunks
from swarm_consensus.features.rollout.content import cut_files, write_files
from swarm_consensus.features.rollout.messages import ChosenFiles
from swarm_consensus.features.rollout.protocol.values import PUSH_BYTES_MAX, ModelRow, PushedFile
from swarm_consensus.inference.pushed.offers import FileOffer, ModelAssignment

# Room for a model's current, previous and tried file, and for their nodes and an abandoned upload.
CHUNK_BYTES_PER_MODEL = 4 * PUSH_BYTES_MAX


class FileStore:
    """
    The directory of the pushed files, for one thread. Its methods raise OSError or ValueError.

    :param models: the models that this robot runs.
    """

    def __init__(self, directory: Path, models: Collection[str]) -> None:
        self._directory = directory
        self._models = models
        self.chunks = FolderChunks(
            directory / 'chunks', CHUNK_BYTES_PER_MODEL * max(1, len(models))
        )
        self.chosen = ChosenFiles(0, ())
        # The directories whose content was verified or written since the boot.
        self._complete: set[Path] = set()
        self._has_garbage = False
        self._is_closed = threading.Event()

    def close(self) -> None:
        """Make the work on a large file raise InterruptedError; for any thread."""
        self._is_closed.set()

    def load(self) -> None:
        """Read the choice of the last boot, if there is one; raise ValueError if it is damaged."""
        try:
            self.chosen = msgspec.json.decode(
                (self._directory / 'chosen.json').read_bytes(), type=ChosenFiles
            )
        except FileNotFoundError:
            return
        except msgspec.DecodeError as error:
            raise ValueError(f'{self._directory}/chosen.json is damaged: {error}') from None

    def choose(self, chosen: ChosenFiles) -> None:
        """Save a newer choice."""
        if chosen.index < self.chosen.index or set(chosen.rows) == set(self.chosen.rows):
            return
        self.chosen = chosen
        with atomic_write(self._directory / 'chosen.json') as file:
            file.write(msgspec.json.encode(chosen))
        sync_folder(self._directory.parent)
        self._has_garbage = True

    def collect(self) -> None:
        """Delete the files that a new choice no longer names, which can take many seconds."""
        if not self._has_garbage:
            return
        self._has_garbage = False
        files = self._named_files()
        self._collect_chunks(files)
        for unused in set(self._directory.glob('file_*')) - set(map(self._directory_of, files)):
            self._complete.discard(unused)
            shutil.rmtree(unused)

    def prepare_upload(self, file: PushedFile) -> bool:
        """Return whether a file needs an upload; if so, delete the chunks of abandoned ones."""
        if self._first_missing(file) is None:
            return False
        self._collect_chunks([file, *self._named_files()])
        return True

    def missing(self) -> tuple[Blob, ...]:
        """
        Write the needed files whose chunks have arrived, and return the next blob of each other.

        With one blob at a time, the work of the loop does not grow with the size of a model.
        """
        rows = [row for row in self.chosen.rows if row.model in self._models]
        blobs = [self._provide(file) for row in rows for file in row.needed]
        return tuple(blob for blob in blobs if blob is not None)

    def assignments(self) -> dict[str, ModelAssignment]:
        """Return the content of the topic `model_assignments`."""
        return {
            row.model: self._assignment(row)
            for row in self.chosen.rows
            if row.model in self._models
        }

    def _assignment(self, row: ModelRow) -> ModelAssignment:
        current = self._offer(row.current.revision, row.current.file)
        if row.trial is None:
            return ModelAssignment(current)
        return ModelAssignment(
            current, self._offer(row.candidate, row.trial.file), row.trial.time_max_s
        )

    def _offer(self, revision: int, file: PushedFile | None) -> FileOffer:
        if file is None:
            return FileOffer()
        directory = self._directory_of(file)
        path = str(directory.absolute() / file.name) if directory in self._complete else ''
        return FileOffer(revision, path, file.labels, file.settings, file.kept)

    def _named_files(self) -> list[PushedFile]:
        rows = self.chosen.rows
        previous = [row.previous.file for row in rows if row.previous and row.previous.file]
        return [file for row in rows for file in row.needed] + previous

    def _chunks_of(self, files: Iterable[PushedFile]) -> Iterator[bytes]:
        blobs = (blob for file in files for blob in file.blobs)
        return (chunk for blob in blobs for chunk in chunks_of(blob, self.chunks.read))

    def _collect_chunks(self, used: Iterable[PushedFile]) -> None:
        self.chunks.collect(set(self._chunks_of(used)))

    def _first_missing(self, file: PushedFile) -> Blob | None:
        for blob in file.blobs:
            if not all(map(self.chunks.held, chunks_of(blob, self.chunks.read))):
                return blob
        return None

    def _directory_of(self, file: PushedFile) -> Path:
        parts = [file.name, file.blob, file.side_sizes, *file.blobs[1:], *file.weights]
        identity = hashlib.sha256(msgspec.json.encode(parts)).hexdigest()
        return self._directory / f'file_{identity[:32]}'

    def _provide(self, file: PushedFile) -> Blob | None:
        """Return the first blob that a file lacks, or None once the file is on the disk."""
        directory = self._directory_of(file)
        sizes = {directory / name: size for name, size in file.sizes.items()}
        if directory not in self._complete and not self._verify(file, sizes):
            if blob := self._first_missing(file) or self._assemble(file, sizes):
                return blob
        self._complete.add(directory)
        return None

    def _verify(self, file: PushedFile, sizes: Mapping[Path, int]) -> bool:
        """Return whether the files are intact, and restore their chunks for other robots."""
        if not all(path.is_file() and path.stat().st_size == size for path, size in sizes.items()):
            return False
        return tuple(cut_files(sizes, self._restore_chunk, self._restore_chunk)) == file.blobs

    def _restore_chunk(self, chunk: bytes, data: bytes) -> None:
        if self._read(chunk) is None:
            self.chunks.keep(chunk, data)

    def _assemble(self, file: PushedFile, sizes: Mapping[Path, int]) -> Blob | None:
        """Write the files; return the first blob with a damaged chunk, if there is one."""
        try:
            write_files(sizes, chain.from_iterable(leaves_of(x, self._read) for x in file.blobs))
        except BadChunkError:
            # A read removes a damaged chunk, which is then fetched again.
            for chunk in self._chunks_of([file]):
                self._read(chunk)
            if blob := self._first_missing(file):
                return blob
            raise ValueError('its chunks do not fit its size') from None
        for directory in {parent for path in sizes for parent in path.parents}:
            if directory.is_relative_to(self._directory):
                sync_folder(directory)
        return None

    def _read(self, chunk: bytes) -> bytes | None:
        if self._is_closed.is_set():
            raise InterruptedError('the store is closed')
        return self.chunks.read(chunk)
