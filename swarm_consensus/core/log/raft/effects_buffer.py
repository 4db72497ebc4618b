"""Collects the output of Raft's components until the caller takes it as one batch."""

from __future__ import annotations

from swarm_consensus.core.log.raft.effects import (
    ChangeResult,
    Effects,
    ProposalResult,
    ReadResult,
    Send,
    TransferResult,
)
from swarm_consensus.core.log.raft.entry import HardState, Snapshot
from swarm_consensus.core.log.raft.log import RaftLog


class EffectsBuffer:
    """
    The next `Effects`. Components append to the lists, which are never replaced.

    :ivar installed: a leader's snapshot that has replaced the log since the last batch.
    """

    def __init__(self, log: RaftLog) -> None:
        self._log = log
        self.send_now: list[Send] = []
        self.send_after: list[Send] = []
        self.read_results: list[ReadResult] = []
        self.proposal_results: list[ProposalResult] = []
        self.transfer_results: list[TransferResult] = []
        self.change_results: list[ChangeResult] = []
        self.installed: Snapshot | None = None

    def take_batch(self, hard_state: HardState | None) -> Effects | None:
        """
        Return and clear the pending effects, or None if there are none.

        :param hard_state: term and vote, if they must be persisted.
        """
        log = self._log
        install = self.installed
        self.installed = None
        persist = log.take_unsaved(hard_state)
        committed = log.take_committed() if log.delivered < log.commit else ()
        send_now = self.send_now
        send_after = self.send_after
        results = self.proposal_results
        reads = self.read_results
        transfers = self.transfer_results
        changes = self.change_results
        rare = reads or transfers or changes
        if not (send_now or persist or send_after or committed or results or rare):
            return None
        effects = Effects(
            send_now=tuple(send_now),
            persist=persist,
            send_after=tuple(send_after),
            committed=committed,
            reads=tuple(reads),
            proposals=tuple(results),
            transfers=tuple(transfers),
            changes=tuple(changes),
            install=install,
        )
        for pending in (send_now, send_after, reads, results, transfers, changes):
            if pending:
                pending.clear()
        return effects
