"""Reports task allocation problems in plain language, each one once."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from swarm_consensus.core.base.reasons import OTHER_TASK_SETTINGS
from swarm_consensus.core.loop.values.events import Notice, Output
from swarm_consensus.features.fleet.tasks.protocol.allocation.bidder import Bidder
from swarm_consensus.features.fleet.tasks.protocol.allocation.bundle import Bend
from swarm_consensus.features.fleet.tasks.protocol.allocation.scoring import (
    Scoring,
    UserPathScoring,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.terms import SettingDifference
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task, Worker

# Maximum number of missing capabilities to report.
MISSING_MAX = 64


class TaskReports:
    """
    Reports problems with the bids of a robot and its peers.

    :param bidder: the bidding protocol.
    :param scoring: scoring used for this robot's bids.
    """

    def __init__(self, bidder: Bidder, scoring: Scoring) -> None:
        self._bidder = bidder
        self._scoring = scoring.settings()['scoring']
        # Warn only for user scorings; this behaviour is expected from the built-in rules.
        self._is_user_scoring = isinstance(scoring, UserPathScoring)
        self._reported_kinds: set[tuple[str, ...]] = set()
        self._reported_needs: set[str] = set()
        # Current problems, by topic.
        self._problems: dict[str, str] = {}

    @property
    def problems(self) -> tuple[str, ...]:
        """Return the current problems, for diagnostics."""
        return tuple([text for _, text in sorted(self._problems.items())])

    def check_settings(self, outputs: list[Output]) -> None:
        """Report the robots whose bidding settings differ from ours."""
        differences = self._bidder.differences
        for robot in sorted(differences):
            self._note(f'settings {robot}', _difference(robot, differences[robot]), outputs)
        for topic in [topic for topic in self._problems if topic.startswith('settings ')]:
            robot = topic.removeprefix('settings ')
            if robot not in differences:
                del self._problems[topic]
                outputs.append(
                    Notice(f"'{robot}' now bids for tasks with the same settings as this robot")
                )

    def scoring_failed(self, problem: str, outputs: list[Output]) -> None:
        """Report that a user's scoring returned no number; '' clears the problem."""
        if problem:
            self._note('scoring', f'this robot bids for nothing: {problem}', outputs)
        else:
            self._problems.pop('scoring', None)

    def check_bends(self, outputs: list[Output]) -> None:
        """Report gains that do not diminish, once per kind of task."""
        bends = self._bidder.bends
        if len(bends) > len(self._reported_kinds):
            for kind in sorted(bends.keys() - self._reported_kinds):
                outputs.append(
                    Notice(_bent(self._scoring, bends[kind]), warning=self._is_user_scoring)
                )
            self._reported_kinds |= bends.keys()

    def check_needs(self, tasks: Iterable[Task], worker: Worker, outputs: list[Output]) -> None:
        """Report task requirements that this robot cannot meet, once per requirement."""
        for task in tasks:
            missing = [f"'{name}'" for name in task.capabilities if name not in worker.capabilities]
            if task.payload_kg > worker.payload_kg:
                missing.append(f'to carry {task.payload_kg:g} kg')
            new = [name for name in missing if name not in self._reported_needs]
            if new and len(self._reported_needs) < MISSING_MAX:
                self._reported_needs.update(new)
                needs = ' and '.join(new)
                text = f"task '{task.task}' needs {needs}, which this robot cannot do"
                outputs.append(Notice(text))

    def _note(self, topic: str, text: str, outputs: list[Output]) -> None:
        if self._problems.get(topic) != text:
            self._problems[topic] = text
            outputs.append(Notice(text, warning=True))


def _bent(scoring: str, bend: Bend) -> str:
    needed = ', '.join(bend.task.capabilities)
    kind = f'tasks that need {needed}' if needed else 'tasks that need nothing special'
    return (
        f"gains do not diminish with the scoring '{scoring}': task '{bend.task.task}' gains "
        f'{bend.gain:g} after other tasks were added, but an earlier task gains {bend.bid:g}. Its '
        f'bid is capped at {bend.bid:g}; the allocation is no longer guaranteed to reach half of '
        f'the optimum. Logged once for {kind}; /diagnostics keeps counting'
    )


def _difference(robot: str, differences: Sequence[SettingDifference]) -> str:
    # A setting that only one side has follows from a shared one, such as a different scoring.
    shared = [each for each in differences if each.theirs is not None and each.own is not None]
    texts = [
        f'tasks_{name} is {theirs or "not used"} there and {own or "not used"} here'
        for name, theirs, own in shared or differences
    ]
    return OTHER_TASK_SETTINGS.format(robot=robot, differences='; '.join(texts))
