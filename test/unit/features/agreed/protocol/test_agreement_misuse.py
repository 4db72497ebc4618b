"""Tests that misuse of this package's API raises immediately and changes no state."""

from __future__ import annotations

from agreement_swarm import Swarm
import pytest

from swarm_consensus.features.agreed.protocol.errors import AgreementInvariantError


def test_input_for_unopened_epoch_or_oversized_input_raises() -> None:
    swarm = Swarm(1, value_bytes_max=100, piece_bytes=50)
    robot = swarm.robots['r00']
    for epoch in (0, 2, 5, 10**9):
        with pytest.raises(AgreementInvariantError, match=f'a/{epoch} is not open'):
            robot.up.propose('a', epoch, b'')
    with pytest.raises(AgreementInvariantError, match='an input of 101 bytes'):
        robot.up.propose('a', 1, bytes(101))
    assert robot.up.running_count == 0
    assert robot.up.take_effects() is None or robot.up.next_free_epoch('a') == 1


def test_second_input_in_an_epoch_raises() -> None:
    swarm = Swarm(1)
    robot = swarm.robots['r00']
    assert swarm.begin('a', robot) == 1
    with pytest.raises(AgreementInvariantError, match='a/1: a second input'):
        robot.up.propose('a', 1, b'')


def test_input_for_settled_epoch_raises() -> None:
    swarm = Swarm(1)
    swarm.run(['a'], 1)
    with pytest.raises(AgreementInvariantError, match='a/1 is not open'):
        swarm.robots['r00'].up.propose('a', 1, b'')


def test_settling_an_undecided_epoch_raises() -> None:
    swarm = Swarm(1, outcome_bytes_max=100)
    robot = swarm.robots['r00']
    with pytest.raises(AgreementInvariantError, match='a/1 is not the one that was decided'):
        robot.up.settle('a', 1, b'')
    swarm.begin('a', robot)
    with pytest.raises(AgreementInvariantError, match='a/1 is not the one that was decided'):
        robot.up.settle('a', 1, b'')
    swarm.run(['a'], 1)
    for epoch in (1, 2):
        with pytest.raises(
            AgreementInvariantError, match=f'a/{epoch} is not the one that was decided'
        ):
            robot.up.settle('a', epoch, b'')


def test_oversized_outcome_raises() -> None:
    swarm = Swarm(1, 1, 0, lies=False, outcome_bytes_max=100)
    robot = swarm.robots['r00'].up
    robot.propose('a', 1, b'')
    effects = robot.take_effects()
    assert effects is not None
    assert [each.epoch for each in effects.decided] == [1]
    with pytest.raises(AgreementInvariantError, match='an outcome of 101 bytes'):
        robot.settle('a', 1, bytes(101))
    robot.settle('a', 1, bytes(100))


@pytest.mark.parametrize('name', ['r00', 'stranger'])
def test_muting_self_or_unknown_robot_raises(name: str) -> None:
    with pytest.raises(AgreementInvariantError, match=f"'{name}' is not another robot"):
        Swarm(1).robots['r00'].up.mute(name)


def test_no_input_is_requested_for_finished_epoch() -> None:
    swarm = Swarm(2)
    swarm.run(['a'], 2)
    assert not any(robot.up.awaits_own_input('a', 2) for robot in swarm.up)
    assert {robot.up.next_free_epoch('a') for robot in swarm.up} == {3}
