"""Local state of one instance: the protocol, evidence and retransmission timers."""

from __future__ import annotations

from collections.abc import Collection, Iterable

from swarm_consensus.features.agreed.protocol.config import BACKOFF_MAX, AgreementConfig
from swarm_consensus.features.agreed.protocol.effects import Contradiction, InputKept, SaidKept
from swarm_consensus.features.agreed.protocol.messages import Piece, PiecesWanted, Statement
from swarm_consensus.features.agreed.protocol.pending import PendingEffects
from swarm_consensus.features.agreed.protocol.slots import Slot, contradiction, slots
from swarm_consensus.features.agreed.protocol.subset import CommonSubset, SubsetRules

# Maximum number of messages kept as evidence per robot and instance, each with new content. An
# honest robot sends only a few; contradictions beyond the limit cannot be proven.
EVIDENCE_MAX = 32


class _PeerMessages:
    """One robot's messages that can be used as evidence."""

    __slots__ = ('messages', 'slots')

    def __init__(self) -> None:
        self.messages: list[tuple[Statement | Piece, object]] = []
        self.slots: set[Slot] = set()


class Instance:
    """
    An agreement instance, from its first message until it is no longer needed.

    :param subset: protocol state for the subject and epoch.
    :param opener: index of the robot that sent the first message.
    :ivar settled_peers: mask of the robots that reported settling this instance or a newer one.
    :ivar accused: mask of the robots whose contradiction has been reported.
    :ivar is_delivered: whether the vector has been delivered.
    :ivar is_repeated: whether there was a retransmission since the last progress.
    :ivar budgeted: copy of `AgreementConfig.budgeted`.
    """

    def __init__(
        self,
        rules: SubsetRules,
        subset: CommonSubset,
        subject: str,
        epoch: int,
        opener: int,
        config: AgreementConfig,
        now: int,
    ) -> None:
        self.subset = subset
        self.subject = subject
        self.epoch = epoch
        self.opener = opener
        self.settled_peers = 0
        self.accused = 0
        self.is_delivered = False
        self.repetitions = 0
        self.is_repeated = False
        self.budgeted = config.budgeted
        self._rules = rules
        self._resend_ticks = config.resend_ticks
        self._wait = config.resend_ticks
        self._due = now + self._wait
        self._evidence: dict[int, _PeerMessages] = {}
        self._outcomes: dict[int, bytes] = {}
        self._stored_inputs: set[int] = set()
        self._answered: dict[int, int] = {}
        self._all_answered = now
        self._pulled: dict[int, int] = {}
        self._offers = 0

    @property
    def awaits_own_input(self) -> bool:
        """Whether this robot has not proposed, and still can."""
        return not self.subset.proposed and self.subset.vector is None

    # -- time -----------------------------------------------------------------------------------

    def on_progress(self, now: int) -> None:
        """Restart the retransmission timer after this robot made progress."""
        if not self.budgeted:
            self._wait = self._resend_ticks
        elif not self.is_repeated:
            self._wait = max(self._resend_ticks, self._wait // 2)
        # After a retransmission, keep the longer wait (Karn's rule; RFC 6298, 5): responses may
        # just be queued, and resending messages that were not lost would fill the queues.
        self.is_repeated = False
        self._due = now + self._wait

    def poll_retransmission(self, now: int) -> bool:
        """Return whether a full retransmission is due, and back off if so."""
        if now < self._due:
            return False
        self._wait = min(2 * self._wait, BACKOFF_MAX * self._resend_ticks)
        self._due = now + self._wait
        self._all_answered = now + self._wait // 2
        self.repetitions += 1
        self.is_repeated = True
        return True

    def is_stalled(self, now: int) -> bool:
        """Return whether this robot has had nothing new to send for at least a whole tick."""
        return self._wait > self._resend_ticks or now > self._due - self._wait + 1

    def may_answer(self, robot: int, now: int) -> bool:
        """
        Return whether the rate limit allows answering a lagging robot.

        Under a byte budget the answer is broadcast at no extra cost, so it also serves robots that
        ask shortly afterward (as in Floyd et al., "A reliable multicast framework", 1997).
        """
        if self.budgeted:
            if now < self._all_answered:
                return False
            self._all_answered = now + self._wait // 2
            return True
        if now < self._answered.get(robot, 0):
            return False
        self._answered[robot] = now + max(1, self._resend_ticks // 2)
        return True

    def request_missing_values(self, pending: PendingEffects, muted: Collection[int]) -> None:
        """
        Request confirmed but missing values, from a different holder each time.

        The first call sends no request, because the value may still be in flight.

        :param muted: robots whose messages are ignored.
        """
        me = self._rules.me
        for proposer, root, indexes, mask in self.subset.missing_pieces():
            holders = [
                peer
                for peer in range(len(self._rules.robots))
                if mask >> peer & 1 and peer != me and peer not in muted
            ]
            count = self._pulled.get(proposer, 0)
            self._pulled[proposer] = count + 1
            if count and (holders or proposer != me):
                peer = holders[(count - 1) % len(holders)] if holders else proposer
                wanted = PiecesWanted(self.subject, self.epoch, proposer, root, indexes)
                pending.queue_message((self._rules.robots[peer],), wanted)

    def next_own_piece(self) -> tuple[Piece, ...]:
        """
        Return a piece of this robot's input for peers that may lack it; () if all have it.

        One piece is enough, because its receiver requests the rest. Each call returns a different
        piece.
        """
        everybody = (1 << len(self._rules.robots)) - 1
        if self.subset.holders_of_own_input() == everybody:
            return ()
        pieces = self.subset.own_pieces()
        self._offers += 1
        return pieces[self._offers % len(pieces) :][:1] if pieces else ()

    # -- persistence -------------------------------------------------------------------------------

    def flush(self, pending: PendingEffects, now: int, end: bool = False) -> None:
        """
        Persist and send new statements.

        :param end: whether to also announce completion, which is not urgent and is batched on
            ticks.
        """
        statements = self.subset.statements
        if statements.has_nothing_new and not (end and statements.has_unsent_completion):
            return
        if not statements.has_nothing_new:
            self.on_progress(now)
        if statements.needs_persisting:
            self._persist(pending)
        pending.queue_message((), statements.take_new(end))

    def _persist(self, pending: PendingEffects) -> None:
        """Persist the state that must be durable before new statements are sent."""
        statement = self.subset.statements.full_statement(False)
        pending.queue_write(SaidKept(statement))
        for proposer, _ in statement.echoes:
            value = self.subset.echoed_value(proposer)
            if proposer not in self._stored_inputs and value is not None:
                self._stored_inputs.add(proposer)
                pending.queue_write(InputKept(self.subject, self.epoch, proposer, value))

    def mark_inputs_stored(self, proposers: Iterable[int]) -> None:
        """Record which inputs are already on disk."""
        self._stored_inputs.update(proposers)

    @property
    def stored_inputs(self) -> frozenset[int]:
        """Proposers whose inputs are on disk."""
        return frozenset(self._stored_inputs)

    # -- evidence -------------------------------------------------------------------------------

    def record_peer_outcome(self, sender: int, outcome: bytes) -> bool:
        """Record that a robot has settled; return False if it reported another outcome before."""
        self.settled_peers |= 1 << sender
        return self._outcomes.setdefault(sender, outcome) == outcome

    def store_signed_message(
        self, sender: int, message: Statement | Piece, witness: object
    ) -> None:
        """Keep a message as evidence if it has a witness and new content."""
        if witness is None:
            return
        if isinstance(message, Piece):
            said: set[Slot] = {('piece',)} if message.proposer == sender else set()
        else:
            said = {slot for slot, _ in slots(message)}
        heard = self._evidence.setdefault(sender, _PeerMessages())
        if not said <= heard.slots and len(heard.messages) < EVIDENCE_MAX:
            heard.slots |= said
            heard.messages.append((message, witness))

    def find_contradicted(
        self, sender: int, message: Statement | Piece
    ) -> tuple[Statement | Piece, object] | None:
        """Return a stored message from the same robot that the new one contradicts, if any."""
        heard = self._evidence.get(sender)
        for earlier, witness in () if heard is None else heard.messages:
            if contradiction(earlier, message, sender, self._rules.pieces):
                return earlier, witness
        return None

    def prove_contradiction(
        self, sender: int, message: Statement | Piece, witness: object
    ) -> Contradiction | None:
        """Return proof of a robot's contradiction once, or None if there is no proof."""
        if witness is None or self.accused >> sender & 1:
            return None
        first = self.find_contradicted(sender, message)
        if first is None:
            return None
        self.accused |= 1 << sender
        robot = self._rules.robots[sender]
        return Contradiction(robot, self.subject, self.epoch, first, (message, witness))
