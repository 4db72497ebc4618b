"""
Lying robots, one class per strategy.

A liar sees every honest message as soon as it is sent, and can send anything to any robot, but
cannot forge its name. Most liars run the agreement themselves and corrupt their messages in one
specific way, because almost valid messages reach more code than noise does.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from random import Random

from swarm_consensus.features.agreed.protocol.broadcast import digest
from swarm_consensus.features.agreed.protocol.coin import coin_name
from swarm_consensus.features.agreed.protocol.messages import (
    DIGEST_BYTES,
    ROUNDS_MAX,
    InstanceMessage,
    Link,
    Piece,
    PiecesWanted,
    Share,
    Statement,
    StatementKind,
    Vote,
)
from swarm_consensus.features.agreed.protocol.statements import mask_of
from swarm_consensus.features.agreed.protocol.subset import SubsetRules
from swarm_consensus.simulation.adversary.coin import Mint
from swarm_consensus.simulation.adversary.robot import SUBJECT, AgreementRobot, Disk, StepResult
from swarm_consensus.simulation.adversary.spoil import garbled, oversized
from swarm_consensus.simulation.adversary.words import arrived, turned

# Limit on a liar's extra messages per epoch; endless noise proves nothing.
NOISE_PER_ROBOT = 12
MEMORY = 64

Sent = tuple[int, InstanceMessage]


@dataclass(slots=True)
class Battlefield:
    """
    Knowledge shared by all liars of a run.

    :param rules: the rules of each robot, by index.
    :ivar roots: hashes of the values seen so far, by (epoch, proposer).
    :ivar round: the latest round that an honest robot has reached.
    :ivar garbage: number of messages dropped because they failed to decode.
    """

    rules: tuple[SubsetRules, ...]
    epochs: int
    honest: tuple[int, ...]
    value_bytes: tuple[int, ...]
    mint: Mint | None
    roots: dict[tuple[int, int], list[bytes]] = field(default_factory=dict)
    round: int = 0
    garbage: int = 0

    def note(self, message: InstanceMessage) -> None:
        """Learn from a message of an honest robot."""
        if not isinstance(message, Statement):
            return
        for proposer, root in message.echoes:
            known = self.roots.setdefault((message.epoch, proposer), [])
            if root not in known:
                known.append(root)
        for _, round_, _, _ in message.votes:
            self.round = max(self.round, round_)


class Liar:
    """A silent liar, and the base class of the other strategies."""

    def __init__(self, me: int, field_: Battlefield, random: Random) -> None:
        self.me = me
        self.field = field_
        self.random = random
        self.robots = len(field_.rules)

    def begin(self, epoch: int) -> Iterable[Sent]:
        """Return the messages to send when the first honest robot starts an epoch."""
        return ()

    def overhear(
        self, sender: int, receivers: tuple[int, ...], message: InstanceMessage
    ) -> Iterable[Sent]:
        """Return the messages to send in response to an honest robot's message."""
        return ()

    def value(self) -> bytes:
        """Return a random value to propose."""
        return self.random.randbytes(self.random.choice(self.field.value_bytes))

    def some(self) -> list[int]:
        """Return a random subset of the honest robots."""
        honest = self.field.honest
        return self.random.sample(honest, self.random.randint(1, len(honest)))


class Puppeteer(Liar):
    """A liar that runs the agreement and passes each outgoing message through `spoil`."""

    def __init__(self, me: int, field_: Battlefield, random: Random) -> None:
        super().__init__(me, field_, random)
        self._puppet = AgreementRobot(
            field_.rules[me], field_.epochs, Disk(), 0, Random(random.getrandbits(64))
        )
        self._puppet.wake()

    def begin(self, epoch: int) -> Iterable[Sent]:
        """Propose a value."""
        return self._spread(self._puppet.begin(epoch, self.value()))

    def overhear(
        self, sender: int, receivers: tuple[int, ...], message: InstanceMessage
    ) -> Iterable[Sent]:
        """Process the message according to the protocol."""
        if self.me not in receivers:
            return ()
        return self._spread(self._puppet.hear(sender, message))

    def _spread(self, step: StepResult) -> list[Sent]:
        return [
            (receiver, said)
            for receivers, message in step.sends
            for receiver in receivers
            if receiver in self.field.honest
            for said in self.spoil(receiver, message)
        ]

    def spoil(self, receiver: int, message: InstanceMessage) -> Iterable[InstanceMessage]:
        """Return the messages that a receiver gets instead of the honest one."""
        return (message,)


class Noisy(Liar):
    """The `random` strategy: well-formed messages with random content."""

    def __init__(self, me: int, field_: Battlefield, random: Random) -> None:
        super().__init__(me, field_, random)
        self._left = NOISE_PER_ROBOT * self.robots * field_.epochs
        self._chance = random.choice([0.1, 0.5, 1.0])

    def begin(self, epoch: int) -> Iterable[Sent]:
        """Send random values under this liar's name and the names of others."""
        cut = self.field.rules[self.me].pieces.split
        sent: list[Sent] = []
        for _ in range(3):
            about = self.random.choice([self.me, self.random.randrange(self.robots)])
            value = self.value()
            self._learn(epoch, about, value)
            sent += [
                (receiver, piece)
                for receiver in self.some()
                for piece in cut(SUBJECT, epoch, about, value)
            ]
        return sent

    def _learn(self, epoch: int, about: int, value: bytes) -> None:
        pieces = self.field.rules[self.me].pieces
        root = pieces.root_hash(pieces.split(SUBJECT, epoch, about, value)[0])
        if root is not None:
            self.field.roots.setdefault((epoch, about), []).append(root)

    def overhear(
        self, sender: int, receivers: tuple[int, ...], message: InstanceMessage
    ) -> Iterable[Sent]:
        """Send a random statement to random robots."""
        if not self._left or self.random.random() >= self._chance:
            return ()
        self._left -= 1
        made = self.statement(message.epoch)
        return [(receiver, made) for receiver in self.some()]

    def statement(self, epoch: int) -> Statement:
        """Return a random statement."""
        random = self.random

        def some_robots() -> list[int]:
            return random.sample(range(self.robots), random.randint(0, min(4, self.robots)))

        return Statement(
            SUBJECT,
            epoch,
            random.random() < 0.02,
            tuple(self.link(epoch, robot) for robot in some_robots()),
            tuple(self.link(epoch, robot) for robot in some_robots()),
            tuple(self.vote() for _ in range(random.randint(0, 6))),
            tuple(self.share(epoch, robot) for robot in some_robots()),
        )

    def link(self, epoch: int, proposer: int) -> Link:
        """Return a proposer and a hash, usually a known one."""
        known = self.field.roots.get((epoch, proposer), [])
        if known and self.random.random() < 0.8:
            return proposer, self.random.choice(known)
        return proposer, self.random.randbytes(DIGEST_BYTES)

    def vote(self) -> Vote:
        """Return a random vote for a round close to the current one."""
        about = [robot for robot in range(self.robots) if self.random.random() < 0.5]
        round_ = self.random.randint(max(0, self.field.round - 2), self.field.round + 2)
        kind = self.random.choice(list(StatementKind))
        return kind, round_, self.random.choice([0, 0, 1, 1, 2, 3]), mask_of(about)

    def share(self, epoch: int, proposer: int) -> Share:
        """Return a valid or invalid coin share."""
        round_ = self.random.randint(max(0, self.field.round - 1), self.field.round + 1)
        mint = self.field.mint
        if mint is None or self.random.random() < 0.5:
            return proposer, round_, self.random.randbytes(16)
        name = coin_name(SUBJECT, epoch, proposer, round_)
        return proposer, round_, mint.share(self.field.rules[self.me].robots[self.me], name)


class Equivocating(Liar):
    """A liar that runs two honest instances with different values, each for its own receivers."""

    def __init__(self, me: int, field_: Battlefield, random: Random) -> None:
        super().__init__(me, field_, random)
        rules = field_.rules[me]
        self._faces = tuple(
            AgreementRobot(rules, field_.epochs, Disk(), 0, Random(random.getrandbits(64)))
            for _ in range(2)
        )
        shuffled = random.sample(field_.honest, len(field_.honest))
        cut = random.randint(1, max(1, len(shuffled) - 1))
        self._listeners = frozenset(shuffled[:cut]), frozenset(shuffled[cut:])
        # It may send only the first piece of its second value, so no robot can reassemble it.
        self._withholds = random.random() < 0.5
        # The second instance inverts its votes on these proposers.
        self._turned = frozenset(
            robot for robot in range(self.robots) if random.random() < random.choice([0.3, 1.0])
        )

    def begin(self, epoch: int) -> Iterable[Sent]:
        """Propose two values."""
        return self._spread([face.begin(epoch, self.value()) for face in self._faces])

    def overhear(
        self, sender: int, receivers: tuple[int, ...], message: InstanceMessage
    ) -> Iterable[Sent]:
        """Pass the message to both instances, in random order."""
        if self.me not in receivers:
            return ()
        order = self._faces if self.random.random() < 0.5 else self._faces[::-1]
        return self._spread([face.hear(sender, message) for face in order], order is self._faces)

    def _spread(self, steps: list[StepResult], first_is_first: bool = True) -> list[Sent]:
        sent: list[Sent] = []
        for place, step in enumerate(steps):
            face = place if first_is_first else 1 - place
            for receivers, message in step.sends:
                said = message
                if face == 1:
                    if isinstance(message, Statement):
                        said = turned(message, self._turned)
                    elif isinstance(message, Piece) and message.index and self._withholds:
                        continue
                sent += [
                    (receiver, said) for receiver in receivers if receiver in self._listeners[face]
                ]
        return sent


class EchoFlipping(Puppeteer):
    """A liar that flips echoes, readies and votes, independently for each receiver."""

    def spoil(self, receiver: int, message: InstanceMessage) -> Iterable[InstanceMessage]:
        """Flip random votes, echoes and readies."""
        if not isinstance(message, Statement):
            return (message,)
        flipped = frozenset(robot for robot in range(self.robots) if self.random.random() < 0.5)
        said = turned(message, flipped)
        return (
            replace(
                said,
                echoes=tuple(self._other(message.epoch, link) for link in said.echoes),
                readies=tuple(self._other(message.epoch, link) for link in said.readies),
            ),
        )

    def _other(self, epoch: int, link: Link) -> Link:
        if self.random.random() < 0.5:
            return link
        proposer, root = link
        known = [r for r in self.field.roots.get((epoch, proposer), []) if r != root]
        return proposer, self.random.choice(known) if known else digest(root)


class Replaying(Puppeteer):
    """A liar that replays old messages, unchanged or relabelled with the current epoch."""

    def __init__(self, me: int, field_: Battlefield, random: Random) -> None:
        super().__init__(me, field_, random)
        self._old: list[InstanceMessage] = []

    def overhear(
        self, sender: int, receivers: tuple[int, ...], message: InstanceMessage
    ) -> Iterable[Sent]:
        """Store the message for later replay."""
        self._remember(message)
        return super().overhear(sender, receivers, message)

    def _remember(self, message: InstanceMessage) -> None:
        if len(self._old) < MEMORY:
            self._old.append(message)
        else:
            self._old[self.random.randrange(MEMORY)] = message

    def spoil(self, receiver: int, message: InstanceMessage) -> Iterable[InstanceMessage]:
        """Mix the message with replayed ones."""
        self._remember(message)
        old = self.random.choice(self._old)
        epoch = self.random.choice([old.epoch, message.epoch])
        if isinstance(old, Statement):
            # Clear `again`, which would make the receiver resend everything.
            old = replace(old, again=False)
        if not isinstance(old, Piece | Statement | PiecesWanted):
            return (message,)
        again = replace(old, epoch=epoch)
        return self.random.choice([(message,), (again,), (again, message), (message, again)])


class Half(Puppeteer):
    """A liar that follows the protocol but sends to only some of the robots."""

    def __init__(self, me: int, field_: Battlefield, random: Random) -> None:
        super().__init__(me, field_, random)
        half = max(1, len(field_.honest) // 2)
        self._listeners = frozenset(random.sample(field_.honest, half))
        # Whether to withhold values from the other robots too, not just statements.
        self._hides_values = random.random() < 0.5

    def spoil(self, receiver: int, message: InstanceMessage) -> Iterable[InstanceMessage]:
        """Withhold the message from the other half."""
        if receiver in self._listeners:
            return (message,)
        return () if self._hides_values or not isinstance(message, Piece) else (message,)


class Oversized(Puppeteer):
    """A liar that sends oversized values, masks, rounds and digests."""

    def spoil(self, receiver: int, message: InstanceMessage) -> Iterable[InstanceMessage]:
        """Inflate the message and pass it through the wire encoding."""
        if self.random.random() < 0.5:
            return (message,)
        read = arrived(oversized(self.random, message, ROUNDS_MAX))
        if read is None:
            self.field.garbage += 1
            return ()
        return (read,)


class Malformed(Puppeteer):
    """A liar that sends corrupt bytes, out-of-range values and unknown proposers."""

    def spoil(self, receiver: int, message: InstanceMessage) -> Iterable[InstanceMessage]:
        """Corrupt the encoded message."""
        if self.random.random() < 0.3:
            return (message,)
        read = arrived(garbled(self.random, message))
        if read is None:
            self.field.garbage += 1
            return ()
        return (read,)


LIARS: dict[str, type[Liar]] = {
    'silent': Liar,
    'random': Noisy,
    'equivocating': Equivocating,
    'echo_flipping': EchoFlipping,
    'replaying': Replaying,
    'half': Half,
    'oversized': Oversized,
    'malformed': Malformed,
}
