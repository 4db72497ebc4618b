"""
The replicated choice of model files. docs/wire.md specifies the rules.

The leader says when a trial ends, since only it knows which robots are alive. The table adopts the
file only if no report refuses it, so that a refusal in flight cannot be overruled.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from itertools import chain, repeat
from typing import Self

from swarm_consensus.core.base.images import ImageError
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.log.state.replicated_type import ReplicatedType
from swarm_consensus.features.rollout.protocol.values import (
    VERDICT_CHARACTERS_MAX,
    EndTrial,
    FileRevision,
    ModelRow,
    ModelRunner,
    PushFile,
    RollBack,
    RolloutCommand,
    RolloutImage,
    RolloutResult,
    RolloutStatus,
    RunnersReport,
)

# Part of the state machine, so identical on every robot.
MODELS_MAX = 64
REPORTS_MAX = 1_000
SUBJECTS_MAX = 256


class RolloutTable(ReplicatedType):
    """
    Replicated state of the rollout.

    :ivar models: by name. Each change replaces the mapping.
    :ivar reports: by robot; empty until the first use of `swarm models`.
    """

    command = RolloutCommand
    outcome = RolloutResult
    image = RolloutImage

    def __init__(self) -> None:
        self.models: Mapping[str, ModelRow] = {}
        self.reports: dict[str, RunnersReport] = {}

    def runners(self, robots: Iterable[str]) -> list[ModelRunner]:
        """Return the nodes of some robots, sorted by robot."""
        reports = (self.reports[robot] for robot in sorted(robots) if robot in self.reports)
        return [runner for report in reports for runner in report.runners]

    def awaited(self, row: ModelRow, alive: Collection[str]) -> list[str]:
        """Return the live robots that may run a model, and have not tried its candidate yet."""
        trying = {
            x.robot
            for x in self.runners(alive)
            if x.model == row.model and x.tried != row.candidate
        }
        return sorted(trying | {robot for robot in alive if robot not in self.reports})

    def apply(
        self, index: int, time_ms: int, command: RolloutCommand
    ) -> tuple[RolloutResult, bool]:
        """Apply one operation."""
        match operation := command.operation:
            case RunnersReport():
                result = self._report(operation)
            case PushFile():
                result = self._push(index, operation)
            case EndTrial():
                result = self._end_trial(operation)
            case RollBack():
                result = self._roll_back(operation)
        return result, result.status is RolloutStatus.DONE

    def _report(self, report: RunnersReport) -> RolloutResult:
        if report.robot not in self.reports and len(self.reports) >= REPORTS_MAX:
            return RolloutResult(RolloutStatus.FULL)
        self.reports[report.robot] = report
        return RolloutResult(RolloutStatus.DONE)

    def _push(self, index: int, push: PushFile) -> RolloutResult:
        if push.model not in self.models and len(self.models) >= MODELS_MAX:
            return RolloutResult(RolloutStatus.FULL)
        row = self.models.get(push.model, ModelRow(push.model))
        file = replace(push.file, labels=push.file.labels or row.current.labels).keeping('')
        if row.trial is not None:
            if file != row.trial.file.keeping(''):
                return RolloutResult(RolloutStatus.ON_TRIAL, row.candidate)
            # The same push again joins its trial, and can confirm it.
            if push.holds != row.trial.holds:
                self._put(replace(row, trial=replace(row.trial, holds=push.holds)))
            return RolloutResult(RolloutStatus.DONE, row.candidate)
        if row.current.file is not None and file == row.current.file.keeping(''):
            return RolloutResult(RolloutStatus.DONE, row.current.revision)
        file = file.keeping(self._preprocessing_in_force(row))
        self._put(replace(row, candidate=index, trial=replace(push, file=file), refusal=''))
        return RolloutResult(RolloutStatus.DONE, index)

    def _preprocessing_in_force(self, row: ModelRow) -> str:
        """Return the most common preprocessing of a model's nodes, preferring up-to-date ones."""
        reported = [
            (runner.revision, text)
            for report in self.reports.values()
            for runner, text in zip(
                report.runners, chain(report.preprocessing, repeat('')), strict=False
            )
            if runner.model == row.model and runner.sha256
        ]
        current = [text for revision, text in reported if revision == row.current.revision]
        counts = Counter(current or [text for _, text in reported])
        return max(counts, key=lambda text: (counts[text], text), default='')

    def _end_trial(self, end: EndTrial) -> RolloutResult:
        row = self.models.get(end.model)
        if row is None or row.trial is None or end.revision not in (0, row.candidate):
            return RolloutResult(RolloutStatus.NO_TRIAL)
        runners = [each for each in self.runners(self.reports) if each.model == row.model]
        if refusal := end.refusal or refusal_of([x for x in runners if x.tried == row.candidate]):
            return self._put(replace(row, trial=None, refusal=refusal[:VERDICT_CHARACTERS_MAX]))
        adopted = FileRevision(row.candidate, row.trial.file)
        subjects = tuple(sorted({each.subject for each in runners} - {''}))[:SUBJECTS_MAX]
        return self._put(
            replace(row, current=adopted, previous=row.current, trial=None, subjects=subjects)
        )

    def _roll_back(self, back: RollBack) -> RolloutResult:
        row = self.models.get(back.model)
        if row is None or row.previous is None:
            return RolloutResult(RolloutStatus.NEVER_CHANGED)
        target = FileRevision() if back.to_original else row.previous
        if row.trial is not None:
            row = replace(row, trial=None, refusal='a rollback has ended its trial')
        if target != row.current:
            row = replace(row, current=target, previous=row.current)
        return self._put(row)

    def _put(self, row: ModelRow) -> RolloutResult:
        self.models = {**self.models, row.model: row}
        return RolloutResult(RolloutStatus.DONE, row.current.revision)

    def new_generation(self) -> None:
        """End the trials, whose outcome may be lost."""
        for model in self.models:
            self._end_trial(EndTrial(model, 0, 'the swarm was restored or recovered'))

    def is_addition(self, command: RolloutCommand) -> bool:
        """Return whether a command adds a file."""
        return isinstance(command.operation, PushFile)

    def expired_outcome(self, index: int) -> RolloutResult:
        """Return the outcome of a command whose result has expired."""
        return RolloutResult(RolloutStatus.SESSION_EXPIRED)

    def to_image(self) -> RolloutImage | None:
        """Return the state image, or None if the table is empty."""
        models = tuple(self.models[name] for name in sorted(self.models))
        reports = tuple(self.reports[name] for name in sorted(self.reports))
        return RolloutImage(models, reports) if models or reports else None

    @classmethod
    def restored(cls, image: RolloutImage, index: int) -> Self:
        """Restore the table from an image; raise ImageError if that is invalid."""
        self = cls()
        self.models = {row.model: row for row in image.models}
        self.reports = {report.robot: report for report in image.reports}
        if self.to_image() != image:
            raise ImageError('the rollout table has duplicate or unsorted rows')
        return self


def refusal_of(tried: Sequence[ModelRunner]) -> str:
    """Return why the nodes that have tried a file keep it from being adopted, or ''."""
    if not tried:
        return 'no robot that is up runs this model'
    refused = [each for each in tried if not each.accepted]
    if not refused:
        return ''
    robots = ', '.join(dict.fromkeys(each.robot for each in refused))
    return f'refused by {robots}; {refused[0].robot}: {refused[0].verdict}'
