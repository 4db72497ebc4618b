"""
The pushed files on a robot's disk, and its last known choice among them.

Files and the choice are synced, so that a robot runs the right model after a power cut, also
without a quorum. A file is offered only once its hashes are verified, so it is written in place.
The disk holds only what the choice names, and the upload in progress.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from contextlib import suppress
import hashlib
from itertools import chain, count
from pathlib import Path
import shutil
import threading

import msgspec

from swarm_consensus.core.base.blobs import (
    CHUNK_BYTES,
    FANOUT,
    BadChunkError,
    Blob,
    chunk_hash,
    chunks_of,
    leaves_of,
)
from swarm_consensus.core.storage.budget import DataKind, NoRoomError, RobotDisk
from swarm_consensus.core.storage.files import UNFINISHED, atomic_write
from swarm_consensus.core.storage.folder import sync_folder
from swarm_consensus.features.models.chunks import FolderChunks
from swarm_consensus.features.rollout.chunks import PlacedChunks, PushedChunks
from swarm_consensus.features.rollout.content import cut_files, write_files
from swarm_consensus.features.rollout.messages import ChosenFiles, MissingFiles
from swarm_consensus.features.rollout.protocol.values import PUSH_BYTES_MAX, ModelRow, PushedFile
from swarm_consensus.inference.pushed.offers import FileOffer, ModelAssignment

# Room for a model's current, previous and tried file, and for their nodes and an upload.
CHUNK_BYTES_PER_MODEL = 4 * PUSH_BYTES_MAX
# An upload that pauses for this long is abandoned.
UPLOAD_PAUSE_S = 120.0


class FileStore:
    """
    The directory of the pushed files, for one thread. Its methods raise OSError or ValueError.

    :param models: the models that this robot runs.
    :param disk: gives the files their budget.
    """

    def __init__(
        self, directory: Path, models: Collection[str], disk: RobotDisk | None = None
    ) -> None:
        self._directory = directory
        self._models = models
        self._disk = disk or RobotDisk()
        self._budget = self._disk.budget(DataKind.PUSHED_MODELS, directory)
        bytes_max = CHUNK_BYTES_PER_MODEL * max(1, len(models))
        self.chunks = PushedChunks(FolderChunks(directory / 'chunks', bytes_max, self._budget))
        self.chosen = ChosenFiles(0, ())
        # While the saved choice is unreadable, any file may be in force.
        self._is_choice_lost = False
        # The directories whose content was verified since the boot.
        self._complete: set[Path] = set()
        # The uploaded chunks that no choice has named yet, and when the last one arrived.
        self._uploaded: set[bytes] = set()
        self._uploaded_s = 0.0
        self._is_closed = threading.Event()

    def close(self) -> None:
        """Make the work on a large file raise InterruptedError; for any thread."""
        self._is_closed.set()

    def load(self) -> None:
        """Read the choice of the last boot, if there is one; raise ValueError if it is damaged."""
        self._is_choice_lost = True
        try:
            with suppress(FileNotFoundError):
                saved = (self._directory / 'chosen.json').read_bytes()
                self.chosen = msgspec.json.decode(saved, type=ChosenFiles)
        except msgspec.DecodeError as error:
            raise ValueError(f'{self._directory}/chosen.json is damaged: {error}') from None
        self._is_choice_lost = False

    def choose(self, chosen: ChosenFiles) -> None:
        """Save a newer choice."""
        if chosen.index < self.chosen.index or set(chosen.rows) == set(self.chosen.rows):
            return
        self.chosen = chosen
        self._is_choice_lost = False
        with atomic_write(self._directory / 'chosen.json') as file:
            file.write(msgspec.json.encode(chosen))
        sync_folder(self._directory.parent)

    def collect(self) -> None:
        """Delete what neither the choice nor an upload needs, which can take many seconds."""
        if self._is_choice_lost:
            return
        files = {self._directory_of(file): file for file in self._named_files()}
        for directory in self._directory.glob('file_*'):
            if directory in files:
                self._open(files[directory])
                continue
            self._complete.discard(directory)
            self.chunks.placed.pop(directory, None)
            shutil.rmtree(directory)
        if self._uploaded:
            self._uploaded.difference_update(set(self._chunks_of(self._named_files())))
        if self._disk.now_s() - self._uploaded_s >= UPLOAD_PAUSE_S:
            self._uploaded.clear()
        self.chunks.collect(self._used_chunks())

    # -- uploads -----------------------------------------------------------------------------------

    def prepare_upload(self, file: PushedFile) -> bool:
        """Return whether a file needs an upload; raise NoRoomError if that would not fit."""
        if self._first_missing(file) is None:
            # The file is about to be pushed, so its chunks must last until the choice names it.
            self._uploaded_s = self._disk.now_s()
            self._uploaded.update(self._chunks_of([file]))
            return False
        if self._uploaded and self._lack_of_room(self._lacking_bytes(file)):
            # An interrupted upload must not block the next one.
            self._uploaded.clear()
        if problem := self._lack_of_room(self._lacking_bytes(file)):
            raise NoRoomError(problem)
        return True

    def keep_uploaded(self, data: bytes, *, is_leaf: bool) -> None:
        """Store a chunk of an upload; for any thread."""
        chunk = chunk_hash(data, leaf=is_leaf)
        self._uploaded_s = self._disk.now_s()
        self._uploaded.add(chunk)
        if not self.chunks.keep(chunk, data):
            raise NoRoomError(self._budget.refusal or 'the disk has no room for the file')

    def discard_upload(self, file: PushedFile) -> None:
        """Let `collect` delete the upload of a file whose push was refused."""
        self._uploaded.difference_update(set(self._chunks_of([file])))

    # -- the files of the choice -------------------------------------------------------------------

    def missing(self) -> MissingFiles:
        """
        Write the needed files whose chunks have arrived, and return the next blob of each other.

        With one blob at a time, the work of the loop does not grow with the size of a model. A file
        is neither fetched nor written unless all of it fits.
        """
        blobs = []
        no_room = []
        promised_bytes = 0
        rows = [row for row in self.chosen.rows if row.model in self._models]
        for file in (file for row in rows for file in row.needed):
            if self._open(file):
                continue
            lacking_bytes = self._lacking_bytes(file)
            if problem := self._lack_of_room(promised_bytes + lacking_bytes):
                no_room.append((file, problem))
            elif blob := self._first_missing(file) or self._assemble(file):
                blobs.append(blob)
                promised_bytes += lacking_bytes
        return MissingFiles(tuple(blobs), no_room=tuple(no_room))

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

    def _used_chunks(self) -> Iterator[bytes]:
        yield from tuple(self._uploaded)
        yield from self._chunks_of(self._named_files())

    def _first_missing(self, file: PushedFile) -> Blob | None:
        for blob in file.blobs:
            if not all(map(self.chunks.held, chunks_of(blob, self.chunks.read))):
                return blob
        return None

    def _directory_of(self, file: PushedFile) -> Path:
        parts = [file.name, file.blob, file.side_sizes, *file.blobs[1:], *file.weights]
        identity = hashlib.sha256(msgspec.json.encode(parts)).hexdigest()
        return self._directory / f'file_{identity[:32]}'

    def _sizes_of(self, file: PushedFile) -> dict[Path, int]:
        directory = self._directory_of(file)
        return {directory / name: size for name, size in file.sizes.items()}

    def _lacking_bytes(self, file: PushedFile) -> int:
        """Return by how much the store must grow to hold a file."""
        loose = self.chunks.loose.sizes()
        held_bytes = sum(loose.get(chunk, 0) for chunk in set(self._chunks_of([file])))
        held_bytes += sum(path.stat().st_size for path in self._sizes_of(file) if path.is_file())
        return max(0, file.size + file.size // FANOUT - held_bytes)

    def _lack_of_room(self, size_bytes: int) -> str:
        """Return why the store cannot grow by this much, even without its garbage, or ''."""
        if not size_bytes:
            return ''
        used_bytes, bytes_max = self._budget.measure()
        if used_bytes + size_bytes > bytes_max:
            self.collect()
            try:
                self._budget.require(size_bytes)
            except NoRoomError as error:
                return str(error)
        return ''

    def _open(self, file: PushedFile) -> bool:
        """Return whether the files are on the disk; those of an earlier boot are verified once."""
        directory = self._directory_of(file)
        if directory not in self.chunks.placed and directory.is_dir():
            # Older releases wrote each file under another name first.
            for leftover in directory.rglob(f'*{UNFINISHED}'):
                leftover.unlink()
            self._verify(file)
        return directory in self._complete

    def _verify(self, file: PushedFile) -> bool:
        """Return whether the files are intact. Their chunks are served from them in any case."""
        directory = self._directory_of(file)
        sizes = self._sizes_of(file)
        placed = self.chunks.placed.setdefault(directory, PlacedChunks(sizes))
        offsets = count(0, CHUNK_BYTES)

        def place_leaf(chunk: bytes, data: bytes) -> None:
            self._check_open()
            placed.offsets[chunk] = next(offsets)
            self.chunks.loose.remove(chunk)

        def place_node(chunk: bytes, data: bytes) -> None:
            placed.nodes[chunk] = data
            self.chunks.loose.remove(chunk)

        try:
            blobs = tuple(cut_files(sizes, place_leaf, place_node))
        except (FileNotFoundError, ValueError):
            # A crash has interrupted the writing, which resumes with the remaining chunks.
            return False
        if blobs != file.blobs or any(path.stat().st_size != size for path, size in sizes.items()):
            return False
        self._complete.add(directory)
        return True

    def _assemble(self, file: PushedFile) -> Blob | None:
        """Write the files; return the first blob with a damaged chunk, if there is one."""
        sizes = self._sizes_of(file)
        try:
            write_files(sizes, self._moved_leaves(file))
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
        if not self._verify(file):
            raise ValueError('the disk does not return what was written')
        return None

    def _moved_leaves(self, file: PushedFile) -> Iterator[bytes]:
        """Yield the content for `write_files`, and delete each loose leaf once it is written."""
        directory = self._directory_of(file)
        placed = self.chunks.placed.setdefault(directory, PlacedChunks(self._sizes_of(file)))
        leaves = chain.from_iterable(leaves_of(blob, self._read) for blob in file.blobs)
        for offset, leaf in zip(count(0, CHUNK_BYTES), leaves):
            yield leaf
            chunk = chunk_hash(leaf, leaf=True)
            placed.offsets[chunk] = offset
            self.chunks.loose.remove(chunk)

    def _read(self, chunk: bytes) -> bytes | None:
        self._check_open()
        return self.chunks.read(chunk)

    def _check_open(self) -> None:
        if self._is_closed.is_set():
            raise InterruptedError('the store is closed')
