"""Errors in a user's file, collected with their locations and reported together."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
import difflib

from swarm_consensus.core.base.names import folded

# The settings that a user's file may still have, and what holds without each.
REMOVED_SETTINGS = {
    'charge_fully': 'a robot always charges fully while the chargers limit the fleet',
    'format_max': 'a swarm always uses the newest format',
    'normalisation_assumed': 'mean and std count as stated, so compare them with the training',
    'tasks_busy_bids': 'a busy robot bids only for tasks that need a team',
}


@dataclass(frozen=True, slots=True, order=True)
class Problem:
    """
    One error in a file.

    :param line: 1-based line number; 0 refers to the whole file.
    :param message: the error, its path in the tree, and a suggestion or the allowed values.
    """

    line: int
    message: str

    def located(self, file: str) -> str:
        """Return the message with the file name and line in front."""
        return f'{file}:{self.line}: {self.message}' if self.line else f'{file}: {self.message}'


class SwarmFileError(Exception):
    """
    An invalid swarm.yaml; the message has one line per problem, in file order.

    :param file: the file name as the user gave it.
    """

    def __init__(self, file: str, problems: Iterable[Problem]) -> None:
        self.file = file
        self.problems = tuple(sorted(set(problems)))
        super().__init__('\n'.join(problem.located(file) for problem in self.problems))


class MachineError(ValueError):
    """
    Valid parameters need something that this machine lacks; `swarm check` only warns about it.

    Any ValueError that was raised because of a missing module counts as such an error too.
    """

    def __init__(self, message: str, *parameters: str) -> None:
        super().__init__(message)
        self.parameters = parameters


def did_you_mean(given: str, known: Iterable[str]) -> str:
    """Return `; did you mean "..."?` if a known name is similar, otherwise ''."""
    names = list(known)
    # Prefer a case-insensitive match: "Ms" suggests "ms" rather than "s".
    near = [name for name in names if name.casefold() == given.casefold()]
    near += difflib.get_close_matches(given, names, 1, 0.6)
    return f'; did you mean "{near[0]}"?' if near else ''


def similar(name: str, known: Iterable[str]) -> str:
    """Return the known name that differs from `name` by no more than a typo, or ''."""
    by_folded = {folded(each): each for each in known}
    # 0.75 is the similarity of a four-letter name with two letters swapped.
    near = difflib.get_close_matches(folded(name), by_folded, 1, 0.75)
    return by_folded[near[0]] if near else ''


def listed(names: Iterable[str]) -> str:
    """Join names for display: `a, b, c`."""
    return ', '.join(names)
