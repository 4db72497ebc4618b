"""
The effects of one agreement step, as an immutable batch to execute in field order.

1. Persist `keep` atomically, after all earlier batches. It records this robot's binding statements
   (statements.py) and promises, so nothing in `send` may be sent before that.
2. Send the messages in `send`.
3. Report `forgotten`, `opened`, `caught_up`, `decided` and `contradictions`; decisions follow and
   build on the caught-up epochs. Answer each `Decided` by calling `Agreement.settle` with the
   outcome before the next step.
"""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.features.agreed.protocol.messages import Message, Piece, Statement


@value
class AgreementSend:
    """
    One message.

    :param to: recipients, never including this robot; () means all robots.
    """

    to: tuple[str, ...]
    message: Message


@value
class SaidKept:
    """Persistent record of all of this robot's statements in an instance."""

    statement: Statement

    @property
    def key(self) -> str:
        """The storage key."""
        return said_key(self.statement.subject, self.statement.epoch)


@value
class InputKept:
    """Persistent record of a robot's input, which this robot has promised to hold."""

    subject: str
    epoch: int
    proposer: int
    value: bytes

    @property
    def key(self) -> str:
        """The storage key."""
        return input_key(self.subject, self.epoch, self.proposer)


@value
class SubjectKept:
    """
    Persistent record of a subject's state.

    :param epoch: newest settled epoch.
    :param outcome: outcome of that epoch.
    :param recent: (epoch, outcome hash) of that epoch and some earlier ones.
    :param missed: settled epochs in which this robot has never voted and still may.
    """

    subject: str
    epoch: int
    outcome: bytes
    recent: tuple[tuple[int, bytes], ...]
    missed: tuple[int, ...]

    @property
    def key(self) -> str:
        """The storage key."""
        return f'subject/{self.subject}'


Kept = SaidKept | InputKept | SubjectKept
KEPT_TYPES = (SaidKept, InputKept, SubjectKept)


def said_key(subject: str, epoch: int) -> str:
    """Return the storage key for the statements of an instance."""
    return f'said/{epoch}/{subject}'


def input_key(subject: str, epoch: int, proposer: int) -> str:
    """Return the storage key for an input."""
    return f'input/{epoch}/{proposer}/{subject}'


@value
class InstanceOpened:
    """An instance has started and still needs this robot's input."""

    subject: str
    epoch: int


@value
class Decided:
    """
    An instance has finished, and all earlier epochs of its subject are settled.

    :param vector: each robot's input, in sorted robot order; None if it is not included.
    """

    subject: str
    epoch: int
    vector: tuple[bytes | None, ...]


@value
class CaughtUp:
    """
    Peers have settled an epoch without this robot.

    :param outcome: outcome, reported by enough peers that at least one is honest.
    """

    subject: str
    epoch: int
    outcome: bytes


@value
class Contradiction:
    """
    Evidence that a robot sent two conflicting messages.

    :param first: the earlier message, with the `witness` that the caller passed in.
    :param second: the new message.
    """

    robot: str
    subject: str
    epoch: int
    first: tuple[Statement | Piece, object]
    second: tuple[Statement | Piece, object]


@value
class AgreementEffects:
    """
    One batch of effects; the module docstring gives their order.

    :param keep: storage keys and the values to persist; None deletes a key.
    :param forgotten: subjects that a census has removed, together with their running epochs.
    """

    keep: tuple[tuple[str, Kept | None], ...] = ()
    send: tuple[AgreementSend, ...] = ()
    forgotten: tuple[str, ...] = ()
    opened: tuple[InstanceOpened, ...] = ()
    caught_up: tuple[CaughtUp, ...] = ()
    decided: tuple[Decided, ...] = ()
    contradictions: tuple[Contradiction, ...] = ()
