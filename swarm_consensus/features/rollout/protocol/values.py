"""Operations and rows of the rollout table; they are stored, so their fields never change."""

from __future__ import annotations

from enum import IntEnum
import re
from typing import Annotated

from swarm_consensus.core.base.blobs import Blob
from swarm_consensus.core.base.bounds import Bounds, Kinds
from swarm_consensus.core.base.values import value
from swarm_consensus.core.state.replicated_type import OperationCommand, OperationOutcome

# The files that travel with a model if they lie beside it.
SIDE_FILES = ('config.json', 'preprocessor_config.json')
FILE_NAME = re.compile(r'[A-Za-z0-9_][A-Za-z0-9_.-]{0,99}\.onnx')
SETTINGS_CHARACTERS_MAX = 16_384
RUNNERS_MAX = 32
VERDICT_CHARACTERS_MAX = 600

_Verdict = Annotated[str, Bounds(length_max=VERDICT_CHARACTERS_MAX)]


@value
class PushedFile:
    """
    A model file; `labels` and `settings` are those of `FileOffer`.

    :param blob: the ONNX file, followed by `SIDE_FILES`.
    :param side_sizes: the size of each side file; 0 if it is missing.
    :raises ValueError: the name or the sizes are invalid.
    """

    name: str
    blob: Blob
    side_sizes: tuple[int, int] = (0, 0)
    labels: tuple[str, ...] = ()
    settings: Annotated[str, Bounds(length_max=SETTINGS_CHARACTERS_MAX)] = '{}'

    def __post_init__(self) -> None:
        # Robots use the name in a path.
        if not FILE_NAME.fullmatch(self.name):
            raise ValueError('the name of the file is invalid')
        if min(self.side_sizes) < 0 or sum(self.side_sizes) >= self.blob.size:
            raise ValueError('the model file is empty')


@value
class PushFile:
    """Operation that begins the trial of a file; see srv/ChangeModel.srv for the times."""

    model: str
    file: PushedFile
    time_max_s: float
    deadline_s: float


@value
class EndTrial:
    """Operation that ends a trial; revision 0 is any. Without a refusal, it adopts the file."""

    model: str
    revision: int
    refusal: _Verdict = ''


@value
class RollBack:
    """Operation that returns to the file before the last change, or to that of swarm.yaml."""

    model: str
    to_original: bool


@value
class ModelRunner:
    """One inference_node; see msg/ModelRunner.msg."""

    robot: str
    node: str
    model: str
    subject: str = ''
    revision: int = 0
    sha256: str = ''
    problem: _Verdict = ''
    fetched: Annotated[int, Bounds(maximum=100)] = 100
    tried: int = 0
    accepted: bool = False
    verdict: _Verdict = ''


@value
class RunnersReport:
    """Operation and row: all inference nodes of a robot."""

    robot: str
    runners: Annotated[tuple[ModelRunner, ...], Bounds(length_max=RUNNERS_MAX)]


ModelChange = PushFile | EndTrial | RollBack


@value
class RolloutCommand(OperationCommand):
    """Log command for one operation on the rollout table."""

    operation: Annotated[
        ModelChange | RunnersReport,
        Kinds(((1, PushFile), (2, EndTrial), (3, RollBack), (4, RunnersReport))),
    ]


class RolloutStatus(IntEnum):
    """Status of an operation; the numbers are stored."""

    DONE = 1
    ON_TRIAL = 2
    NO_TRIAL = 3
    NEVER_CHANGED = 4
    FULL = 5
    SESSION_EXPIRED = 6


@value
class RolloutResult(OperationOutcome):
    """Result of a `RolloutCommand`."""

    status: RolloutStatus
    revision: int = 0


@value
class FileRevision:
    """A file and the log index of its push. The default is the file of swarm.yaml."""

    revision: int = 0
    file: PushedFile | None = None

    @property
    def labels(self) -> tuple[str, ...]:
        """Its labels; () for those of swarm.yaml."""
        return self.file.labels if self.file else ()


@value
class ModelRow:
    """
    The files of one model.

    :param trial: the push with the revision `candidate`, until it is decided.
    :param refusal: why that push was not adopted.
    :param subjects: the entries of `subjects` that have the labels of the file in force.
    """

    model: str
    current: FileRevision = FileRevision()
    previous: FileRevision | None = None
    candidate: int = 0
    trial: PushFile | None = None
    refusal: _Verdict = ''
    subjects: tuple[str, ...] = ()

    @property
    def needed(self) -> list[PushedFile]:
        """The files that a robot with this model must have."""
        return [x.file for x in (self.current, self.trial) if x is not None and x.file is not None]


@value
class RolloutImage:
    """State image of the table; rows are sorted by name."""

    models: tuple[ModelRow, ...]
    reports: tuple[RunnersReport, ...]
