"""
Table I of Choi, Brunet, How (2009): the rules for merging beliefs about a task's winner.

In the paper, `s` is the timestamp of the latest information on each robot and `y` is the winning
bid.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import Enum


class Action(Enum):
    LEAVE = 'leave'
    UPDATE = 'update'
    RESET = 'reset'


@dataclass(frozen=True)
class Belief:
    """A task's winner (None if there is none), the winning bid and a timestamp per robot."""

    winner: str | None
    bid: float
    news: Mapping[str, int]


def row_of(sender: str, receiver: str, told: Belief, held: Belief) -> tuple[str, str]:
    """Return the table row: the sender's and receiver's beliefs in the paper's notation."""

    def letter(winner: str | None) -> str:
        return {None: 'none', sender: 'k', receiver: 'i'}.get(winner, 'm')

    first, second = letter(told.winner), letter(held.winner)
    if first == second == 'm' and told.winner != held.winner:
        second = 'n'
    return first, second


def action(sender: str, receiver: str, told: Belief, held: Belief) -> Action:
    """Return the action that the receiver takes."""
    update, reset, leave = Action.UPDATE, Action.RESET, Action.LEAVE
    row = row_of(sender, receiver, told, held)
    # On equal bids, the robot with the smaller name wins.
    higher = (told.bid, _down(told.winner)) > (held.bid, _down(held.winner))

    def newer(robot: str | None) -> bool:
        assert robot is not None
        return told.news[robot] > held.news[robot]

    match row:
        case ('k', 'i'):
            return update if higher else leave
        case ('k', 'k') | ('k', 'none'):
            return update
        case ('k', 'm'):
            return update if newer(held.winner) or higher else leave
        case ('i', 'i') | ('i', 'none'):
            return leave
        case ('i', 'k'):
            return reset
        case ('i', 'm'):
            return reset if newer(held.winner) else leave
        case ('m', 'i'):
            return update if newer(told.winner) and higher else leave
        case ('m', 'k'):
            return update if newer(told.winner) else reset
        case ('m', 'm') | ('m', 'none'):
            return update if newer(told.winner) else leave
        case ('m', 'n'):
            if newer(told.winner) and (newer(held.winner) or higher):
                return update
            if newer(held.winner) and not newer(told.winner):
                return reset
            return leave
        case ('none', 'i') | ('none', 'none'):
            return leave
        case ('none', 'k'):
            return update
        case ('none', 'm'):
            return update if newer(held.winner) else leave
    raise AssertionError(row)


def _down(name: str | None) -> tuple[int, ...]:
    """Return a key that sorts names in descending order."""
    return () if name is None else tuple(-ord(letter) for letter in name)
