"""
Tests of the attack on the published agreement, and that CONF defeats it.

A liar that controls the message order can stall four robots forever. It lets two of them, A, see
both values, so that they reveal the coin, and only then makes the third, B, see the opposite of the
coin. Found by Ethan MacBrough in 2018 and described by Tholoniat and Gramoli ("Formal verification
of blockchain Byzantine fault tolerance", FRIDA 2019).
"""

from __future__ import annotations

from collections.abc import Callable
from copy import deepcopy
from itertools import product
from random import Random

from agreement_net import BinaryNet, Word, coin_of, common, first_in_first_out, share_of
import pytest

from swarm_consensus.features.agreed.protocol.messages import StatementKind
from swarm_consensus.features.agreed.protocol.quorum import QuorumSizes

FOUR = QuorumSizes(4, 1, True)
# A0 and A1 have the same input; B has the opposite one.
A0, A1, B, LIAR = range(4)
A = (A0, A1)
BOTH = 3


def always_thrown(round_: int) -> None:
    return None


def a_net(coin: Callable[[int], int], a_wants: int = 0, *, confirm: bool) -> BinaryNet:
    make = common(FOUR, coin, confirm=confirm, fixed=always_thrown)
    return BinaryNet(make, {A0: a_wants, A1: a_wants, B: 1 - a_wants})


class Adversary:
    """
    The liar, which also controls the order of all messages.

    It learns a coin only from its own share plus one that an honest robot has released.
    """

    def __init__(self, net: BinaryNet, coin: Callable[[int], int]) -> None:
        self.net = net
        self.coin = coin

    def look_at_the_coin(self, round_: int) -> int | None:
        released = any(word[0] is None and word[1] == round_ for _, word in self.net.said)
        return self.coin(round_) if released else None

    def hand_over(self, senders: tuple[int, ...], to: tuple[int, ...], *words: Word) -> None:
        """Deliver words from honest robots."""
        self.net.deliver(
            lambda sender, listener, word: (
                sender in senders and listener in to and (word in words if words else True)
            )
        )

    def play(self, round_: int, a_wants: int) -> int | None:
        """
        Play a round; `a_wants` is the value that A0 and A1 support.

        :returns: the coin of the round, or None if no honest robot has released a share.
        """
        b_wants = 1 - a_wants
        for_a, for_b = (
            (StatementKind.SUPPORT, round_, a_wants),
            (StatementKind.SUPPORT, round_, b_wants),
        )
        tell = self.net.tell
        # A0 sees f + 1 supporters of B's value, B and the liar, and sends AUX for it.
        tell(LIAR, A0, for_b)
        self.hand_over((B,), A, for_b)
        # A1 sees three supporters of A's value and sends AUX for it.
        tell(LIAR, A1, for_a)
        self.hand_over((A0,), (A1,), for_a)
        # A0 and A1 now receive each other's and the liar's votes, so both values are possible.
        self.hand_over(A, A, for_a, for_b)
        for robot in A:
            tell(LIAR, robot, for_a)
            tell(LIAR, robot, for_b)
            tell(LIAR, robot, (StatementKind.AUX, round_, a_wants))
        self.hand_over(
            A, A, (StatementKind.AUX, round_, a_wants), (StatementKind.AUX, round_, b_wants)
        )
        # With CONF, A0 and A1 each need three CONF votes, including the liar's.
        for robot in A:
            tell(LIAR, robot, (StatementKind.CONF, round_, BOTH))
        self.hand_over(A, A, *((StatementKind.CONF, round_, saw) for saw in (1, 2, 3)))
        side = self.look_at_the_coin(round_)
        if side is None:
            return None
        # B has received nothing in this round yet. Show it only the opposite of the coin.
        against = 1 - side
        tell(LIAR, B, (StatementKind.SUPPORT, round_, against))
        self.hand_over(A, (B,), (StatementKind.SUPPORT, round_, against))
        tell(LIAR, B, (StatementKind.AUX, round_, against))
        self.hand_over(A, (B,), (StatementKind.AUX, round_, against))
        tell(LIAR, B, (StatementKind.CONF, round_, 1 << against))
        # Deliver the rest of the round, because no message may be withheld forever. Messages of the
        # next round stay queued.
        tell(LIAR, B, (None, round_, share_of(LIAR, round_)))
        self.net.deliver(
            lambda sender, listener, word: word[1] == round_ and word[0] is not StatementKind.END
        )
        return side


def goes_apart(net: BinaryNet, round_: int, a_wants: int) -> bool:
    """Return whether a round starts split like the first: A with one value, B with the other."""
    waiting = {(sender, seat.index, word) for sender, seat, word in net.waiting}
    fresh = {
        (sender, listener, (StatementKind.SUPPORT, round_, side))
        for sender, side in ((A0, a_wants), (A1, a_wants), (B, 1 - a_wants))
        for listener in (A0, A1, B)
        if sender != listener
    }
    return (
        all(net[robot].round == round_ and net[robot].decision is None for robot in (A0, A1, B))
        and waiting == fresh
    )


@pytest.mark.slow
@pytest.mark.parametrize('seed', range(3))
def test_coin_attack_stalls_agreement_without_CONF(seed: int) -> None:
    coin = coin_of(Random(seed))
    net = a_net(coin, confirm=False)
    adversary = Adversary(net, coin)
    a_wants = 0
    for round_ in range(300):
        assert goes_apart(net, round_, a_wants), (seed, net.where())
        a_wants = adversary.play(round_, a_wants)
    assert goes_apart(net, 300, a_wants)


@pytest.mark.parametrize(('a_wants', 'side'), [(0, 0), (0, 1), (1, 0), (1, 1)])
def test_attack_without_CONF_keeps_robots_split_for_any_coin(a_wants: int, side: int) -> None:
    # There are two states in which A and B support opposite values. For either coin, each of them
    # leads to one of the two again, so the agreement never ends.
    coin = lambda round_: side
    net = a_net(coin, a_wants, confirm=False)
    assert goes_apart(net, 0, a_wants)
    assert Adversary(net, coin).play(0, a_wants) == side
    assert goes_apart(net, 1, side)


ROUNDS = 7


@pytest.mark.slow
@pytest.mark.parametrize('a_wants', [0, 1])
def test_CONF_defeats_the_attack_for_any_coin(a_wants: int) -> None:
    for sides in product((0, 1), repeat=ROUNDS):
        # The agreement ends in the first round whose coin equals that of round 0.
        last = next((at for at in range(1, ROUNDS) if sides[at] == sides[0]), ROUNDS)
        coin = lambda round_, sides=sides: (*sides, sides[0])[min(round_, ROUNDS)]
        net = a_net(coin, a_wants, confirm=True)
        adversary = Adversary(net, coin)
        wanted = a_wants
        for round_ in range(ROUNDS + 1):
            if all(decision is not None for decision in net.decisions.values()):
                break
            side = adversary.play(round_, wanted)
            if round_ == 0:
                # The adversary saw the coin but could not isolate B, so all adopt the coin's value.
                assert side == sides[0]
                assert not goes_apart(net, 1, side)
            wanted = sides[0]
            # The honest robots' words arrive eventually, whatever the liar withholds.
            net.run(first_in_first_out)
        assert net.hold_to_the_end() == sides[0], sides
        assert max(net[robot].round for robot in (A0, A1, B)) <= last, sides


def sides_gone_on_with(net: BinaryNet, round_: int) -> set[int]:
    return {
        word[2]
        for _, word in net.said
        if word[0] is StatementKind.SUPPORT and word[1] == round_ + 1
    }


def lie(random: Random, net: BinaryNet, to: int, sides: tuple[int, ...]) -> None:
    """Send a robot a random round-0 vote from the liar for one of `sides`."""
    kind, side = (
        random.choice((StatementKind.SUPPORT, StatementKind.AUX, StatementKind.CONF)),
        random.choice(sides),
    )
    value = random.choice((1 << side, BOTH)) if kind is StatementKind.CONF else side
    net.tell(LIAR, to, (kind, 0, value))


def some_word(random: Random, net: BinaryNet, wanted: Callable[[int, Word], bool]) -> None:
    """Deliver a random word that matches `wanted`, or any word if none does."""
    waiting = range(len(net.waiting))
    good = [at for at in waiting if wanted(net.waiting[at][1].index, net.waiting[at][2])]
    at = random.choice(good or waiting)
    net.step(lambda _: at)


def escapes(seed: int, *, confirm: bool) -> bool:
    """
    Return whether a robot can still be steered to either value after the coin is known.

    The swarm runs randomly, with one slow robot, until the first share is released. That state is
    then continued in many orders for each outcome of the coin. A robot that adopts the opposite of
    the coin has seen only that value.
    """
    random = Random(seed)
    future = [0]
    make = common(
        FOUR,
        lambda round_: future[0],
        confirm=confirm,
        fixed=lambda round_: round_ % 2 if round_ else None,
    )
    net = BinaryNet(make, {A0: 0, A1: random.getrandbits(1), B: 1})
    slow = random.choice((A0, A1, B))
    while not any(word[0] is None for _, word in net.said):
        if not net.waiting:
            return False
        some_word(random, net, lambda to, word: to != slow)
        lie(random, net, random.choice([robot for robot in (A0, A1, B) if robot != slow]), (0, 1))
    alone = set()
    for side in (0, 1):
        future[0], against = side, 1 - side
        for _ in range(8):
            fork = deepcopy(net)
            while fork.waiting and fork[slow].round == 0:
                some_word(random, fork, lambda to, word, against=against: word[1:] == (0, against))
                lie(random, fork, slow, (against,))
            if against in sides_gone_on_with(fork, 0):
                alone.add(against)
                break
    return alone == {0, 1}


SEEDS = 60


@pytest.mark.slow
def test_CONF_binds_the_value_before_the_first_coin_share() -> None:
    for seed in range(SEEDS):
        assert not escapes(seed, confirm=True), seed


def test_without_CONF_search_finds_schedule_that_exploits_the_coin() -> None:
    assert any(escapes(seed, confirm=False) for seed in range(SEEDS))
