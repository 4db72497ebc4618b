"""Runtime inputs and outputs of the rollout."""

from __future__ import annotations

from swarm_consensus.core.base.blobs import Blob
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.answers import LocalAnswer, content
from swarm_consensus.core.loop.values.feature_values import FeatureInput, FeatureOutput
from swarm_consensus.features.rollout.protocol.values import (
    ModelChange,
    ModelRow,
    ModelRunner,
    PushedFile,
)
from swarm_consensus.inference.pushed.offers import RunnerStatus

UPLOAD_CHUNKS_MAX = 8
# The client answers this refusal of a push with an upload.
UPLOAD_INCOMPLETE = 'the upload is incomplete; push the file again'
ON_TRIAL = 'another file is on trial; wait, or run `swarm models cancel`'
NO_HOLDER = 'no robot that is up has the file'
# The default deadline for a model of up to 64 MiB.
SINGLE_BLOB_DEADLINE_S = 1800.0
# A larger model gets this long for its trial and its engine, plus the time of a slow transfer.
TRIAL_S = 3600.0
TRANSFER_MARGIN = 2.0


def default_deadline_s(file: PushedFile, bytes_per_second: int) -> float:
    """Return the time that the robots get to fetch and try a file."""
    if len(file.blobs) == 1:
        return SINGLE_BLOB_DEADLINE_S
    return TRIAL_S + round(TRANSFER_MARGIN * file.size / bytes_per_second)


@value
class PushDescription:
    """
    A `description` of srv/ChangeModel.srv. A bare `PushedFile` stands for the defaults.

    :param holds: as in `PushFile`.
    :param has_default_deadline: the robot replaces `deadline` with the default for its own rate.
    """

    file: PushedFile
    holds: bool = True
    has_default_deadline: bool = False


@value
class ModelChangeRequest(FeatureInput):
    """Request to push, cancel or roll back."""

    key: int
    operation: ModelChange
    request_id: str
    timeout_ns: int


@value
class ModelChangeResponse(FeatureOutput):
    """Response to a ModelChangeRequest; always sent."""

    key: int
    status: Status
    reason: str
    revision: int = 0


@value
class ModelChoice:
    """The file that the swarm has chosen for a model; see msg/ModelChoice.msg."""

    model: str
    revision: int = 0
    file: str = ''
    candidate: int = 0
    on_trial: bool = False
    refusal: str = ''


@content('models', 'runners')
@value
class ModelListing(LocalAnswer):
    """The model files of the swarm, according to one robot; see srv/ListModels.srv."""

    status: Status
    reason: str
    models: tuple[ModelChoice, ...] = ()
    runners: tuple[ModelRunner, ...] = ()
    away: tuple[str, ...] = ()
    unreported: tuple[str, ...] = ()

    def choice(self, model: str) -> ModelChoice:
        """Return the choice for a model, also if it was never pushed."""
        return next((each for each in self.models if each.model == model), ModelChoice(model))


@value
class ModelListRequest(FeatureInput):
    """Request for the listing."""

    key: int


@value
class ModelListResponse(FeatureOutput):
    """Response to a ModelListRequest; always sent."""

    key: int
    listing: ModelListing


@value
class RunnerUpdate(FeatureInput):
    """A message on the topic `model_status`."""

    status: RunnerStatus


@value
class ChosenFiles(FeatureOutput):
    """The table's rows at a log index; sent when they change, and when a file has arrived."""

    index: int
    rows: tuple[ModelRow, ...]


@value
class MissingFiles(FeatureInput):
    """
    The next blob of each file that this robot lacks, and why it could not store one, if so.

    :param no_room: the files that exceed the disk's budget and are not fetched, with the reason.
    """

    blobs: tuple[Blob, ...]
    problem: str = ''
    no_room: tuple[tuple[PushedFile, str], ...] = ()


RolloutInput = ModelChangeRequest | ModelListRequest | RunnerUpdate | MissingFiles
