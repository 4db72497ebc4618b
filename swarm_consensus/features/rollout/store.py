"""
The pushed files on a robot's disk, and its last known choice among them.

Files and the choice are synced, so that a robot runs the right model after a power cut, also
without a quorum. Chunks are not: they are made again from the files.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
import hashlib
import io
from pathlib import Path
import shutil

import msgspec

from swarm_consensus.core.base.blobs import Blob, chunks_of, cut, join
from swarm_consensus.core.storage.files import atomic_write
from swarm_consensus.core.storage.folder import sync_folder
from swarm_consensus.features.models.chunks import FolderChunks
from swarm_consensus.features.rollout.messages import ChosenFiles
from swarm_consensus.features.rollout.protocol.values import SIDE_FILES, ModelRow, PushedFile
from swarm_consensus.inference.pushed.offers import FileOffer, ModelAssignment

CHUNKS_BYTES_MAX = 2 << 30


class FileStore:
    """
    The directory of the pushed files, for one thread. Its methods raise OSError or ValueError.

    :param models: the models that this robot runs.
    """

    def __init__(self, directory: Path, models: Collection[str]) -> None:
        self._directory = directory
        self._models = models
        self.chunks = FolderChunks(directory / 'chunks', CHUNKS_BYTES_MAX)
        self.chosen = ChosenFiles(0, ())
        # The directories whose content was verified or written since the boot.
        self._complete: set[Path] = set()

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
        """Save a newer choice, and delete the files that it does not name."""
        if chosen.index < self.chosen.index or set(chosen.rows) == set(self.chosen.rows):
            return
        self.chosen = chosen
        _write(self._directory / 'chosen.json', msgspec.json.encode(chosen))
        files = [file for row in chosen.rows for file in row.needed]
        files += [row.previous.file for row in chosen.rows if row.previous and row.previous.file]
        self.chunks.collect({x for file in files for x in chunks_of(file.blob, self.chunks.read)})
        for unused in set(self._directory.glob('file_*')) - set(map(self._directory_of, files)):
            self._complete.discard(unused)
            shutil.rmtree(unused)

    def missing(self) -> tuple[Blob, ...]:
        """Write the needed files whose chunks have arrived, and return the others."""
        needed = [
            file for row in self.chosen.rows if row.model in self._models for file in row.needed
        ]
        return tuple(file.blob for file in needed if not self._provide(file))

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
        return FileOffer(revision, path, file.labels, file.settings)

    def _directory_of(self, file: PushedFile) -> Path:
        identity = msgspec.json.encode([file.name, file.blob, file.side_sizes])
        return self._directory / f'file_{hashlib.sha256(identity).hexdigest()[:32]}'

    def _provide(self, file: PushedFile) -> bool:
        """Return whether a file is on the disk, after writing it if its chunks are."""
        directory = self._directory_of(file)
        sizes = {directory / file.name: file.blob.size - sum(file.side_sizes)}
        sizes |= {
            directory / name: n for name, n in zip(SIDE_FILES, file.side_sizes, strict=True) if n
        }
        if (
            directory in self._complete
            or self._verify(file.blob, sizes)
            or self._assemble(file.blob, sizes)
        ):
            self._complete.add(directory)
        return directory in self._complete

    def _verify(self, blob: Blob, sizes: Mapping[Path, int]) -> bool:
        """Return whether the files are intact; if so, restore their chunks for other robots."""
        if not all(path.is_file() and path.stat().st_size == size for path, size in sizes.items()):
            return False
        found, chunks = cut(b''.join(path.read_bytes() for path in sizes))
        if found != blob:
            return False
        for chunk, data in chunks.items():
            if self.chunks.read(chunk) is None:
                self.chunks.keep(chunk, data)
        return True

    def _assemble(self, blob: Blob, sizes: Mapping[Path, int]) -> bool:
        content = join(blob, self.chunks.read)
        if content is None:
            # A read removes a damaged chunk, which is then fetched again.
            found = [self.chunks.read(chunk) for chunk in chunks_of(blob, self.chunks.read)]
            if all(found) and join(blob, self.chunks.read) is None:
                raise ValueError('its chunks do not fit its size')
            return False
        stream = io.BytesIO(content)
        for path, size in sizes.items():
            _write(path, stream.read(size))
        return True


def _write(path: Path, content: bytes) -> None:
    """Replace a file atomically and durably."""
    path.parent.mkdir(exist_ok=True)
    with atomic_write(path) as file:
        file.write(content)
    sync_folder(path.parent.parent)
