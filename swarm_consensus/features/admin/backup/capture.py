"""One robot's part of one backup: staged on its disk and read by a thread of its own."""

from __future__ import annotations

from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path
import shutil
import sqlite3
import tempfile

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.storage.errors import StorageError
from swarm_consensus.core.storage.generation import stored_generation
from swarm_consensus.features.admin.backup.files import capture_files, require_space
from swarm_consensus.features.admin.backup.messages import BackupResponse
from swarm_consensus.features.admin.backup.part import (
    FILES,
    RECORDS,
    STATE,
    PartReader,
    PartSummary,
    encode_records,
)


@value
class CaptureFailure:
    """Why a part cannot be captured or read."""

    status: Status
    reason: str


class PartCapture:
    """
    A part from its capture to its removal. No method blocks.

    :param folder: the robot's directory.
    :param staging: directory below which the part is staged; it is created if it is missing.
    :ivar outcome: None until the capture has ended.
    """

    def __init__(
        self, folder: Path, staging: Path, swarm: str, robot: str, incarnation: int
    ) -> None:
        self._folder, self._staging = folder, staging
        self._swarm, self._robot, self._incarnation = swarm, robot, incarnation
        self._thread = ThreadPoolExecutor(1, 'backup')
        self._directory: Path | None = None
        self._reader: PartReader | None = None
        self.outcome: PartSummary | CaptureFailure | None = None

    def stage(self, response: BackupResponse) -> Future[None]:
        """Capture the files, after the runtime has responded; this sets `outcome`."""
        return self._thread.submit(self._stage, response)

    def read(
        self, offset: int, size_max: int, done: Callable[[bytes | CaptureFailure], object]
    ) -> Future[object]:
        """Pass a piece of a captured part to `done`, in the thread."""
        return self._thread.submit(lambda: done(self._read(offset, size_max)))

    def close(self) -> None:
        """Remove the staged files once the pending work is done; no other call may follow."""
        self._thread.submit(self._remove)
        self._thread.shutdown(wait=False)

    def _stage(self, response: BackupResponse) -> None:
        if response.status is not Status.DECIDED:
            self.outcome = CaptureFailure(response.status, response.reason)
            return
        try:
            records = response.records()
            self._staging.mkdir(mode=0o700, exist_ok=True)
            self._directory = directory = Path(tempfile.mkdtemp(dir=self._staging))
            for name, data in (STATE, response.state), (RECORDS, encode_records(records)):
                if data:
                    require_space(directory, len(data))
                    (directory / name).write_bytes(data)
            capture_files(self._folder, directory / FILES)
            self._reader = PartReader(directory, self._robot)
        except (OSError, StorageError, UnicodeError, sqlite3.Error) as error:
            self._remove()
            self.outcome = CaptureFailure(Status.REFUSED, f'its files cannot be captured: {error}')
            return
        self.outcome = PartSummary(
            self._swarm,
            self._robot,
            self._incarnation,
            stored_generation(records).generation.number,
            response.robots,
            self._reader.size,
        )

    def _read(self, offset: int, size_max: int) -> bytes | CaptureFailure:
        if self._reader is None:
            return CaptureFailure(Status.REFUSED, 'the capture is not complete')
        try:
            return self._reader.read(offset, size_max)
        except OSError as error:
            return CaptureFailure(Status.REFUSED, f'its files cannot be read: {error}')

    def _remove(self) -> None:
        if self._directory is not None:
            # The next boot removes anything that is left.
            shutil.rmtree(self._directory, ignore_errors=True)
