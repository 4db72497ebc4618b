"""
Checks of the agreement's guarantees, independent of the code under test.

arena.py passes them the inputs, messages and results of honest robots; they raise InvariantBroken.
"""

from __future__ import annotations

from typing import NoReturn

from swarm_consensus.core.base.values import value
from swarm_consensus.features.agreed.protocol.messages import InstanceMessage, Piece, Statement
from swarm_consensus.simulation.checks.facts import InvariantBroken

Vector = tuple[bytes | None, ...]
# SUPPORT and SUPPORT_GRADE; all other kinds allow only one value.
_WITH_SEVERAL_VALUES = frozenset({1, 4})
RANDOM_ROUNDS_MAX = 40
# One round in three is random (features/agreed/protocol/coin.py).
ROUNDS_MAX = 3 * RANDOM_ROUNDS_MAX
STEPS_PER_CUBE = 2_000


@value
class CheckedSwarm:
    """
    The swarm properties available to a check.

    :param robots: number of robots, n.
    :param faults: number of tolerated faults, f.
    :param honest: robots that follow the protocol.
    :param common: whether a common coin is used.
    """

    robots: int
    faults: int
    honest: frozenset[int]
    common: bool


class PropertyCheck:
    """Base class of the checks; its hooks do nothing."""

    name = ''

    def __init__(self, swarm: CheckedSwarm) -> None:
        self.swarm = swarm

    def broken(self, text: str) -> NoReturn:
        """Raise InvariantBroken for this check."""
        raise InvariantBroken(self.name, text)

    def put_in(self, robot: int, epoch: int, value: bytes) -> None:
        """Handle the input of an honest robot, as soon as it is durable."""

    def wrote(self, robot: int, statement: Statement, held: dict[int, bytes]) -> None:
        """Handle a statement that an honest robot persisted before sending it."""

    def said(self, robot: int, receivers: tuple[int, ...], message: InstanceMessage) -> None:
        """Handle a message sent by an honest robot."""

    def accused(self, robot: int, by: int) -> None:
        """Handle an honest robot accusing another robot of lying."""

    def settled(self, robot: int, epoch: int, vector: Vector) -> None:
        """Handle an honest robot finishing an epoch; called again after each reboot."""

    def moved(self, steps: int, rounds: int) -> None:
        """Handle the step count and the round count of the longest agreement."""

    def stuck(self, robots: list[int], epoch: int) -> None:
        """Handle robots still waiting in an epoch although nothing is in flight."""


class AgreementCheck(PropertyCheck):
    """Agreement: all honest robots finish an epoch with the same vector, even across reboots."""

    name = 'agreement'

    def __init__(self, swarm: CheckedSwarm) -> None:
        super().__init__(swarm)
        self._first: dict[int, tuple[int, Vector]] = {}

    def settled(self, robot: int, epoch: int, vector: Vector) -> None:
        """Compare the vector with the results of the other robots."""
        first, expected = self._first.setdefault(epoch, (robot, vector))
        if vector != expected:
            differs = [
                place
                for place, (one, other) in enumerate(zip(vector, expected, strict=True))
                if one != other
            ]
            self.broken(f'epoch {epoch}: robots {first} and {robot} differ about {differs}')


class Consistency(PropertyCheck):
    """
    No honest robot is ever caught contradicting itself.

    This is checked in two ways: no robot accuses an honest one, and all messages of a robot, across
    reboots, are compared slot by slot. The table of slots that allow several values is independent
    of the protocol's.
    """

    name = 'consistency'

    def __init__(self, swarm: CheckedSwarm) -> None:
        super().__init__(swarm)
        self._slots: dict[tuple[object, ...], object] = {}

    def accused(self, robot: int, by: int) -> None:
        """Check that the accused robot really is a liar."""
        if robot in self.swarm.honest:
            self.broken(f'robot {by} accuses the honest robot {robot} of lying')

    def said(self, robot: int, receivers: tuple[int, ...], message: InstanceMessage) -> None:
        """Compare the message with the robot's earlier ones."""
        if isinstance(message, Piece):
            if message.proposer == robot:
                value = message.size, message.digests
                self._fill((robot, message.epoch, 'value'), value)
                self._fill((robot, message.epoch, 'piece', message.index), message.data)
            return
        if not isinstance(message, Statement):
            return
        about = robot, message.epoch
        for proposer, root in message.echoes:
            self._fill((*about, 'echo', proposer), root)
        for proposer, root in message.readies:
            self._fill((*about, 'ready', proposer), root)
        for kind, round_, side, mask in message.votes:
            if int(kind) in _WITH_SEVERAL_VALUES:
                continue
            bits = int.from_bytes(mask, 'little')
            for proposer in range(self.swarm.robots):
                if bits >> proposer & 1:
                    self._fill((*about, int(kind), proposer, round_), side)
        for proposer, round_, share in message.shares:
            self._fill((*about, 'share', proposer, round_), share)

    def _fill(self, slot: tuple[object, ...], content: object) -> None:
        before = self._slots.setdefault(slot, content)
        if before != content:
            self.broken(f'robot {slot[0]} says {content!r} in {slot[1:]}, and said {before!r}')


class Validity(PropertyCheck):
    """Validity: the result has enough inputs, enough are honest, and those are unaltered."""

    name = 'validity'

    def __init__(self, swarm: CheckedSwarm) -> None:
        super().__init__(swarm)
        self._inputs: dict[tuple[int, int], bytes] = {}

    def put_in(self, robot: int, epoch: int, value: bytes) -> None:
        """Record the input and check that the robot has only one per epoch."""
        before = self._inputs.setdefault((epoch, robot), value)
        if before != value:
            self.broken(f'epoch {epoch}: robot {robot} proposed two values')

    def settled(self, robot: int, epoch: int, vector: Vector) -> None:
        """Count the entries and compare them with the recorded inputs."""
        swarm = self.swarm
        if len(vector) != swarm.robots:
            self.broken(f'epoch {epoch}: {len(vector)} entries for {swarm.robots} robots')
        entries = [place for place, value in enumerate(vector) if value is not None]
        if len(entries) < swarm.robots - swarm.faults:
            self.broken(f'epoch {epoch}: robot {robot} has only the inputs of {entries}')
        honest = [place for place in entries if place in swarm.honest]
        if len(honest) < swarm.robots - 2 * swarm.faults:
            self.broken(f'epoch {epoch}: of honest robots robot {robot} has only {honest}')
        for place in honest:
            if vector[place] != self._inputs.get((epoch, place)):
                self.broken(f'epoch {epoch}: robot {robot} has a value that {place} never proposed')


class Totality(PropertyCheck):
    """
    Totality: every honest robot finishes every epoch.

    A robot must not be left waiting with nothing in flight. With a common coin, the number of
    rounds is small against any adversary: 40 tosses fail to end an agreement with probability
    2^-40. Local coins may take long against an adversary that knows them, so they only have to
    finish soon after the adversary becomes `tired`.
    """

    name = 'totality'

    def __init__(self, swarm: CheckedSwarm) -> None:
        super().__init__(swarm)
        self._steps_max = STEPS_PER_CUBE * swarm.robots**3

    def moved(self, steps: int, rounds: int) -> None:
        """Check the round and step limits."""
        if self.swarm.common and rounds > ROUNDS_MAX:
            self.broken(f'an agreement is in round {rounds}')
        if steps > self._steps_max:
            self.broken(f'after {steps} steps and {rounds} rounds the run has not terminated')

    def stuck(self, robots: list[int], epoch: int) -> None:
        """Fail because the robots are deadlocked."""
        self.broken(f'robots {robots} wait in epoch {epoch}, and nothing is in flight')


class Custody(PropertyCheck):
    """Custody: a robot sends an echo only after the echoed value is on its disk."""

    name = 'custody'

    def __init__(self, swarm: CheckedSwarm) -> None:
        super().__init__(swarm)
        self._held: set[tuple[int, int, int]] = set()

    def wrote(self, robot: int, statement: Statement, held: dict[int, bytes]) -> None:
        """Record the persisted values."""
        self._held.update((robot, statement.epoch, proposer) for proposer in held)

    def said(self, robot: int, receivers: tuple[int, ...], message: InstanceMessage) -> None:
        """Check that the value of each echo was persisted."""
        if isinstance(message, Statement):
            for proposer, _ in message.echoes:
                if (robot, message.epoch, proposer) not in self._held:
                    self.broken(
                        f'robot {robot} echoes the value of {proposer} in epoch '
                        f'{message.epoch}, and has not written it'
                    )
