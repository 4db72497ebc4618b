"""Builder for the next batch of effects."""

from __future__ import annotations

from swarm_consensus.features.agreed.protocol.effects import (
    AgreementEffects,
    AgreementSend,
    CaughtUp,
    Contradiction,
    Decided,
    InstanceOpened,
    Kept,
)
from swarm_consensus.features.agreed.protocol.messages import Message


class PendingEffects:
    """
    Pending effects; each list becomes the Effects field of the same name.

    Deletions are not urgent, so they are deferred until the next write or tick.
    """

    __slots__ = (
        '_drop',
        '_drop_now',
        '_keep',
        '_send',
        'caught_up',
        'contradictions',
        'decided',
        'forgotten',
        'opened',
    )

    def __init__(self) -> None:
        self._keep: dict[str, Kept | None] = {}
        self._drop: dict[str, None] = {}
        self._drop_now = False
        self._send: list[AgreementSend] = []
        self.forgotten: list[str] = []
        self.opened: list[InstanceOpened] = []
        self.caught_up: list[CaughtUp] = []
        self.decided: list[Decided] = []
        self.contradictions: list[Contradiction] = []

    def queue_write(self, kept: Kept) -> None:
        """Queue a record for storage, replacing any with the same key."""
        self._keep[kept.key] = kept

    def queue_deletion(self, key: str) -> None:
        """Queue the deferred deletion of a key."""
        self._keep.pop(key, None)
        self._drop[key] = None

    def report_forgotten(self, subject: str) -> None:
        """Report a subject as forgotten, in place of its pending events."""
        self.forgotten.append(subject)
        self.opened = [event for event in self.opened if event.subject != subject]
        self.caught_up = [event for event in self.caught_up if event.subject != subject]
        self.decided = [event for event in self.decided if event.subject != subject]

    def tick(self) -> None:
        """Release the deferred deletions."""
        self._drop_now = bool(self._drop)

    @property
    def is_idle(self) -> bool:
        """Whether no deletions are waiting for a tick."""
        return not self._drop

    def queue_message(self, to: tuple[str, ...], message: Message) -> None:
        """Queue a message; () sends it to all robots."""
        self._send.append(AgreementSend(to, message))

    def take(self) -> AgreementEffects | None:
        """Return the batch and start a new one, or return None if it is empty."""
        if self._keep or self._drop_now:
            # For a key in both, the entry in `_keep` is newer.
            self._keep = {**self._drop, **self._keep}
            self._drop = {}
            self._drop_now = False
        lists = (
            self._send,
            self.forgotten,
            self.opened,
            self.caught_up,
            self.decided,
            self.contradictions,
        )
        if not self._keep and not any(lists):
            return None
        effects = AgreementEffects(
            keep=tuple(self._keep.items()),
            send=tuple(self._send),
            forgotten=tuple(self.forgotten),
            opened=tuple(self.opened),
            caught_up=tuple(self.caught_up),
            decided=tuple(self.decided),
            contradictions=tuple(self.contradictions),
        )
        self._keep.clear()
        for queue in lists:
            queue.clear()
        return effects
