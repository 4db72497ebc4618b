"""Measures how long a voter waits for a majority of the voters, by rounds of pings."""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass

from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.log.raft.entry import Membership
from swarm_consensus.core.log.raft.quorum import has_quorum

# A survey has this many rounds, this far apart.
ROUNDS = 40
ROUND_NS = 250 * MILLISECOND
SURVEY_NS = ROUNDS * ROUND_NS
# Fewer rounds give no result.
ROUNDS_MIN = 20


@dataclass(slots=True)
class _Round:
    """One ping to all voters; `majority_ns` is None until a majority has answered."""

    number: int
    sent_ns: int
    answered: set[str]
    majority_ns: int | None = None


class MajorityRoundTrips:
    """
    One robot's recent rounds.

    :param number: first round number, so that answers to an earlier boot are ignored.
    """

    def __init__(self, robot: str, number: int) -> None:
        self._robot = robot
        self._number = number
        self._rounds: deque[_Round] = deque(maxlen=ROUNDS)

    def begin_round(self, now_ns: int) -> int:
        """Start a round, and return its number."""
        self._number += 1
        self._rounds.append(_Round(self._number, now_ns, answered={self._robot}))
        return self._number

    def on_answer(self, voter: str, number: int, membership: Membership, now_ns: int) -> None:
        """Record a voter's answer to a round."""
        for round_ in self._rounds:
            if round_.number == number and round_.majority_ns is None:
                round_.answered.add(voter)
                if has_quorum(membership, round_.answered):
                    round_.majority_ns = now_ns - round_.sent_ns

    def result_ns(self, now_ns: int) -> int | None:
        """
        Return the upper quartile of the recent rounds, or None if there are too few.

        A weak radio is often fast, so the median would miss it. A mean would blame a robot for one
        change of the access point. A round without a majority counts with its age.
        """
        times_ns = sorted(
            now_ns - round_.sent_ns if round_.majority_ns is None else round_.majority_ns
            for round_ in self._rounds
            if now_ns - round_.sent_ns <= SURVEY_NS + ROUND_NS
        )
        return times_ns[(len(times_ns) - 1) * 3 // 4] if len(times_ns) >= ROUNDS_MIN else None
