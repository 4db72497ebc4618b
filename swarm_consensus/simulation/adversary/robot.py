"""
An honest robot: the real agreement, with a disk and recovery of lost messages.

A statement is persisted before it is sent, together with the values it claims to hold. After a
reboot the robot resends all statements and asks its peers to do the same. It requests missing
pieces from their holders, one holder at a time.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from random import Random

from swarm_consensus.features.agreed.protocol.messages import (
    InstanceMessage,
    Piece,
    PiecesWanted,
    Statement,
)
from swarm_consensus.features.agreed.protocol.statements import members
from swarm_consensus.features.agreed.protocol.subset import CommonSubset, SubsetRules

SUBJECT = 'subject'


@dataclass(slots=True)
class Disk:
    """
    The state that survives a crash.

    :ivar said: statements sent in each epoch, in order.
    :ivar held: values that the robot claimed to hold, by epoch and proposer.
    """

    said: dict[int, list[Statement]] = field(default_factory=dict)
    held: dict[int, dict[int, bytes]] = field(default_factory=dict)

    def recall(self, epoch: int) -> Statement | None:
        """Return all statements of an epoch merged into one."""
        said = self.said.get(epoch)
        if not said:
            return None
        return Statement(
            SUBJECT,
            epoch,
            False,
            tuple(echo for one in said for echo in one.echoes),
            tuple(ready for one in said for ready in one.readies),
            tuple(vote for one in said for vote in one.votes),
            tuple(share for one in said for share in one.shares),
        )


@dataclass(slots=True)
class Write:
    """The data that a step writes to disk."""

    statement: Statement
    held: dict[int, bytes]


@dataclass(slots=True)
class StepResult:
    """
    The effects of one input.

    :ivar writes: data to persist before anything is sent.
    :ivar sends: (receivers, message), in order.
    :ivar accused: robots that were caught contradicting themselves.
    """

    writes: list[Write] = field(default_factory=list)
    sends: list[tuple[tuple[int, ...], InstanceMessage]] = field(default_factory=list)
    accused: list[int] = field(default_factory=list)


class AgreementRobot:
    """
    An honest robot, for the duration of one boot.

    :param epochs: number of epochs.
    :param boot: boot number, starting at 0.
    :param random: source of the local coin.
    """

    def __init__(
        self, rules: SubsetRules, epochs: int, disk: Disk, boot: int, random: Random
    ) -> None:
        self._rules = rules
        self._epochs = epochs
        self._disk = disk
        self._boot = boot
        self._random = random
        self.me = rules.me
        self._others = tuple(robot for robot in range(len(rules.robots)) if robot != rules.me)
        self.instances: dict[int, CommonSubset] = {}
        self._asked: dict[tuple[int, int], int] = {}

    # -- inputs ------------------------------------------------------------------------------------

    def wake(self) -> StepResult:
        """Restore the instances from disk at boot."""
        step = StepResult()
        for epoch in sorted(self._disk.said):
            self._instance(epoch, step)
        return step

    def begin(self, epoch: int, value: bytes) -> StepResult:
        """Propose a value, unless one was proposed in an earlier boot."""
        step = StepResult()
        instance = self._instance(epoch, step)
        if not instance.proposed:
            pieces = instance.propose(value)
            self._say(epoch, step)
            step.sends += [(self._others, piece) for piece in pieces]
        return step

    def hear(self, sender: int, message: InstanceMessage) -> StepResult:
        """Process a received message."""
        step = StepResult()
        if message.subject != SUBJECT or not 1 <= message.epoch <= self._epochs:
            return step
        if isinstance(message, Statement):
            instance = self._instance(message.epoch, step)
            if not instance.receive(sender, message):
                step.accused.append(sender)
            self._say(message.epoch, step)
            if message.again:
                self._tell_again(sender, message.epoch, step)
        elif isinstance(message, Piece):
            instance = self._instance(message.epoch, step)
            if not instance.receive_piece(sender, message):
                step.accused.append(sender)
            self._say(message.epoch, step)
        elif isinstance(message, PiecesWanted) and message.epoch in self.instances:
            found = self.instances[message.epoch].pieces(
                message.proposer, message.root, message.indexes
            )
            step.sends += [((sender,), piece) for piece in found]
        return step

    def tick(self) -> StepResult:
        """Request missing pieces, from a different holder each time."""
        step = StepResult()
        for epoch, instance in self.instances.items():
            if instance.vector is not None:
                continue
            for proposer, root, missing, mask in instance.missing_pieces():
                asked = self._asked.get((epoch, proposer), self.me)
                self._asked[epoch, proposer] = asked + 1
                holders = members(mask.to_bytes(32, 'little'))
                if holders:
                    request = PiecesWanted(SUBJECT, epoch, proposer, root, missing)
                    step.sends.append(((holders[asked % len(holders)],), request))
        return step

    # -- state -------------------------------------------------------------------------------------

    def vector(self, epoch: int) -> tuple[bytes | None, ...] | None:
        """Return the result of an epoch, or None while it is in progress."""
        instance = self.instances.get(epoch)
        return None if instance is None else instance.vector

    @property
    def rounds(self) -> int:
        """Return the number of rounds of the longest agreement."""
        return max((instance.rounds for instance in self.instances.values()), default=0)

    # -- internals ---------------------------------------------------------------------------------

    def _instance(self, epoch: int, step: StepResult) -> CommonSubset:
        instance = self.instances.get(epoch)
        if instance is None:
            instance = self.instances[epoch] = CommonSubset(
                self._rules,
                SUBJECT,
                epoch,
                self._random,
                said=self._disk.recall(epoch),
                held=self._disk.held.get(epoch),
            )
            self._say(epoch, step)
            if self._boot:
                # Messages received before the reboot are lost, and those in flight may be too.
                step.sends.append((self._others, instance.statements.full_statement(again=True)))
                step.sends += [(self._others, piece) for piece in self._own_pieces(instance)]
        return instance

    def _own_pieces(self, instance: CommonSubset) -> Sequence[Piece]:
        return instance.own_pieces() if instance.proposed else ()

    def _say(self, epoch: int, step: StepResult) -> None:
        instance = self.instances[epoch]
        if instance.statements.has_nothing_new:
            return
        statement = instance.statements.take_new()
        held: dict[int, bytes] = {}
        for proposer, _ in statement.echoes:
            value = instance.echoed_value(proposer)
            if value is not None:
                held[proposer] = value
        step.writes.append(Write(statement, held))
        step.sends.append((self._others, statement))

    def _tell_again(self, sender: int, epoch: int, step: StepResult) -> None:
        instance = self.instances[epoch]
        step.sends.append(((sender,), instance.statements.full_statement(again=False)))
        if not instance.holders_of_own_input() >> sender & 1:
            step.sends += [((sender,), piece) for piece in self._own_pieces(instance)]
