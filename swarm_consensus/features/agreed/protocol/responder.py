"""
Rate-limited responses to lagging robots.

Every requester gets a response, even a Byzantine one, so responses are limited per robot in bytes
per tick and in frequency per subject. A robot requests omitted data again.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable

from swarm_consensus.features.agreed.protocol.instance import Instance
from swarm_consensus.features.agreed.protocol.messages import (
    PAGE_ROWS_MAX,
    EpochsPage,
    EpochsWanted,
    Message,
    OutcomeNotification,
    OutcomeWanted,
    Piece,
    PiecesWanted,
    Statement,
)
from swarm_consensus.features.agreed.protocol.pending import PendingEffects
from swarm_consensus.features.agreed.protocol.subject import SubjectEpochs, SubjectTable

# Responses to a robot stop once this many bytes were sent to it in a tick.
BYTES_PER_TICK = 65_536
# Bytes charged per message in addition to its data.
OVERHEAD_BYTES = 64
# Maximum number of subjects per robot with a recorded response time.
TRACKED_SUBJECTS_MAX = 1024

Post = Callable[[tuple[str, ...], Message], None]


class CatchUpResponder:
    """
    One robot's responses to lagging peers.

    :param subjects: local state of each subject.
    :param resend_ticks: retransmission interval; a response is repeated after half of it at the
        earliest.
    :param post: callback that sends a message.
    """

    def __init__(
        self, robots: tuple[str, ...], subjects: SubjectTable, resend_ticks: int, post: Post
    ) -> None:
        self._robots = robots
        self._subjects = subjects
        self._pause_ticks = max(1, resend_ticks // 2)
        self._post = post
        self._spent: Counter[int] = Counter()
        self._next_outcome_at: dict[int, dict[str, int]] = {}
        self._paged: set[int] = set()

    def tick(self) -> None:
        """Reset the per-tick limits."""
        self._spent.clear()
        self._paged.clear()

    def _try_spend_bytes(self, peer: int, size: int) -> bool:
        if self._spent[peer] >= BYTES_PER_TICK:
            return False
        self._spent[peer] += size + OVERHEAD_BYTES
        return True

    def send_pieces(self, peer: int, pieces: Iterable[Piece]) -> None:
        """Send pieces of a value to a robot that lacks them."""
        for piece in pieces:
            if not self._try_spend_bytes(peer, len(piece.data)):
                return
            self._post((self._robots[peer],), piece)

    def on_epochs_wanted(self, peer: int, wanted: EpochsWanted) -> None:
        """Send a robot the requested page of epochs, at most one per tick."""
        if peer in self._paged:
            return
        self._paged.add(peer)
        page, more = self._subjects.page(wanted.after, PAGE_ROWS_MAX)
        epochs = tuple((record.name, record.outcome_epoch, record.newest_epoch) for record in page)
        self._post((self._robots[peer],), EpochsPage(wanted.after, epochs, more))

    def send_outcome(self, peer: int, record: SubjectEpochs, now: int) -> None:
        """Send a subject's latest outcome to a lagging robot."""
        next_at = self._next_outcome_at.setdefault(peer, {})
        if not record.outcome_epoch or now < next_at.get(record.name, 0):
            return
        if not self._try_spend_bytes(peer, len(record.outcome)):
            return
        if len(next_at) >= TRACKED_SUBJECTS_MAX:
            next_at.clear()
        next_at[record.name] = now + self._pause_ticks
        message = OutcomeNotification(record.name, record.recent, record.outcome)
        self._post((self._robots[peer],), message)

    def on_removed_instance(
        self, peer: int, record: SubjectEpochs, message: Statement, now: int
    ) -> None:
        """Respond to a retransmission for an instance that was already removed."""
        outcome = record.outcome_digest(message.epoch)
        if message.settled and outcome is not None:
            # The peer has the outcome and is waiting for our confirmation.
            end = Statement(record.name, message.epoch, False, settled=outcome)
            self._post((self._robots[peer],), end)
        else:
            self.send_outcome(peer, record, now)

    def resend_statements(
        self,
        peer: int,
        record: SubjectEpochs,
        instance: Instance,
        message: Statement,
        pending: PendingEffects,
        now: int,
    ) -> None:
        """Send all of this robot's statements to a robot that is missing some."""
        if instance.may_answer(peer, now):
            # Persist and broadcast new statements first, so that only durable ones are repeated.
            instance.flush(pending, now)
            to = () if instance.budgeted else (self._robots[peer],)
            self._post(to, instance.subset.statements.full_statement(False))
            if not instance.subset.holders_of_own_input() >> peer & 1:
                self.send_pieces(peer, instance.next_own_piece())
        elif not instance.budgeted:
            return
        if message.epoch <= record.settled and not message.settled:
            self.send_outcome(peer, record, now)

    def on_pieces_wanted(self, peer: int, wanted: PiecesWanted, now: int) -> None:
        """Send the requested pieces, or the outcome if they were already removed."""
        record = self._subjects.get(wanted.subject)
        instance = None if record is None else record.live.get(wanted.epoch)
        if instance is None:
            if record is not None and wanted.epoch <= record.settled:
                self.send_outcome(peer, record, now)
            return
        self.send_pieces(peer, instance.subset.pieces(wanted.proposer, wanted.root, wanted.indexes))

    def on_outcome_wanted(self, peer: int, wanted: OutcomeWanted, now: int) -> None:
        """Send the requested outcome if it is newer than the requester's."""
        record = self._subjects.get(wanted.subject)
        if record is not None and record.settled > wanted.epoch:
            self.send_outcome(peer, record, now)
