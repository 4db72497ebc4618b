"""
Numerical work: computing updates from parameters and versions from updates.

This is slow for large models, so it is separate from the state machines and may run in another
thread. It needs only the chunks.
"""

from __future__ import annotations

from swarm_consensus.core.base.blobs import Blob, Read, cut, join
from swarm_consensus.core.base.problems import ParametersError
from swarm_consensus.core.base.values import value
from swarm_consensus.features.models.protocol.contributions import ContributionManifest
from swarm_consensus.features.models.protocol.exchange import Make
from swarm_consensus.features.models.protocol.merge import Update, merge
from swarm_consensus.features.models.protocol.quantise import Encoding, ErrorFeedback, decode
from swarm_consensus.inference.parameters.architecture import (
    Architecture,
    Vector,
    from_bytes,
    to_bytes,
)


class ContributionError(ParametersError):
    """
    A contribution matches its manifest but does not decode to a valid update.

    :ivar manifest: manifest of the contribution.
    """

    def __init__(self, manifest: ContributionManifest, reason: str) -> None:
        super().__init__(reason)
        self.manifest = manifest


@value
class Made:
    """A blob and its chunks, to be stored before the blob is announced."""

    blob: Blob
    chunks: dict[bytes, bytes]


def parameters_of(blob: Blob, architecture: Architecture, read: Read) -> Vector:
    """
    Return the parameters in a blob, shape (architecture.count,).

    :raises ParametersError: the blob is incomplete or does not contain valid parameters.
    """
    data = join(blob, read)
    if data is None:
        raise ParametersError(f'blob {blob.root.hex()[:12]} is missing or corrupt')
    vector = from_bytes(data)
    architecture.check(vector)
    return vector


def make(job: Make, architecture: Architecture, read: Read) -> Made:
    """
    Build a version by merging contributions.

    :raises ContributionError: a contribution is not a valid update.
    :raises ParametersError: a blob is missing, or the rule rejects these contributions.
    """
    base = parameters_of(job.base, architecture, read)
    updates = []
    for manifest in job.contributions:
        data = join(manifest.update, read)
        if data is None:
            raise ParametersError(f'the update of {manifest.robot} is missing or corrupt')
        try:
            values = decode(data, manifest.encoding, architecture.count)
        except ParametersError as error:
            raise ContributionError(manifest, str(error)) from error
        updates.append(Update(manifest.robot, manifest.weight, values))
    return Made(*cut(to_bytes(merge(base, updates, job.rule))))


def contribute(
    parameters: Vector,
    base: Blob,
    architecture: Architecture,
    read: Read,
    *,
    robot: str,
    version: int,
    weight: float,
    encoding: Encoding,
    feedback: ErrorFeedback,
) -> tuple[ContributionManifest, Made]:
    """
    Create a contribution.

    :param parameters: the locally trained parameters, shape (architecture.count,).
    :param base: the parameters that training started from.
    :param feedback: error feedback for this robot and model; accumulates the rounding error.
    :raises ParametersError: the base is missing, or the weight is out of bounds.
    """
    architecture.check(parameters)
    begun = parameters_of(base, architecture, read)
    data = feedback.compress(version, parameters - begun, encoding)
    made = Made(*cut(data))
    manifest = ContributionManifest(
        robot=robot,
        version=version,
        base=base.root,
        architecture=bytes.fromhex(architecture.hash),
        weight=weight,
        encoding=encoding,
        update=made.blob,
    )
    return manifest, made
