"""
The attack on local coins: it keeps the robots split until their tosses happen to match.

In the first half of each round one robot, the *witness*, sees only one side. In the second half,
robots that receive its vote continue with that side; the others receive only *neither*, toss their
coins and do not all get the witness's side. If the coin is known in advance, the witness is shown
the opposite side.
"""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.features.agreed.protocol.coin import fixed_coin
from swarm_consensus.features.agreed.protocol.messages import StatementKind
from swarm_consensus.simulation.adversary.scripted import Scripted
from swarm_consensus.simulation.adversary.styles import Flight

THROWS_FOLLOWER = 'follow_the_throws'
NEITHER = 2


class ThrowsFollower(Scripted):
    """Combined scheduler and liars that attack local coins; also used with crash faults only."""

    def script(self, epoch: int) -> Iterator[Flight]:
        """Continue the attack while the robots prefer different sides."""
        faults, lies = self.conspiracy.faults, bool(self.conspiracy.liars)
        begins = StatementKind.SUPPORT if lies else StatementKind.AUX
        # Only a minority votes for the value, because the very first coin shows 1.
        others = [robot for robot in self.honest if robot != self.target]
        early = self.random.sample(others, faults + 1 - (not lies))
        deliverers = early[: self.random.randint(1, faults)]
        if not lies:
            early.append(self.target)
        # A robot joins the epoch only after it has proposed its value.
        yield from self.value(epoch, early, deliverers)
        round_ = 0
        while True:
            yield from self.others()
            wants = self.sides(epoch, begins, round_)
            if wants is None or len(set(wants.values())) == 1:
                return
            side = self._side(round_, wants)
            if lies:
                yield from self._first_with_liars(epoch, round_, wants, side)
            else:
                yield from self._first(epoch, round_, wants, side)
            yield from self._second(epoch, round_, side)
            for robot in self.honest:
                if self.said(epoch, robot, begins, round_ + 1) is None:
                    yield from self.rest(epoch, robot, round_)
            self.rounds_followed += 1
            round_ += 1

    def _side(self, round_: int, wants: dict[int, int]) -> int:
        """Return the side to show to the witness."""
        coin = fixed_coin(round_)
        if not self.conspiracy.liars:
            # Without liars, only the majority side is possible.
            return int(2 * sum(wants.values()) > len(wants))
        return 1 - coin if coin is not None else self.random.getrandbits(1)

    # -- the first half -------------------------------------------------------------------------

    def _first(self, epoch: int, round_: int, wants: dict[int, int], side: int) -> Iterator[Flight]:
        """Run the first half without liars: all but the witness receive the other side first."""
        with_it = [robot for robot in self.honest if wants[robot] == side]
        without = [robot for robot in self.honest if wants[robot] != side]
        aux = StatementKind.AUX.name
        witness = with_it[0]
        yield from self.take(epoch, with_it, witness, (aux, round_, side))
        for robot in self.honest:
            if robot != witness:
                opposite = without if wants[robot] == side else with_it
                yield from self.take(epoch, opposite[:1], robot, (aux, round_, 1 - wants[robot]))
                yield from self.take(epoch, with_it, robot, (aux, round_, side))
                yield from self.take(epoch, without, robot, (aux, round_, 1 - side))

    def _first_with_liars(
        self, epoch: int, round_: int, wants: dict[int, int], side: int
    ) -> Iterator[Flight]:
        """Steer f + 1 robots to the witness's side and f to the other side."""
        support, aux, faults = StatementKind.SUPPORT, StatementKind.AUX, self.conspiracy.faults
        # With f = 1, a robot that relays support for a side accepts that side first.
        order = sorted(self.honest, key=lambda robot: (wants[robot] == side, robot))
        held = {robot: side if at <= faults else 1 - side for at, robot in enumerate(order)}
        for robot in self.honest:
            if faults > 1 or wants[robot] != held[robot]:
                other = 1 - wants[robot]
                holder = [one for one in self.honest if wants[one] == other][:1]
                yield from self.vote(epoch, holder, robot, support, round_, other)
        for robot in self.honest:
            yield from self.vote(epoch, self.honest, robot, support, round_, held[robot])
        for robot in self.honest:
            yield from self.vote(epoch, self.honest, robot, support, round_, 1 - held[robot])
        with_it = [robot for robot in self.honest if self.said(epoch, robot, aux, round_) == side]
        if not with_it:
            return
        witness = with_it[0]
        yield from self.vote(epoch, with_it, witness, aux, round_, side)
        for robot in self.honest:
            if robot != witness:
                for one in (1 - side, side):
                    yield from self.take(epoch, self.honest, robot, (aux.name, round_, one))

    # -- the second half ------------------------------------------------------------------------

    def _second(self, epoch: int, round_: int, side: int) -> Iterator[Flight]:
        """Deliver the witness's vote to some robots and let the others toss their coins."""
        lies = bool(self.conspiracy.liars)
        support, grade = StatementKind.SUPPORT_GRADE, StatementKind.GRADE
        says = support if lies else grade
        witness = [r for r in self.honest if self.said(epoch, r, says, round_) == side]
        throwers = [r for r in self.honest if self.said(epoch, r, says, round_) == NEITHER]
        if lies:
            for robot in throwers:
                yield from self.vote(epoch, throwers, robot, support, round_, NEITHER)
            for robot in throwers:
                yield from self.vote(epoch, witness, robot, support, round_, side)
            for robot in witness:
                yield from self.vote(epoch, self.honest, robot, support, round_, side)
            for robot in witness:
                yield from self.vote(epoch, self.honest, robot, support, round_, NEITHER)
        number = self._converts(round_, side, len(throwers))
        for robot in throwers[:number]:
            yield from self.take(epoch, witness, robot, (grade.name, round_, side))
        for robot in throwers:
            yield from self.vote(epoch, throwers, robot, grade, round_, NEITHER)
        for robot in witness:
            yield from self.take(epoch, throwers, robot, (grade.name, round_, NEITHER))

    def _converts(self, round_: int, side: int, throwers: int) -> int:
        """
        Return how many robots besides the witness receive its side.

        With crash faults only, the next round's majority must prefer the opposite of its coin.
        """
        if self.conspiracy.liars:
            return self.random.randint(0, throwers // 4)
        coin, needed = fixed_coin(round_ + 1), self.conspiracy.faults
        return needed if coin is not None and side != coin else 0
