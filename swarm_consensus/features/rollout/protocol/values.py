"""Operations and rows of the rollout table; they are stored, so a change needs a new format."""

from __future__ import annotations

from collections.abc import Sequence
from enum import IntEnum
import re
from typing import Annotated

from swarm_consensus.core.base.blobs import BLOB_BYTES_MAX, Blob
from swarm_consensus.core.base.bounds import Bounds, Kinds
from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.log.state.replicated_type import OperationCommand, OperationOutcome

# The first format with weight files, several blobs, kept preprocessing and held trials.
EXTENDED_FORMAT = 33
# The files that travel with a model if they lie beside it.
SIDE_FILES = ('config.json', 'preprocessor_config.json')
FILE_NAME = re.compile(r'[A-Za-z0-9_][A-Za-z0-9_.-]{0,99}\.onnx')
SETTINGS_CHARACTERS_MAX = 16_384
RUNNERS_MAX = 32
VERDICT_CHARACTERS_MAX = 600
PREPROCESSING_CHARACTERS_MAX = 800
BLOBS_MAX = 8
PUSH_BYTES_MAX = BLOBS_MAX * BLOB_BYTES_MAX
WEIGHT_FILES_MAX = 1_024
WEIGHT_NAME_BYTES_MAX = 240
# The store writes each file under this suffix first.
_UNFINISHED = '.part'

_Verdict = Annotated[str, Bounds(length_max=VERDICT_CHARACTERS_MAX)]
_Preprocessing = Annotated[str, Bounds(length_max=PREPROCESSING_CHARACTERS_MAX)]


@value
class WeightFile:
    """
    A file with external weights.

    :param name: its path, relative to the directory of the ONNX file.
    :raises ValueError: the name could leave that directory, or is invalid.
    """

    name: str
    size: int

    def __post_init__(self) -> None:
        parts = self.name.split('/')
        if (
            not self.name.isprintable()
            or len(self.name.encode()) > WEIGHT_NAME_BYTES_MAX
            or any(part in ('', '.', '..') or part.endswith(_UNFINISHED) for part in parts)
        ):
            raise ValueError(f'a weight file cannot have the name {self.name!r}')
        if self.size < 0:
            raise ValueError('a weight file has a negative size')


@value
class FileExtension:
    """
    The fields of a `PushedFile` that need `EXTENDED_FORMAT`.

    :param blobs: the content after the first blob.
    :param kept: the preprocessing that was in force at the push (`FileOffer.kept`).
    """

    blobs: Annotated[tuple[Blob, ...], Bounds(length_max=BLOBS_MAX - 1)] = ()
    weights: Annotated[tuple[WeightFile, ...], Bounds(length_max=WEIGHT_FILES_MAX)] = ()
    kept: _Preprocessing = ''


_NO_EXTENSION = FileExtension()


@value
class PushedFile:
    """
    A model file; `labels` and `settings` are those of `FileOffer`.

    The content is the ONNX file, then `SIDE_FILES`, then the weight files. It is cut into blobs.

    :param blob: the first blob.
    :param side_sizes: the size of each side file; 0 if it is missing.
    :raises ValueError: the names or the sizes are invalid.
    """

    name: str
    blob: Blob
    side_sizes: tuple[int, int] = (0, 0)
    labels: tuple[str, ...] = ()
    settings: Annotated[str, Bounds(length_max=SETTINGS_CHARACTERS_MAX)] = '{}'
    extension: Annotated[FileExtension | None, Bounds(omit_zero=True)] = None

    def __post_init__(self) -> None:
        # Robots use the name in a path.
        if not FILE_NAME.fullmatch(self.name):
            raise ValueError('the name of the file is invalid')
        if len(self.blobs) > BLOBS_MAX or any(x.size != BLOB_BYTES_MAX for x in self.blobs[:-1]):
            raise ValueError('the sizes of the blobs are invalid')
        _check_distinct([self.name, *SIDE_FILES, *(each.name for each in self.weights)])
        if min(self.side_sizes) < 0 or self.sizes[self.name] <= 0:
            raise ValueError('the model file is empty')

    @property
    def blobs(self) -> tuple[Blob, ...]:
        """All its blobs, in order."""
        return (self.blob, *(self.extension or _NO_EXTENSION).blobs)

    @property
    def weights(self) -> tuple[WeightFile, ...]:
        """Its weight files."""
        return (self.extension or _NO_EXTENSION).weights

    @property
    def kept(self) -> str:
        """The preprocessing that was in force at its push."""
        return (self.extension or _NO_EXTENSION).kept

    @property
    def size(self) -> int:
        """The bytes of all its files."""
        return sum(blob.size for blob in self.blobs)

    @property
    def sizes(self) -> dict[str, int]:
        """The size of each of its files by name, in the order of the content."""
        sides = zip(SIDE_FILES, self.side_sizes, strict=True)
        others = {name: size for name, size in sides if size}
        others |= {each.name: each.size for each in self.weights}
        return {self.name: self.size - sum(others.values()), **others}

    def keeping(self, kept: str) -> PushedFile:
        """Return this file with another `kept`, and without an extension that would be empty."""
        extension = replace(self.extension or _NO_EXTENSION, kept=kept)
        return replace(self, extension=None if extension == _NO_EXTENSION else extension)


def _check_distinct(names: Sequence[str]) -> None:
    """Raise ValueError if a name occurs twice, also as the directory of another file."""
    taken = {name[:at] for name in names for at, letter in enumerate(name) if letter == '/'}
    for name in names:
        if name in taken:
            raise ValueError(f'two files of the model have the name {name!r}')
        taken.add(name)


@value
class PushFile:
    """
    Operation that begins the trial of a file; see srv/ChangeModel.srv for the times.

    :param holds: a file that disagrees with the running one is not adopted until it is pushed
        again without this flag.
    """

    model: str
    file: PushedFile
    time_max_s: float
    deadline_s: float
    holds: Annotated[bool, Bounds(omit_zero=True)] = False

    @property
    def is_extended(self) -> bool:
        """Whether it needs `EXTENDED_FORMAT`."""
        return self.holds or self.file.extension is not None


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
    """
    Operation and row: all inference nodes of a robot.

    :param preprocessing: `RunnerStatus.preprocessing` of each runner; () if all are empty.
    """

    robot: str
    runners: Annotated[tuple[ModelRunner, ...], Bounds(length_max=RUNNERS_MAX)]
    preprocessing: Annotated[
        tuple[_Preprocessing, ...], Bounds(length_max=RUNNERS_MAX, omit_zero=True)
    ] = ()

    @property
    def is_extended(self) -> bool:
        """Whether it needs `EXTENDED_FORMAT`."""
        return bool(self.preprocessing)


ModelChange = PushFile | EndTrial | RollBack


@value
class RolloutCommand(OperationCommand):
    """Log command for one operation on the rollout table."""

    operation: Annotated[
        ModelChange | RunnersReport,
        Kinds(((1, PushFile), (2, EndTrial), (3, RollBack), (4, RunnersReport))),
    ]

    def operation_format(self) -> int:
        """Return the first format that has the operation."""
        operation = self.operation
        is_extended = isinstance(operation, PushFile | RunnersReport) and operation.is_extended
        return EXTENDED_FORMAT if is_extended else 1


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
