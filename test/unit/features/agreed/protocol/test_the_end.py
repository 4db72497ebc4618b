"""Tests of a robot's duties to its peers after deciding, and of the meaning of END."""

from __future__ import annotations

from random import Random

from agreement_net import BinaryNet, common, first_in_first_out, graded
import pytest

from swarm_consensus.features.agreed.protocol.graded import NEITHER
from swarm_consensus.features.agreed.protocol.messages import StatementKind
from swarm_consensus.features.agreed.protocol.quorum import QuorumSizes

FOUR = QuorumSizes(4, 1, True)
SEVEN = QuorumSizes(7, 2, True)
ALWAYS_1 = lambda round_: 1


def test_decided_robot_relays_support_for_slower_robot() -> None:
    # Robot 0 decides 1 in round 0 with the liar's help, while the liar makes 0 possible only at
    # robot 2. Robot 1 then lacks a third supporter of 0 to accept robot 2's vote, and robot 2, one
    # round ahead, waits for robot 1.
    net = BinaryNet(common(FOUR, ALWAYS_1), {0: 1, 1: 0, 2: 0})
    liar = 3
    net.tell(liar, 1, (StatementKind.SUPPORT, 0, 1))
    net.deliver(
        lambda sender, to, word: (sender, to, word) == (0, 1, (StatementKind.SUPPORT, 0, 1))
    )
    net.tell(liar, 0, (StatementKind.SUPPORT, 0, 1))
    net.deliver(lambda sender, to, word: (sender, to) == (1, 0) and word[2] == 1)
    net.tell(liar, 0, (StatementKind.AUX, 0, 1))
    assert net.decisions == {0: 1, 1: None, 2: None}
    net.tell(liar, 2, (StatementKind.SUPPORT, 0, 0))
    net.deliver(
        lambda sender, to, word: (sender, to, word) == (1, 2, (StatementKind.SUPPORT, 0, 0))
    )
    # From here on the liar is silent.
    net.run(first_in_first_out)
    assert net.hold_to_the_end() == 1


def three_of_five_go_ahead(net: BinaryNet) -> None:
    """Advance robots 0 to 2 and liars 5 and 6 without 3 and 4, so that only robot 0 decides."""
    for liar, held in ((5, 0), (6, 1)):
        for word in (
            (StatementKind.SUPPORT, 0, 0),
            (StatementKind.SUPPORT, 0, 1),
            (StatementKind.AUX, 0, held),
            (StatementKind.SUPPORT_GRADE, 0, NEITHER),
            (StatementKind.GRADE, 0, NEITHER),
            (StatementKind.SUPPORT, 1, 1),
            (StatementKind.AUX, 1, 1),
            (StatementKind.SUPPORT_GRADE, 1, 1),
        ):
            net.lie(liar, word, (0, 1, 2))
        net.lie(liar, (StatementKind.GRADE, 1, 1), (0,))
    net.deliver(lambda sender, to, word: to <= 2)
    assert net.decisions == {0: 1, 1: None, 2: None, 3: None, 4: None}


def test_robot_decided_by_ENDs_keeps_participating_in_rounds() -> None:
    # Round 0 yielded neither value. Robot 4, still in round 0, decides on END from robot 0 and two
    # liars. If it then stopped voting, robot 3 would wait forever for its GRADE in round 0.
    net = BinaryNet(graded(SEVEN, Random(1)), {0: 1, 1: 0, 2: 0, 3: 0, 4: 0})
    three_of_five_go_ahead(net)
    for liar in (5, 6):
        net.tell(liar, 4, (StatementKind.END, 0, 1))
    net.deliver(lambda sender, to, word: (sender, to, word[0]) == (0, 4, StatementKind.END))
    assert net.decisions[4] == 1 and net[4].round == 0
    net.run(first_in_first_out)
    assert net.hold_to_the_end() == 1


@pytest.mark.parametrize('agreement', ['common', 'graded'])
def test_agreement_finishes_at_END_threshold(agreement: str) -> None:
    make = common(SEVEN, ALWAYS_1) if agreement == 'common' else graded(SEVEN, Random(1))
    net = BinaryNet(make, {0: 0})
    # f + 1 = 3 END votes decide; robot 0's own END counts towards the 2f + 1 = 5.
    expected = [(None, False), (None, False), (1, False), (1, True)]
    for sender, (decision, over) in enumerate(expected, start=1):
        net.tell(sender, 0, (StatementKind.END, 0, 1))
        assert (net[0].decision, net[0].is_finished) == (decision, over)
    # Further votes have no effect.
    before = len(net.said)
    for sender in range(1, 7):
        net.tell(sender, 0, (StatementKind.SUPPORT, 0, 1))
        net.tell(sender, 0, (StatementKind.END, 0, 0))
    assert (net[0].decision, len(net.said)) == (1, before)


def test_crash_mode_finishes_after_one_END() -> None:
    net = BinaryNet(graded(QuorumSizes(3, 1, False), Random(1)), {0: 0})
    net.tell(2, 0, (StatementKind.END, 0, 1))
    assert net[0].decision == 1 and net[0].is_finished
