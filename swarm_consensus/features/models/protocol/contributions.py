"""
Contribution manifests; every robot keeps the newest one from each robot.

A contribution is identified by its robot and an increasing version. The state is therefore a map of
registers in which the larger version wins. Its join is commutative, associative and idempotent, so
robots that received the same manifests in any order hold the same state. If a robot sends two
manifests with one version, the bytewise larger one wins everywhere.
"""

from __future__ import annotations

from collections.abc import Iterator
import math
import struct

from swarm_consensus.core.base.blobs import HASH_BYTES, Blob
from swarm_consensus.core.base.problems import ParametersError
from swarm_consensus.core.base.values import value
from swarm_consensus.features.models.protocol.quantise import Encoding
from swarm_consensus.inference.parameters.architecture import Architecture

ROBOTS_MAX = 256
ROBOT_BYTES_MAX = 256
WEIGHT_MAX = 1e9
VERSION_MAX = 2**63 - 1

# Length of the robot's name; the fixed-length fields follow the name. Big-endian.
_HEAD = struct.Struct('>BH')
_BODY = struct.Struct('>Q32s32sdBI32s')
_FORM = 1


@value
class ContributionManifest:
    """
    Description of one robot's contribution.

    :param version: number of this robot's contribution to the model, from 1.
    :param base: ID of the parameters that the update starts from (`architecture.digest`).
    :param architecture: 32-byte hash of the architecture.
    :param weight: positive weight of the update in a weighted mean, such as its number of training
        examples.
    :param encoding: encoding of the update.
    :param update: the encoded difference from the base.
    :raises ParametersError: a field is out of bounds.
    """

    robot: str
    version: int
    base: bytes
    architecture: bytes
    weight: float
    encoding: Encoding
    update: Blob

    def __post_init__(self) -> None:
        if not 0 < len(self.robot.encode()) <= ROBOT_BYTES_MAX:
            raise ParametersError('the robot name of a contribution is empty or too long')
        if not 0 < self.version <= VERSION_MAX:
            raise ParametersError(
                f'invalid version {self.version} of a contribution of {self.robot}'
            )
        if not (0.0 < self.weight <= WEIGHT_MAX and math.isfinite(self.weight)):
            raise ParametersError(
                f'weight {self.weight} of a contribution of {self.robot}: must be above 0 and at '
                f'most {WEIGHT_MAX:g}'
            )
        if len(self.base) != HASH_BYTES or len(self.architecture) != HASH_BYTES:
            raise ParametersError(f'a hash in a contribution of {self.robot} is not 32 bytes long')

    def encoded(self) -> bytes:
        """Return the canonical encoding of the manifest."""
        name = self.robot.encode()
        return (
            _HEAD.pack(_FORM, len(name))
            + name
            + _BODY.pack(
                self.version,
                self.base,
                self.architecture,
                self.weight,
                self.encoding.value,
                self.update.size,
                self.update.root,
            )
        )

    def objection(self, architecture: Architecture) -> str:
        """Return why the contribution does not fit an architecture, or '' if it does."""
        if self.architecture.hex() != architecture.hash:
            return (
                f'it is for the architecture {self.architecture.hex()[:12]}, and this robot has '
                f'{architecture.hash[:12]}'
            )
        size = self.encoding.size(architecture.count)
        if self.update.size != size:
            return (
                f'its update has {self.update.size} bytes, and {architecture.count} numbers as '
                f'{self.encoding.name} are {size}'
            )
        return ''


def manifest_from(data: bytes) -> ContributionManifest:
    """
    Decode a manifest received from a peer.

    :raises ParametersError: the data is not a valid manifest.
    """
    if len(data) < _HEAD.size:
        raise ParametersError(f'invalid manifest of {len(data)} bytes')
    form, length = _HEAD.unpack_from(data)
    if form != _FORM or len(data) != _HEAD.size + length + _BODY.size:
        raise ParametersError(f'invalid manifest: {len(data)} bytes, format {form}')
    version, base, architecture, weight, encoding, size, root = _BODY.unpack_from(
        data, _HEAD.size + length
    )
    try:
        robot = data[_HEAD.size : _HEAD.size + length].decode()
        return ContributionManifest(
            robot, version, base, architecture, weight, Encoding(encoding), Blob(size, root)
        )
    except ValueError as error:
        # ValueError covers ParametersError, invalid UTF-8 names and unknown encodings.
        raise ParametersError(f'invalid manifest: {error}') from error


class Contributions:
    """The newest contribution of each robot to one model."""

    def __init__(self) -> None:
        self._newest: dict[str, ContributionManifest] = {}

    def __len__(self) -> int:
        return len(self._newest)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Contributions) and self._newest == other._newest

    def __iter__(self) -> Iterator[ContributionManifest]:
        """Iterate over the manifests, sorted by robot."""
        return iter([self._newest[robot] for robot in sorted(self._newest)])

    def get(self, robot: str) -> ContributionManifest | None:
        """Return the newest contribution of a robot."""
        return self._newest.get(robot)

    def join(self, manifest: ContributionManifest) -> bool:
        """
        Merge a manifest; return whether the state changed.

        Manifests of new robots beyond ROBOTS_MAX are ignored.
        """
        before = self._newest.get(manifest.robot)
        if before is None:
            if len(self._newest) >= ROBOTS_MAX:
                return False
        elif (manifest.version, manifest.encoded()) <= (before.version, before.encoded()):
            return False
        self._newest[manifest.robot] = manifest
        return True
