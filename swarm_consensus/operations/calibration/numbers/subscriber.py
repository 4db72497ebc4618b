"""What a program gets on a subject of numbers, from the robots' own code on virtual time."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import partial

import numpy as np

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen
from swarm_consensus.core.decide.fusion.rules import Floats
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.estimates import measurement_row, parse_estimates
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.operations.calibration.numbers.errors import NumberSeries, differences
from swarm_consensus.operations.calibration.subscriber import BOOT_S
from swarm_consensus.simulation.in_process import BootSettings, InProcessSwarm
from swarm_consensus.simulation.subscribers import Subscribers


@value
class IntervalFigures:
    """
    The answers of a subscriber at some moments of the reference.

    :param answered: the share of the moments with an answer; `decided` is that with DECIDED.
    :param held: for each number, the share of the answers whose interval holds the reference.
    :param margins: the median margin of each number.
    """

    answered: float
    decided: float
    held: Floats
    margins: Floats


def play_measurements(
    robots: Sequence[BootSettings],
    policy: Policy,
    measured: Mapping[str, NumberSeries],
    reference: NumberSeries,
) -> IntervalFigures:
    """Play the time of the reference for a program on the first robot; the radio loses nothing."""
    swarm = InProcessSwarm(robots, 1, slot_ns=MILLISECOND)
    subscribers = Subscribers(swarm.world)
    start_s = float(reference.times_s[0]) - policy.evidence_age_max_ns / SECOND

    def world_ns(time_s: float) -> int:
        return round((BOOT_S + time_s - start_s) * SECOND)

    for robot, series in measured.items():
        is_played = (series.times_s >= start_s) & (series.times_s <= reference.times_s[-1])
        for at in np.flatnonzero(is_played):
            row = measurement_row(series.values[at].tolist(), series.deviations[at].tolist())
            seen = BeliefSeen(policy.name, policy.labels_hash, row, 0)
            swarm.world.at(world_ns(series.times_s[at]), partial(swarm.put, robot, seen))
    answers = np.full((len(reference.times_s), len(policy.numbers), 2), np.nan)
    decided = 0
    for index, time_s in enumerate(reference.times_s):
        swarm.world.run(world_ns(time_s))
        if decision := subscribers.answer(swarm.robots[0], policy.name):
            answers[index] = [
                (each.value, each.margin) for each in parse_estimates(decision.choice)
            ]
            decided += decision.status is Status.DECIDED
    has_answer = np.isfinite(answers).all(axis=(1, 2))
    if not has_answer.any():
        return IntervalFigures(0.0, 0.0, *np.full((2, len(policy.numbers)), np.nan))
    values, margins = answers[has_answer].transpose(2, 0, 1)
    errors = differences(policy.numbers, values, reference.values[has_answer])
    return IntervalFigures(
        answered=float(has_answer.mean()),
        decided=decided / len(answers),
        held=(np.abs(errors) <= margins).mean(axis=0),
        margins=np.median(margins, axis=0),
    )
