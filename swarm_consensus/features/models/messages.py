"""Runtime inputs and outputs of shared models."""

from __future__ import annotations

from swarm_consensus.core.base.blobs import Blob
from swarm_consensus.core.base.values import value
from swarm_consensus.core.loop.values.feature_values import FeatureInput, FeatureOutput
from swarm_consensus.features.models.protocol.contributions import ContributionManifest
from swarm_consensus.features.models.protocol.effects import TransferCounters
from swarm_consensus.features.models.protocol.exchange import Make, Ready


@value
class ModelContributed(FeatureInput):
    """A local contribution to a model, whose chunks are already stored."""

    model: str
    manifest: ContributionManifest


@value
class ModelMergeRequest(FeatureInput):
    """
    Local request to merge a new version; answered by ModelJob or ModelMergeResponse.

    :param contributions_min: minimum number of contributions required.
    """

    key: int
    model: str
    contributions_min: int


@value
class ModelMade(FeatureInput):
    """
    Result of a ModelJob.

    :param result: the merged blob, now stored locally; None if the merge failed.
    :param spoiled: the contribution that caused the failure.
    """

    model: str
    make: Make
    result: Blob | None
    reason: str = ''
    spoiled: ContributionManifest | None = None


@value
class ModelDamaged(FeatureInput):
    """Report that chunks of a stored blob were found to be corrupt on read."""

    model: str
    blob: Blob


@value
class ModelCheckRequest(FeatureInput):
    """Asks whether the robot has the parameters that its log has in force."""

    key: int
    model: str


@value
class ModelCheckResponse(FeatureOutput):
    """Response to the ModelCheckRequest with the same `key`; `reason` is '' if it has them."""

    key: int
    reason: str


ModelInput = ModelCheckRequest | ModelContributed | ModelMergeRequest | ModelMade | ModelDamaged


@value
class ModelJob(FeatureOutput):
    """
    Request to build a model version; must be answered with ModelMade.

    :param key: key of the ModelMergeRequest; 0 if there was no request.
    :param revision: revision of the current decision.
    """

    model: str
    make: Make
    key: int
    revision: int


@value
class ModelReady(FeatureOutput):
    """Notification that the current parameters are available locally."""

    model: str
    ready: Ready


@value
class ModelChunksUsed(FeatureOutput):
    """The chunks needed by any of this robot's models; all others may be deleted."""

    chunks: frozenset[bytes]


@value
class ModelApplied(FeatureOutput):
    """Notification that the current parameters include a contribution of this robot."""

    model: str
    version: int


@value
class ModelStatus:
    """
    Exchange status of one model.

    :param revision: revision of the current decision; 0 if there is none.
    :param parameters: hex hash of the current parameters.
    :param ready: whether the current parameters are available locally.
    :param known: robots with a contribution to the current parameters.
    :param here: number of these contributions that are stored locally.
    :param refused: number of rejected contributions and decisions.
    """

    name: str
    revision: int
    parameters: str
    ready: bool
    known: tuple[str, ...]
    here: int
    refused: int


@value
class ModelReport(FeatureOutput):
    """
    Model exchange status of this robot, emitted once per second.

    :param wanted: number of blobs being fetched.
    :param no_room: number of chunks that could not be stored.
    """

    models: tuple[ModelStatus, ...]
    wanted: int
    chunks: TransferCounters
    no_room: int


@value
class ModelMergeResponse(FeatureOutput):
    """Response that explains why no version was merged."""

    key: int
    reason: str
