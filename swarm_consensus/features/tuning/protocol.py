"""The replicated state of tuned policies and models, and its log command."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from enum import IntEnum
from typing import Annotated, Self

from swarm_consensus.core.base.bounds import UNSIGNED_64, Bounds
from swarm_consensus.core.base.images import ImageError
from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.decide.policy.fitted_keys import FittedKeys
from swarm_consensus.core.decide.policy.tuning import PolicyTuning
from swarm_consensus.core.log.state.replicated_type import (
    OperationCommand,
    OperationOutcome,
    ReplicatedType,
)

SUBJECTS_MAX = 1024
MODELS_MAX = 1024
UNDO_STEPS_MAX = 16


@value
class TunedSubject:
    """A subject of swarm.yaml with its tuning."""

    subject: str
    tuning: PolicyTuning


TunedSubjects = Annotated[tuple[TunedSubject, ...], Bounds(length_max=SUBJECTS_MAX)]


@value
class TunedModel:
    """
    The tuned keys of one node of one robot.

    :param fingerprint: as in `NodeCalibration`. A node with another one ignores the keys.
    """

    robot: str
    node: str
    fingerprint: str
    fitted: FittedKeys

    @property
    def place(self) -> tuple[str, str]:
        """Return the robot and the node."""
        return self.robot, self.node


# Data from before format 35 have no such field.
_MODEL_BOUNDS = Bounds(length_max=MODELS_MAX, omit_zero=True)
TunedModels = Annotated[tuple[TunedModel, ...], _MODEL_BOUNDS]
_Models = Mapping[tuple[str, str], TunedModel]


class TuningAction(IntEnum):
    """TUNE sets tunings, UNDO reverts the last TUNE or RESET, and RESET removes all tunings."""

    TUNE = 1
    UNDO = 2
    RESET = 3


@value
class SubjectChange:
    """
    The new tuning of a subject.

    :param tuning: all its tuned keys; without any, the subject is no longer tuned.
    :param original: those keys as in the proposer's swarm.yaml. UNDO sets the ones that were not
        tuned before, because the robots may have restarted with the edited file by then.
    """

    subject: str
    tuning: PolicyTuning
    original: PolicyTuning


@value
class ModelChange:
    """The new tuning of a node; `original` is as in `SubjectChange`, from that robot's file."""

    tuned: TunedModel
    original: FittedKeys


@value
class TuningOperation:
    """An action; only TUNE has changes."""

    action: TuningAction
    changes: Annotated[tuple[SubjectChange, ...], Bounds(length_max=SUBJECTS_MAX)] = ()
    models: Annotated[tuple[ModelChange, ...], _MODEL_BOUNDS] = ()


@value
class TuningCommand(OperationCommand):
    """Log command: change the tunings."""

    operation: TuningOperation


class TuningStatus(IntEnum):
    """Result of a command."""

    DONE = 0
    NOTHING_TO_UNDO = 1
    INVALID = 2
    FULL = 3
    SESSION_EXPIRED = 4


@value
class TuningResult(OperationOutcome):
    """Result of a command, and the table's revision after it."""

    status: TuningStatus
    revision: int


@value
class UndoStep:
    """The tunings that one command replaced."""

    replaced: TunedSubjects
    models: TunedModels = ()


@value
class TuningImage:
    """The state in a snapshot."""

    revision: int
    tunings: TunedSubjects
    undo_steps: Annotated[tuple[UndoStep, ...], Bounds(length_max=UNDO_STEPS_MAX)]
    models: TunedModels = ()


@value
class AppliedTunings:
    """
    A robot's record of its tunings. After a boot it applies its log only once it hears a leader.

    :param swarm: `Core.swarm`. The log of another generation may never reach this revision.
    """

    swarm: Annotated[int, UNSIGNED_64]
    revision: int = 0
    tunings: TunedSubjects = ()
    models: TunedModels = ()


class TuningTable(ReplicatedType):
    """
    The tunings of all subjects and models.

    :ivar revision: log index of the last change; 0 if there was none.
    :ivar tunings: by subject.
    :ivar models: by robot and node.
    :ivar undo_steps: the newest last.
    """

    command = TuningCommand
    outcome = TuningResult
    image = TuningImage

    def __init__(self) -> None:
        self.revision = 0
        self.tunings: Mapping[str, PolicyTuning] = {}
        self.models: _Models = {}
        self.undo_steps: tuple[UndoStep, ...] = ()

    def apply(self, index: int, time_ms: int, command: TuningCommand) -> tuple[TuningResult, bool]:
        """Apply all of an operation, or nothing."""
        operation = command.operation
        if operation.action is TuningAction.TUNE:
            status = self._tune(index, operation)
        elif operation.action is TuningAction.UNDO:
            status = self._undo(index)
        else:
            step = UndoStep(_rows(self.tunings), _model_rows(self.models))
            status = self._change(index, {}, {}, step)
        return TuningResult(status, self.revision), self.revision == index

    def _tune(self, index: int, operation: TuningOperation) -> TuningStatus:
        tunings = dict(self.tunings)
        replaced = {}
        for change in operation.changes:
            if change.tuning.problem or change.original.problem:
                return TuningStatus.INVALID
            tunings[change.subject] = change.tuning
            before = self.tunings.get(change.subject, PolicyTuning())
            replaced[change.subject] = replace(change.original, **before.keys)
        if any(each.tuned.fitted.problem or each.original.problem for each in operation.models):
            return TuningStatus.INVALID
        models = _by_place([*self.models.values(), *(each.tuned for each in operation.models)])
        replaced_models = {each.tuned.place: self._replaced_by(each) for each in operation.models}
        step = UndoStep(_rows(replaced), _model_rows(replaced_models))
        return self._change(index, _without_empty(tunings), models, step)

    def _replaced_by(self, change: ModelChange) -> TunedModel:
        """Return the row that undoes a change."""
        before = self.models.get(change.tuned.place)
        if before is None or before.fingerprint != change.tuned.fingerprint:
            return replace(change.tuned, fitted=change.original)
        return replace(before, fitted=replace(change.original, **before.fitted.keys))

    def _change(
        self, index: int, tunings: Mapping[str, PolicyTuning], models: _Models, step: UndoStep
    ) -> TuningStatus:
        if tunings == self.tunings and models == self.models:
            # A repeated command must not need an undo of its own.
            return TuningStatus.DONE
        return self._set(index, tunings, models, (*self.undo_steps, step))

    def _undo(self, index: int) -> TuningStatus:
        if not self.undo_steps:
            return TuningStatus.NOTHING_TO_UNDO
        step = self.undo_steps[-1]
        tunings = {**self.tunings, **_by_subject(step.replaced)}
        models = _by_place([*self.models.values(), *step.models])
        return self._set(index, _without_empty(tunings), models, self.undo_steps[:-1])

    def _set(
        self,
        index: int,
        tunings: Mapping[str, PolicyTuning],
        models: _Models,
        undo_steps: tuple[UndoStep, ...],
    ) -> TuningStatus:
        if len(tunings) > SUBJECTS_MAX or len(models) > MODELS_MAX:
            return TuningStatus.FULL
        self.revision = index
        self.tunings = tunings
        self.models = models
        self.undo_steps = undo_steps[-UNDO_STEPS_MAX:]
        return TuningStatus.DONE

    def is_addition(self, command: TuningCommand) -> bool:
        """Return whether a full state must refuse the command."""
        return command.operation.action is TuningAction.TUNE

    def expired_outcome(self, index: int) -> TuningResult:
        """Report that the command may have been applied before."""
        return TuningResult(TuningStatus.SESSION_EXPIRED, self.revision)

    def to_record(self, swarm: int) -> AppliedTunings:
        """Return the tunings for a robot's own disk."""
        return AppliedTunings(swarm, self.revision, _rows(self.tunings), _model_rows(self.models))

    def to_image(self) -> TuningImage | None:
        """Return the state, or None before the first change."""
        if not self.revision:
            return None
        models = _model_rows(self.models)
        return TuningImage(self.revision, _rows(self.tunings), self.undo_steps, models)

    @classmethod
    def restored(cls, image: TuningImage, index: int) -> Self:
        """Restore the state from a snapshot."""
        if not 0 < image.revision <= index:
            raise ImageError(f'the tunings are of entry {image.revision}, the state of {index}')
        for rows in (image.tunings, *(step.replaced for step in image.undo_steps)):
            if any(row.tuning.problem for row in rows):
                raise ImageError('a tuned policy is invalid')
        for models in (image.models, *(step.models for step in image.undo_steps)):
            if any(row.fitted.problem for row in models):
                raise ImageError('a tuned model is invalid')
        table = cls()
        table.revision = image.revision
        table.tunings = _by_subject(image.tunings)
        table.models = _by_place(image.models)
        table.undo_steps = image.undo_steps
        return table


def _without_empty(tunings: Mapping[str, PolicyTuning]) -> dict[str, PolicyTuning]:
    return {subject: tuning for subject, tuning in tunings.items() if tuning.keys}


def _rows(tunings: Mapping[str, PolicyTuning]) -> tuple[TunedSubject, ...]:
    return tuple(TunedSubject(subject, tunings[subject]) for subject in sorted(tunings))


def _by_subject(rows: Iterable[TunedSubject]) -> dict[str, PolicyTuning]:
    return {row.subject: row.tuning for row in rows}


def _by_place(rows: Iterable[TunedModel]) -> _Models:
    """Return the last row of each node, unless it has no keys."""
    newest = {row.place: row for row in rows}
    return {place: row for place, row in newest.items() if row.fitted.keys}


def _model_rows(models: _Models) -> tuple[TunedModel, ...]:
    return tuple(models[place] for place in sorted(models))
