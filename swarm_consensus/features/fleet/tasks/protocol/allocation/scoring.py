"""
Marginal gain of inserting a task at each position of a robot's path.

A rule defines a path's score. A task's gain is the score with the task minus the score without it
(Choi, Brunet, How 2009, section IV-A, eq. 6 and 7). A robot that arrives early waits for the window
to open. The gain is -inf if work would start after the window closes or finish after the deadline,
or if the path exceeds the robot's range. The same applies to the tasks after the new one.
A transport adds its trip to the path, and its reward is discounted by the time of that trip too.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable
from dataclasses import asdict
import math
from typing import Any

import numpy as np

from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.tasks.protocol.allocation.distances import (
    position as position_of,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.errors import (
    AllocationError,
    ScoringError,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.field import Flags, Floats, OpenTasks
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import NUMBER_MAX, Worker

# User-defined rule that maps a robot and a path's ordered tasks to a score. The arguments are
# created per call; see docs/tasks.md.
UserScoring = Callable[[dict[str, Any], list[dict[str, Any]]], object]

TIME_DISCOUNTED = 'time_discounted'
PATH_LENGTH = 'path_length'
SCORING_NAMES = (TIME_DISCOUNTED, PATH_LENGTH)
# Negated natural logarithm of the smallest discount factor.
_DISCOUNT_LOG_MAX = 600.0


@value
class ScoringSetting:
    """
    Configuration of path scoring.

    :param rule: one of SCORING_NAMES, summed over the path: `time_discounted` is worth *
        discount^(start time), and `path_length` is worth - cost_per_m * distance.
    :param discount: discount factor per second, 0 < discount <= 1.
    :param cost_per_m: cost per metre travelled, >= 0.
    :raises AllocationError: a setting is invalid; the message says what to change.
    """

    rule: str = TIME_DISCOUNTED
    discount: float = 0.999
    cost_per_m: float = 0.01

    def __post_init__(self) -> None:
        if self.rule not in SCORING_NAMES:
            raise AllocationError(
                f"there is no scoring '{self.rule}'; there is {', '.join(SCORING_NAMES)}"
            )
        if not 0 < self.discount <= 1:
            raise AllocationError(f'discount is {self.discount:g}, give more than 0, up to 1')
        if not 0 <= self.cost_per_m <= NUMBER_MAX:
            raise AllocationError(f'cost_per_m is {self.cost_per_m:g}, give 0..{NUMBER_MAX:g}')


@value
class PlannedRoute:
    """
    A robot's position and the ordered tasks that it executes from there.

    :param now_s: current time on the task clock.
    :param path: task indexes in the field.
    """

    field: OpenTasks
    worker: Worker
    now_s: float
    path: tuple[int, ...]

    def schedule(self) -> tuple[list[float], list[float], list[float]]:
        """
        Return each task's start time, end time and cumulative distance.

        Times are in s on the task clock, distances in m.
        """
        begin_s: list[float] = []
        end_s: list[float] = []
        gone_m: list[float] = []
        field = self.field
        worker = self.worker
        legs_m = self.from_start()
        now_s = self.now_s + worker.free_in_s
        driven_m = 0.0
        for place in self.path:
            leg_m = float(legs_m[place])
            trip_m = float(field.trip_m[place])
            driven_m += leg_m + trip_m
            start_s = max(now_s + leg_m / worker.speed_mps, float(field.opens_s[place]))
            now_s = start_s + float(field.work[place]) / worker.rate + trip_m / worker.speed_mps
            begin_s.append(start_s)
            end_s.append(now_s)
            gone_m.append(driven_m)
            legs_m = field.from_task(place)
        return begin_s, end_s, gone_m

    def from_start(self) -> Floats:
        """Return the distances in m from the robot to all tasks."""
        return self.field.from_point(position_of(self.worker))


class Scoring(ABC):
    """Interface for scoring paths."""

    @abstractmethod
    def gains(self, way: PlannedRoute) -> Floats:
        """
        Return the gain of each task at each position in the path.

        :returns: one row per position from 0 to len(path), one column per task; -inf if infeasible.
            Columns of tasks already in the path are meaningless.
        :raises ScoringError: a user's rule did not return a number.
        """

    @abstractmethod
    def settings(self) -> dict[str, str]:
        """Return the scoring settings; equal settings give equal gains."""


class RuleScoring(Scoring):
    """
    Scoring with the built-in rules in SCORING_NAMES.

    The computation loops over path positions and is vectorized over tasks, because paths are short
    and fields are large.
    """

    def __init__(self, setting: ScoringSetting) -> None:
        self._setting = setting
        self._log_discount = math.log(setting.discount)

    def gains(self, way: PlannedRoute) -> Floats:
        """Return the gains; see `Scoring.gains`."""
        field = way.field
        worker = way.worker
        path = way.path
        speed_mps = worker.speed_mps
        legs_m = [way.from_start()] + [field.from_task(place) for place in path]
        begin_s, end_s, gone_m = way.schedule()
        leave_s = [way.now_s + worker.free_in_s, *end_s]
        total_m = gone_m[-1] if path else 0.0
        origin_s = self._origin_s(way.now_s)
        trip_s = field.trip_m / speed_mps
        work_s = field.work / worker.rate + trip_s
        # Find the path's tasks that have a closing time or deadline.
        ends_s = np.minimum(field.closes_s, field.deadline_s)
        strict = [math.isfinite(ends_s[p]) for p in path]
        before = [
            self._reward(field.worth[p], begin + trip_s[p] - origin_s)
            for p, begin in zip(path, begin_s, strict=True)
        ]
        gains = np.empty((len(path) + 1, len(field)))
        for position in range(len(path) + 1):
            added_m = legs_m[position] + field.trip_m
            begin = np.maximum(leave_s[position] + legs_m[position] / speed_mps, field.opens_s)
            leave = begin + work_s
            possible: Flags = (begin <= field.closes_s) & (leave <= field.deadline_s)
            gain = self._reward(field.worth, begin + trip_s - origin_s)
            # The new task delays the tasks that follow it in the path.
            for number in range(position, len(path)):
                place = path[number]
                if number == position:
                    onward_m = field.to_task(place)
                    added_m = added_m + onward_m - legs_m[position][place]
                    begin = leave + onward_m / speed_mps
                else:
                    begin = leave + legs_m[number][place] / speed_mps
                if field.opens_s[place]:
                    begin = np.maximum(begin, field.opens_s[place])
                leave = begin + work_s[place]
                if strict[number]:
                    possible &= begin <= field.closes_s[place]
                    possible &= leave <= field.deadline_s[place]
                after = self._reward(field.worth[place], begin + trip_s[place] - origin_s)
                gain = gain + (after - before[number])
            if self._setting.rule == PATH_LENGTH:
                gain = gain - self._setting.cost_per_m * added_m
            possible &= total_m + added_m <= worker.range_m
            gains[position] = np.where(possible, gain, -np.inf)
        return gains

    def settings(self) -> dict[str, str]:
        """Return the name of the scoring rule and its parameter, as text."""
        setting = self._setting
        if setting.rule == TIME_DISCOUNTED:
            return {'scoring': setting.rule, 'discount': repr(setting.discount)}
        return {'scoring': setting.rule, 'cost_per_m': repr(setting.cost_per_m)}

    def _origin_s(self, now_s: float) -> float:
        """
        Return the reference time for discounting.

        It is the same on all robots, so that bids are comparable, and recent enough to avoid
        underflow. Bids from different periods are not comparable: later ones outbid earlier ones.
        """
        if self._setting.rule != TIME_DISCOUNTED or not self._log_discount:
            return 0.0
        period_s = _DISCOUNT_LOG_MAX / -self._log_discount
        return now_s // period_s * period_s

    def _reward(self, worth: Any, begin_s: Any) -> Any:
        """Return the reward of tasks that start at `begin_s`, as a scalar or an array."""
        if self._setting.rule == TIME_DISCOUNTED:
            return worth * np.exp(self._log_discount * begin_s)
        return worth


class UserPathScoring(Scoring):
    """
    Scoring with a user-defined rule for the value of a path.

    Windows, deadlines and the range are enforced regardless of the rule.

    :param name: name of the rule, for error messages.
    """

    def __init__(self, name: str, function: UserScoring) -> None:
        self._name = name
        self._function = function
        self._possible = RuleScoring(ScoringSetting(rule=PATH_LENGTH, cost_per_m=0.0))

    def gains(self, way: PlannedRoute) -> Floats:
        """Return the gains; see `Scoring.gains`."""
        gains = self._possible.gains(way)
        without = self._score(way)
        path = way.path
        for place in range(len(way.field)):
            if place in path:
                continue
            for position in range(len(path) + 1):
                if np.isfinite(gains[position, place]):
                    longer = (*path[:position], place, *path[position:])
                    whole = PlannedRoute(way.field, way.worker, way.now_s, longer)
                    gains[position, place] = self._score(whole) - without
        return gains

    def settings(self) -> dict[str, str]:
        """Return the rule's name; the user must ensure that its code matches on all robots."""
        return {'scoring': self._name}

    def _score(self, way: PlannedRoute) -> float:
        if not way.path:
            return 0.0
        tasks = []
        for place, begin_s, end_s, gone_m in zip(way.path, *way.schedule(), strict=True):
            times = {'begin_s': begin_s, 'end_s': end_s, 'gone_m': gone_m}
            tasks.append({**asdict(way.field.tasks[place]), **times})
        robot = {**asdict(way.worker), 'now_s': way.now_s}
        try:
            score = self._function(robot, tasks)
        # A user's exception must not crash the robot; its text may differ between robots.
        except Exception as error:  # noqa: BLE001
            raise ScoringError(
                f"the scoring '{self._name}' raised {type(error).__name__}"
            ) from error
        if isinstance(score, bool) or not isinstance(score, (int, float)):
            kind = type(score).__name__
            raise ScoringError(f"the scoring '{self._name}' returned a {kind}, not a number")
        if not math.isfinite(score) or abs(score) > NUMBER_MAX:
            raise ScoringError(f"the scoring '{self._name}' returned {score:g}")
        return float(score)
