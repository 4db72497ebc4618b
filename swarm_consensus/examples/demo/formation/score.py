"""Compares a run with the truth. Its snapshots cover the time in which the target moved."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from itertools import pairwise, takewhile
import math
from statistics import fmean

from swarm_consensus.core.base.values import value
from swarm_consensus.examples.demo.formation.world import BROKEN_OFFSET, FormationSnapshot
from swarm_consensus.examples.formation import DEVIATION_M

# The formation holds while each live robot is this near to its place. The tolerance and the lag of
# the steering take up to half of it; the rest is for an election.
FORMATION_LIMIT_M = 1.0
# The robot whose node is killed must stop no later than its answer would have expired.
STOP_LIMIT_S = 2.0


@value
class FormationScore:
    """
    The result of a run.

    :param lines: the summary.
    :param faults: reasons why the demo failed; empty on success.
    """

    lines: list[str]
    faults: list[str]


def score(run: Sequence[FormationSnapshot]) -> FormationScore:
    """Return the result of a run that has at least one snapshot."""
    last = run[-1]
    answer_errors = [math.dist(at, now.target) for now in run for at in now.answers.values()]
    formation_errors = [error for now in run for error in now.formation_errors()]
    lines = [
        f'error of the agreed position: {_mean_and_max(answer_errors)}',
        f'formation error of the live robots: {_mean_and_max(formation_errors)} '
        f'(limit {FORMATION_LIMIT_M:g} m)',
        f'longest time without an answer: {_longest_without_answer_s(run):.1f} s',
    ]
    faults = []
    if max(formation_errors) > FORMATION_LIMIT_M:
        faults.append(
            f'the formation did not hold: a robot was {max(formation_errors):.2f} m from its place'
        )
    if last.broken:
        lines.append(
            f'broken sensor: {last.broken}, off by {math.hypot(*BROKEN_OFFSET):.2f} m '
            f'(the noise of each sensor is {DEVIATION_M:g} m)'
        )
    if not last.killed:
        return FormationScore(lines, [*faults, 'there was no leader to kill'])
    after = [now for now in run if now.killed]
    lines += _after_the_kill(after)
    if any(last.killed in now.moving for now in after if _since(after, now) > STOP_LIMIT_S):
        faults.append(f'{last.killed} still drove {STOP_LIMIT_S:g} s after its node was killed')
    return FormationScore(lines, faults)


def _mean_and_max(errors: Sequence[float]) -> str:
    return f'mean {fmean(errors):.2f} m, max {max(errors):.2f} m' if errors else 'no answer'


def _since(run: Sequence[FormationSnapshot], now: FormationSnapshot) -> float:
    return now.time_s - run[0].time_s


def _longest_without_answer_s(run: Sequence[FormationSnapshot]) -> float:
    """Return the longest time for which one live robot had no answer, rounded up to snapshots."""
    longest_s = 0.0
    answered_s = dict.fromkeys(run[0].positions, run[0].time_s)
    for before, now in pairwise(run):
        for robot in now.live:
            if robot not in before.answers or robot not in now.answers:
                longest_s = max(longest_s, now.time_s - answered_s[robot])
            if robot in now.answers:
                answered_s[robot] = now.time_s
    return longest_s


def _after_the_kill(after: Sequence[FormationSnapshot]) -> list[str]:
    killed = after[0].killed

    def first(holds: Callable[[FormationSnapshot], bool]) -> str:
        times = (f'after {_since(after, now):.1f} s' for now in after if holds(now))
        return next(times, 'not before the end')

    drove_s = max((now.time_s for now in after if killed in now.moving), default=-math.inf)
    # A revision that arrives before there is a new leader was committed by the old one.
    election = takewhile(lambda now: not now.leader, after)
    old = max((now.revision for now in election), default=after[0].revision)
    return [
        f'killed leader: {killed}; it stood still {first(lambda now: now.time_s > drove_s)}',
        f'  a new leader: {first(lambda now: bool(now.leader))}',
        f'  the next revision of the answer: {first(lambda now: now.revision > old)}',
        f'  longest time without an answer: {_longest_without_answer_s(after):.1f} s',
    ]
