"""Writes the Raft log, which is paused while the disk is full."""

from __future__ import annotations

from swarm_consensus.core.base.records import RECORDS_LOST_KEY, Record
from swarm_consensus.core.log.raft.effects import Persist
from swarm_consensus.core.loop.values.events import Notice, Output
from swarm_consensus.core.storage.errors import StorageFull
from swarm_consensus.core.storage.port import Storage

_RECORDS_LOST = (Record(RECORDS_LOST_KEY, b''),)


class LogWriter:
    """
    Persists Raft's changes, and reports when that stops or resumes.

    :param is_lost: whether the robot has booted with a lost log.
    :ivar has_found_loss: whether Raft has found in this boot that the disk was emptied. The
        agreement records were lost along with the log, and are marked so.
    :ivar paused_by_full_disk: whether the last write has failed. The caller must then repeat it
        before it gives Raft another message or tick.
    """

    def __init__(self, storage: Storage, *, is_lost: bool) -> None:
        self._storage = storage
        self._is_lost = is_lost
        self.has_found_loss = False
        self.paused_by_full_disk = False

    def write(self, persist: Persist, outputs: list[Output]) -> bool:
        """Make a change durable; return False if the disk is full."""
        is_new_loss = bool(persist.hard_state and persist.hard_state.lost) and not self._is_lost
        try:
            self._storage.write(persist, _RECORDS_LOST if is_new_loss else ())
        except StorageFull as error:
            if not self.paused_by_full_disk:
                outputs.append(Notice(f'the log has stopped: {error}', warning=True))
            self.paused_by_full_disk = True
            return False
        if is_new_loss:
            self._is_lost = True
            self.has_found_loss = True
        if self.paused_by_full_disk:
            outputs.append(Notice('disk space is available again; the log resumes'))
            self.paused_by_full_disk = False
        return True
