"""Tests of agreement traffic: values are sent about once, and retransmissions stop."""

from __future__ import annotations

from agreement_swarm import Swarm
import pytest

from swarm_consensus.features.agreed.protocol.messages import (
    Message,
    Piece,
    PiecesWanted,
    Statement,
)

VALUE_BYTES = 40_000


def large(swarm: Swarm) -> None:
    swarm.value_of = lambda robot, subject, epoch: robot.encode() * (VALUE_BYTES // 3)


def test_values_are_sent_once_without_packet_loss() -> None:
    swarm = Swarm(1, 7, 2, delay_ticks=1)
    large(swarm)
    swarm.run(('a',), 1)
    # A broadcast counts once, because DDS sends it once.
    assert 7 * VALUE_BYTES * 0.99 < swarm.bytes_sent <= 7 * VALUE_BYTES * 1.01


@pytest.mark.parametrize('some', [(), ('r01', 'r02')])
def test_missing_pieces_are_pulled_from_peers(some: tuple[str, ...]) -> None:
    """If a proposer crashes after reaching only some robots, the rest pull its value from them."""
    swarm = Swarm(4, 5, 2, lies=False, delay_ticks=1)
    large(swarm)

    def swallows(sender: str, name: str, message: Message) -> bool:
        return sender == 'r00' and isinstance(message, Piece) and name not in ('r01', *some)

    swarm.swallows = swallows
    swarm.begin('a', swarm.robots['r00'])
    swarm.tick()
    del swarm.robots['r00']
    swarm.run(('a',), 1)
    vector = swarm.vectors['a', 1]
    missing = 5 - 1 - len({'r01', *some})
    assert swarm.bytes_sent <= (5 + missing) * VALUE_BYTES * 1.2
    if some or vector[0] is not None:
        # The value must be included if at least f + 1 robots hold it; otherwise it may be left out.
        assert vector[0] is not None and len(vector[0]) > VALUE_BYTES - 3
        assert swarm.sent['PiecesWanted'] >= missing


def test_value_sent_to_a_subset_by_a_liar_reaches_all_robots() -> None:
    swarm = Swarm(4, 7, 2, delay_ticks=1)
    large(swarm)

    def swallows(sender: str, name: str, message: Message) -> bool:
        lied = sender == 'r06' and isinstance(message, (Piece, Statement))
        return lied and name in ('r00',)

    swarm.swallows = swallows
    swarm.run(('a',), 1, idle=False)
    assert swarm.vectors['a', 1][6] is not None
    assert swarm.sent['PiecesWanted'] > 0
    # Each value is sent once, and again to the robot that the liar left out.
    assert swarm.bytes_sent <= 10 * VALUE_BYTES


@pytest.mark.slow
@pytest.mark.parametrize('loss', [0.0, 0.4])
def test_no_messages_are_sent_after_agreement_completes(loss: float) -> None:
    swarm = Swarm(6, loss=loss)
    swarm.run(('a', 'b'), 3)
    sent = swarm.sent.total()
    for _ in range(2000):
        swarm.tick()
    assert swarm.sent.total() == sent


def test_isolated_robot_retransmits_with_backoff() -> None:
    swarm = Swarm(1, resend_ticks=5)
    swarm.cut |= {'r01', 'r02', 'r03'}
    robot = swarm.robots['r00']
    swarm.begin('a', robot)
    for _ in range(1000):
        swarm.tick()
    # The statement and the input are resent after 5, 10, 20, ... and finally every 160 ticks.
    assert 8 <= swarm.sent['Statement'] <= 14
    assert swarm.sent['Piece'] <= 14
    assert not robot.up.is_idle


@pytest.mark.slow
def test_piece_retransmission_traffic_is_proportional_to_loss() -> None:
    swarm = Swarm(2, 7, 2, loss=0.2)
    large(swarm)
    swarm.run(('a',), 1)
    # Each of seven robots loses a fifth of six values, then a fifth of the resends, and so on.
    lost = 7 * 6 * 0.2 / 0.8
    assert swarm.bytes_sent < (7 + 1.7 * lost) * VALUE_BYTES


def test_retransmission_request_traffic_is_bounded_per_tick() -> None:
    swarm = Swarm(9, 7, 2, loss=0.3, delay_ticks=1)
    ticks = swarm.run(('a',), 1, idle=False)
    # Each robot asks at most once in five ticks, and the six others reply.
    assert swarm.sent['Statement'] <= 7 * (ticks + 1) * 3
    swarm.settle_down()
    assert swarm.sent['PiecesWanted'] <= 7 * 7 * ticks


def test_pieces_are_not_requested_from_muted_robot() -> None:
    swarm = Swarm(4, honest=range(3), delay_ticks=1)
    large(swarm)
    for robot in swarm.up:
        robot.up.mute('r03')
    asked: list[str] = []
    swarm.ears['r03'] = lambda sender, message: (
        asked.append(sender) if isinstance(message, PiecesWanted) else None
    )
    swarm.swallows = lambda sender, name, message: (
        isinstance(message, Piece) and (sender, name) == ('r00', 'r01')
    )
    swarm.begin('a', swarm.robots['r00'])
    swarm.swallows = lambda sender, name, message: False
    swarm.run(('a',), 1)
    assert not asked


@pytest.mark.slow
def test_byte_budget_reduces_retransmission_of_delayed_messages() -> None:
    """When replies queue for the byte budget, the resend timeout stays increased."""

    def repetitions(budgeted: bool) -> int:
        count = 0

        def counts(sender: str, name: str, message: Message) -> bool:
            nonlocal count
            count += isinstance(message, Statement) and message.again
            return False

        for seed in range(2):
            swarm = Swarm(seed, 5, delay_ticks=40, resend_ticks=2, budgeted=budgeted)
            swarm.swallows = counts
            swarm.run(('a',), 2)
        return count

    assert repetitions(budgeted=True) < 0.8 * repetitions(budgeted=False)


@pytest.mark.slow
def test_byte_budget_coalesces_replies_to_resend_requests() -> None:
    def statements(budgeted: bool) -> int:
        swarm = Swarm(3, 7, 2, loss=0.2, delay_ticks=40, resend_ticks=2, budgeted=budgeted)
        swarm.run(('a', 'b'), 2)
        return swarm.sent['Statement']

    assert statements(budgeted=True) < 0.6 * statements(budgeted=False)
