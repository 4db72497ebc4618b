"""Writes the Raft log, which is paused while the disk is full."""

from __future__ import annotations

from swarm_consensus.core.raft.effects import Persist
from swarm_consensus.core.runtime_types.events import Notice, Output
from swarm_consensus.core.storage.errors import StorageFull
from swarm_consensus.core.storage.port import Storage

DISK_FULL = 'the disk of this robot is full'


class LogWriter:
    """
    Persists Raft's changes, and reports when that stops or resumes.

    :ivar paused_by_full_disk: whether the last write has failed. The caller must then repeat it
        before it gives Raft another message or tick.
    """

    def __init__(self, storage: Storage) -> None:
        self._storage = storage
        self.paused_by_full_disk = False

    def write(self, persist: Persist, outputs: list[Output]) -> bool:
        """Make a change durable; return False if the disk is full."""
        try:
            self._storage.write(persist)
        except StorageFull as error:
            if not self.paused_by_full_disk:
                outputs.append(Notice(f'the log has stopped: {error}', warning=True))
            self.paused_by_full_disk = True
            return False
        if self.paused_by_full_disk:
            outputs.append(Notice('disk space is available again; the log resumes'))
            self.paused_by_full_disk = False
        return True
